// Package sharing makes the objects in a watch cache smaller. A watch cache holds whole objects, and their earlier states for a while. Equal parts of
// them are stored once, above all the copies of a class and the managed fields. All readers of the cache get the same objects, and may not change
// them anyway. The package drops nothing.
package sharing

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/registry/generic"
	"k8s.io/apiserver/pkg/storage"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/internal/server/interned"
)

// Options returns REST options whose codec shares equal parts of the claims, sessions and Sandboxes that it decodes.
func Options(getter generic.RESTOptionsGetter) generic.RESTOptionsGetter {
	return options{getter}
}

// Attributes returns attributes whose fields are shared, because a watch cache stores them with each state of an object.
func Attributes(attributes storage.AttrFunc) storage.AttrFunc {
	return func(object runtime.Object) (labels.Set, fields.Set, error) {
		ofLabels, ofFields, err := attributes(object)
		return ofLabels, interned.Of(ofFields), err
	}
}

type options struct{ generic.RESTOptionsGetter }

func (o options) GetRESTOptions(resource schema.GroupResource, example runtime.Object) (generic.RESTOptions, error) {
	out, err := o.RESTOptionsGetter.GetRESTOptions(resource, example)
	if err != nil {
		return out, err
	}
	config := *out.StorageConfig
	config.Codec = codec{config.Codec}
	out.StorageConfig = &config
	return out, nil
}

type codec struct{ runtime.Codec }

func (c codec) Decode(data []byte, defaults *schema.GroupVersionKind, into runtime.Object) (runtime.Object, *schema.GroupVersionKind, error) {
	object, kind, err := c.Codec.Decode(data, defaults, into)
	if err != nil {
		return object, kind, err
	}
	switch o := object.(type) {
	case *sandbox.SandboxClaim:
		shareMeta(&o.ObjectMeta)
		o.Status.Allocation = interned.Of(o.Status.Allocation)
		interned.Conditions(o.Status.Conditions)
	case *sandbox.AgentSession:
		shareMeta(&o.ObjectMeta)
		o.Status.Run, o.Status.Principal = interned.Of(o.Status.Run), interned.Of(o.Status.Principal)
		interned.Conditions(o.Status.Conditions)
	case *sandbox.Sandbox:
		shareMeta(&o.ObjectMeta)
		o.Spec.Class, o.Spec.ClaimRef = interned.Of(o.Spec.Class), interned.Of(o.Spec.ClaimRef)
		o.Spec.Egress, o.Spec.Agent = interned.Of(o.Spec.Egress), interned.Of(o.Spec.Agent)
		interned.Conditions(o.Status.Conditions)
	}
	return object, kind, nil
}

func shareMeta(meta *metav1.ObjectMeta) {
	text := interned.Text
	meta.Namespace, meta.Labels, meta.OwnerReferences = text(meta.Namespace), interned.Labels(meta.Labels), interned.Of(meta.OwnerReferences)
	for i := range meta.ManagedFields {
		entry := &meta.ManagedFields[i]
		entry.Manager, entry.APIVersion, entry.Subresource = text(entry.Manager), text(entry.APIVersion), text(entry.Subresource)
		entry.Operation, entry.FieldsType = metav1.ManagedFieldsOperationType(text(string(entry.Operation))), text(entry.FieldsType)
		if entry.FieldsV1 != nil {
			*entry.FieldsV1 = interned.Of(*entry.FieldsV1)
		}
	}
}
