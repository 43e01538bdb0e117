package sandboxclass_test

import (
	"context"
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"
	corev1listers "k8s.io/client-go/listers/core/v1"
	"k8s.io/client-go/tools/cache"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/server/etcd"
	"github.com/altairalabs/omnia-sandboxes/internal/server/etcd/etcdtest"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/registrytest"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclass"
)

// server is the etcd of the package's tests.
var server *etcd.Server

func TestMain(m *testing.M) { os.Exit(etcdtest.Main(m, &server)) }

// spec is that of a valid class.
func spec() sandbox.SandboxClassSpec {
	return sandbox.SandboxClassSpec{
		Image: "example.test/shell:1", ImagePullPolicy: corev1.PullIfNotPresent, Ports: []sandbox.ClassPort{{Name: "mcp", Port: 80}}, Trusted: true,
	}
}

// clusterClass is a class for the namespaces of a team; for all if it is empty.
func clusterClass(name, team string) *sandbox.ClusterSandboxClass {
	class := &sandbox.ClusterSandboxClass{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: sandbox.ClusterSandboxClassSpec{SandboxClassSpec: spec()}}
	if team != "" {
		class.Spec.NamespaceSelector = &metav1.LabelSelector{MatchLabels: map[string]string{"team": team}}
	}
	return class
}

func newClusterREST(t *testing.T, store *registrytest.Store) *sandboxclass.REST {
	t.Helper()
	classes, err := sandboxclass.NewClusterREST(store.Scheme, store)
	require.NoError(t, err)
	t.Cleanup(classes.Destroy)
	return classes
}

func inNamespace(t *testing.T, namespace string) context.Context {
	ctx := request.WithRequestInfo(t.Context(), &request.RequestInfo{APIGroup: sandbox.GroupName, APIVersion: "v1alpha1"})
	return request.WithNamespace(ctx, namespace)
}

func TestFinder_FindsAClassOfExactlyTheKindAndNamespace(t *testing.T) {
	store := registrytest.NewStore(server)
	namespaced, err := sandboxclass.NewNamespacedREST(store.Scheme, store)
	require.NoError(t, err)
	t.Cleanup(namespaced.Destroy)
	clusterWide := newClusterREST(t, store)

	mine := &sandbox.SandboxClass{ObjectMeta: metav1.ObjectMeta{Name: "mine"}, Spec: spec()}
	_, err = namespaced.Create(inNamespace(t, "agents"), mine, rest.ValidateAllObjectFunc, &metav1.CreateOptions{})
	require.NoError(t, err)
	for _, class := range []*sandbox.ClusterSandboxClass{clusterClass("all", ""), clusterClass("of-a", "a")} {
		_, err = clusterWide.Create(inNamespace(t, metav1.NamespaceNone), class, rest.ValidateAllObjectFunc, &metav1.CreateOptions{})
		require.NoError(t, err)
	}
	namespaces := cache.NewIndexer(cache.MetaNamespaceKeyFunc, cache.Indexers{})
	for name, team := range map[string]string{"agents": "a", "other": "b"} {
		require.NoError(t, namespaces.Add(&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{"team": team}}}))
	}

	find := sandboxclass.Finder{Namespaced: namespaced, ClusterWide: clusterWide, Namespaces: corev1listers.NewNamespaceLister(namespaces)}.Find
	for name, tt := range map[string]struct {
		namespace string
		ref       v1alpha1.ClassReference
		want      bool
	}{
		"the namespace's own: found":                      {"agents", v1alpha1.ClassReference{Name: "mine", Kind: v1alpha1.SandboxClassKind}, true},
		"another namespace's: not found":                  {"other", v1alpha1.ClassReference{Name: "mine", Kind: v1alpha1.SandboxClassKind}, false},
		"the cluster's: found":                            {"agents", v1alpha1.ClassReference{Name: "all", Kind: v1alpha1.ClusterSandboxClassKind}, true},
		"the cluster's as a namespaced one: not found":    {"agents", v1alpha1.ClassReference{Name: "all", Kind: v1alpha1.SandboxClassKind}, false},
		"the cluster's, and it selects it: found":         {"agents", v1alpha1.ClassReference{Name: "of-a", Kind: v1alpha1.ClusterSandboxClassKind}, true},
		"the cluster's, and it selects others: not found": {"other", v1alpha1.ClassReference{Name: "of-a", Kind: v1alpha1.ClusterSandboxClassKind}, false},
		"the cluster's, and no Namespace yet: not found":  {"new", v1alpha1.ClassReference{Name: "of-a", Kind: v1alpha1.ClusterSandboxClassKind}, false},
	} {
		t.Run(name, func(t *testing.T) {
			found, _, err := find(inNamespace(t, tt.namespace), tt.namespace, tt.ref, "")
			require.NoError(t, err)
			require.Equal(t, tt.want, found != nil)
			if tt.want {
				assert.Equal(t, "example.test/shell:1", found.Image)
			}
		})
	}
}

func TestNamespaceSelector_IsValidated_AndAChangeIncrementsTheGeneration(t *testing.T) {
	classes, ctx := newClusterREST(t, registrytest.NewStore(server)), inNamespace(t, metav1.NamespaceNone)
	_, err := classes.Create(ctx, clusterClass("shell", "a b"), rest.ValidateAllObjectFunc, &metav1.CreateOptions{})
	require.ErrorContains(t, err, "spec.namespaceSelector.matchLabels: Invalid value")
	_, err = classes.Create(ctx, clusterClass("shell", "a"), rest.ValidateAllObjectFunc, &metav1.CreateOptions{})
	require.NoError(t, err)

	update := func(team string) (*sandbox.ClusterSandboxClass, error) {
		stored, err := classes.Get(ctx, "shell", &metav1.GetOptions{})
		require.NoError(t, err)
		changed := stored.DeepCopyObject().(*sandbox.ClusterSandboxClass)
		changed.Spec.NamespaceSelector = clusterClass("shell", team).Spec.NamespaceSelector
		got, _, err := classes.Update(ctx, "shell", rest.DefaultUpdatedObjectInfo(changed),
			rest.ValidateAllObjectFunc, rest.ValidateAllObjectUpdateFunc, false, &metav1.UpdateOptions{})
		if err != nil {
			return nil, err
		}
		return got.(*sandbox.ClusterSandboxClass), nil
	}
	_, err = update("a b")
	require.ErrorContains(t, err, "spec.namespaceSelector.matchLabels: Invalid value")
	for _, want := range []struct {
		team       string
		generation int64
	}{{"a", 1}, {"b", 2}, {"", 3}} {
		got, err := update(want.team)
		require.NoError(t, err)
		assert.Equal(t, want.generation, got.Generation, "team %q", want.team)
	}
}
