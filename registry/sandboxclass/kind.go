// Package sandboxclass is the registry of SandboxClass and ClusterSandboxClass, which differ only in their scope and namespaceSelector. It refuses to
// know what is built from a class: the controllers do that.
package sandboxclass

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
)

// kind has what differs between the two kinds.
type kind struct {
	restutil.Kind
	shortName  string
	namespaced bool
}

var (
	namespacedKind = kind{
		Kind: restutil.Kind{
			Plural: "sandboxclasses", Singular: "sandboxclass",
			Empty: &sandbox.SandboxClass{}, EmptyList: &sandbox.SandboxClassList{},
		},
		shortName: "sbc", namespaced: true,
	}
	clusterKind = kind{
		Kind: restutil.Kind{
			Plural: "clustersandboxclasses", Singular: "clustersandboxclass",
			Empty: &sandbox.ClusterSandboxClass{}, EmptyList: &sandbox.ClusterSandboxClassList{},
		},
		shortName: "csbc",
	}
)

// parts gives an object's metadata, and its spec to read. A SandboxClass is like a ClusterSandboxClass without a namespaceSelector.
func parts(obj runtime.Object) (*metav1.ObjectMeta, *sandbox.ClusterSandboxClassSpec) {
	switch class := obj.(type) {
	case *sandbox.SandboxClass:
		return &class.ObjectMeta, &sandbox.ClusterSandboxClassSpec{SandboxClassSpec: class.Spec}
	case *sandbox.ClusterSandboxClass:
		return &class.ObjectMeta, &class.Spec
	}
	panic("sandboxclass: an object of neither kind")
}
