// Package scheme has the kinds that the server serves, and their codecs.
package scheme

import (
	"slices"

	autoscalingv1 "k8s.io/api/autoscaling/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/install"
)

var (
	// Scheme has the kinds that the server serves.
	Scheme = runtime.NewScheme()
	// Codecs encodes and decodes them.
	Codecs = serializer.NewCodecFactory(Scheme)
)

func init() {
	install.Install(Scheme)
	utilruntime.Must(autoscalingv1.AddToScheme(Scheme)) // the scale of Sandboxes and SandboxPools
	// A request's body is converted to the internal version. Kubernetes' own internal Scale is not published, and no conversion is needed.
	Scheme.AddKnownTypes(schema.GroupVersion{Group: autoscalingv1.GroupName, Version: runtime.APIVersionInternal}, &autoscalingv1.Scale{})
	// The generic server decodes request options and encodes its own responses in the unversioned v1.
	unversioned := schema.GroupVersion{Version: "v1"}
	metav1.AddToGroupVersion(Scheme, unversioned)
	Scheme.AddUnversionedTypes(unversioned, &metav1.Status{}, &metav1.APIVersions{}, &metav1.APIGroupList{}, &metav1.APIGroup{}, &metav1.APIResourceList{})
}

// WithoutProtobuf does not offer protobuf, which the group's types cannot be encoded in. If it were offered, the namespace controller would
// request it and fail, and no namespace could be deleted.
type WithoutProtobuf struct{ runtime.NegotiatedSerializer }

// SupportedMediaTypes returns all but protobuf.
func (s WithoutProtobuf) SupportedMediaTypes() []runtime.SerializerInfo {
	return slices.DeleteFunc(slices.Clone(s.NegotiatedSerializer.SupportedMediaTypes()), func(info runtime.SerializerInfo) bool {
		return info.MediaType == runtime.ContentTypeProtobuf
	})
}
