package toolregistry

import (
	"testing"

	"github.com/stretchr/testify/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/cache/informertest"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

func request(namespace, name string) reconcile.Request {
	return reconcile.Request{NamespacedName: client.ObjectKey{Namespace: namespace, Name: name}}
}

func TestNaming(t *testing.T) {
	named := func(namespace, name, class string, kind v1alpha1.ClassKind) client.Object {
		registry := registryOf(class, kind)
		registry.Namespace, registry.Name = namespace, name
		return registry
	}
	w := newWorld(t,
		named("agents", "unset", "small", ""), named("agents", "kind", "small", v1alpha1.SandboxClassKind),
		named("agents", "cluster", "small", v1alpha1.ClusterSandboxClassKind), named("agents", "other", "large", ""),
		named("others", "unset", "small", ""), named("others", "cluster", "small", v1alpha1.ClusterSandboxClassKind))
	class := smallClass()
	assert.ElementsMatch(t, []reconcile.Request{request("agents", "unset"), request("agents", "kind")}, w.r.namingClass(t.Context(), class),
		"those of its namespace, and of its kind")
	assert.ElementsMatch(t, []reconcile.Request{request("agents", "cluster"), request("others", "cluster")},
		w.r.namingClusterClass(t.Context(), &v1alpha1.ClusterSandboxClass{ObjectMeta: metav1.ObjectMeta{Name: "small"}}), "those of all namespaces")
	namespace := setup.Namespace()
	namespace.Name = "agents"
	assert.Equal(t, []reconcile.Request{request("agents", "cluster")}, w.r.inNamespace(t.Context(), namespace), "those of which a namespaceSelector decides")
}

func TestRegistries_TheCRDIsMissing_NoControllerWaitsForIt(t *testing.T) {
	_, waitedFor := registries(&informertest.FakeInformers{}).(source.SyncingSource)
	assert.False(t, waitedFor, "the controllers would fail after two minutes")
}

func TestChanges_ClassesThatExistWhenTheControllerStarts_AreDropped(t *testing.T) {
	created := event.TypedCreateEvent[*v1alpha1.SandboxClass]{Object: smallClass()}
	assert.True(t, changes[*v1alpha1.SandboxClass]().Create(created))
	created.IsInInitialList = true
	assert.False(t, changes[*v1alpha1.SandboxClass]().Create(created))
}
