package sandboxclass

import (
	"context"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/generic"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"
	"k8s.io/apiserver/pkg/registry/rest"
	corev1listers "k8s.io/client-go/listers/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
)

type REST struct {
	*genericregistry.Store
	kind   kind
	reader *txn.Reader
}

func (r *REST) ShortNames() []string { return []string{r.kind.shortName} }

func NewNamespacedREST(scheme *runtime.Scheme, getter generic.RESTOptionsGetter, podKeys ...string) (*REST, error) {
	return newREST(scheme, getter, namespacedKind, podKeys)
}

func NewClusterREST(scheme *runtime.Scheme, getter generic.RESTOptionsGetter, podKeys ...string) (*REST, error) {
	return newREST(scheme, getter, clusterKind, podKeys)
}

func newREST(scheme *runtime.Scheme, getter generic.RESTOptionsGetter, kind kind, podKeys []string) (*REST, error) {
	rules := strategy{DeclarativeValidation: rest.DeclarativeValidation{Scheme: scheme}, kind: kind, podKeys: podKeys}
	store, err := kind.NewStore(rules, restutil.Table(columns, cells), generic.StoreOptions{RESTOptions: getter})
	if err != nil {
		return nil, err
	}
	reader, err := txn.NewReader(store, getter)
	if err != nil {
		return nil, err
	}
	return &REST{Store: store, kind: kind, reader: reader}, nil
}

// Finder finds the classes of claims.
type Finder struct {
	Namespaced, ClusterWide *REST
	Namespaces              corev1listers.NamespaceLister
}

// Find reads the class that a claim of this namespace refers to, as txn.Reader does; nil if there is none. A ClusterSandboxClass exists only in the
// namespaces that its namespaceSelector selects.
func (f Finder) Find(ctx context.Context, namespace string, ref v1alpha1.ClassReference, version string) (*v1alpha1.SandboxClassSpec, []txn.Condition, error) {
	classes, in := f.Namespaced, namespace
	if ref.Kind == v1alpha1.ClusterSandboxClassKind {
		classes, in = f.ClusterWide, metav1.NamespaceNone
	}
	class, unchanged, err := classes.reader.Read(request.WithNamespace(ctx, in), ref.Name, version)
	if class == nil {
		return nil, unchanged, err
	}
	_, spec := parts(class)
	if selected, err := selects(spec.NamespaceSelector, f.Namespaces, namespace); err != nil || !selected {
		return nil, unchanged, err
	}
	out := &v1alpha1.SandboxClassSpec{}
	if err := v1alpha1.Convert_sandbox_SandboxClassSpec_To_v1alpha1_SandboxClassSpec(&spec.SandboxClassSpec, out, nil); err != nil {
		return nil, nil, fmt.Errorf("converting class %s: %w", ref.Name, err)
	}
	return out, unchanged, nil
}

func selects(selector *metav1.LabelSelector, namespaces corev1listers.NamespaceLister, namespace string) (bool, error) {
	if selector == nil {
		return true, nil
	}
	of, err := namespaces.Get(namespace)
	if err != nil {
		return false, client.IgnoreNotFound(err)
	}
	return v1alpha1.SelectsNamespace(selector, of.Labels)
}
