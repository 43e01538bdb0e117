package restutil

import (
	"context"

	autoscalingv1 "k8s.io/api/autoscaling/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"
)

// ScaleREST reads the scale subresource.
type ScaleREST struct {
	Subresource[autoscalingv1.Scale]
	Store *genericregistry.Store
	Of    func(runtime.Object) *autoscalingv1.Scale
}

// GroupVersionKind says that a Scale is of another group.
func (*ScaleREST) GroupVersionKind(schema.GroupVersion) schema.GroupVersionKind {
	return autoscalingv1.SchemeGroupVersion.WithKind("Scale")
}

func (r *ScaleREST) Get(ctx context.Context, name string, options *metav1.GetOptions) (runtime.Object, error) {
	obj, err := r.Store.Get(ctx, name, options)
	if err != nil {
		return nil, err
	}
	return r.Of(obj), nil
}

// NewScale returns the Scale of an object.
func NewScale(of *metav1.ObjectMeta, wanted, actual int32, selector string) *autoscalingv1.Scale {
	return &autoscalingv1.Scale{
		Name: of.Name, Namespace: of.Namespace, UID: of.UID, ResourceVersion: of.ResourceVersion, CreationTimestamp: of.CreationTimestamp,
		Spec:   autoscalingv1.ScaleSpec{Replicas: wanted},
		Status: autoscalingv1.ScaleStatus{Replicas: actual, Selector: selector},
	}
}
