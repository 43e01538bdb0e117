package toolregistry

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

const writeStatus = "patch status ToolRegistry"

var tools = client.ObjectKey{Namespace: setuptest.Namespace, Name: "tools"}

// world is the controller, and a registry.
type world struct {
	*setuptest.World
	r *Reconciler
}

// newWorld holds the classes small, of the namespace, and large, of the cluster, and the registries.
func newWorld(t *testing.T, registries ...client.Object) *world {
	t.Helper()
	w := &world{World: setuptest.New(t, append(registries, smallClass(), largeClass())...)}
	w.r = &Reconciler{w.Clusters}
	return w
}

// look looks at the registry once.
func (w *world) look() ([]string, reconcile.Result, error) {
	w.Helper()
	return w.Reconcile(w.r, tools.Name)
}

// settled looks at the registry until it has nothing to write, and gives its condition; nil if it has none.
func (w *world) settled() *metav1.Condition {
	w.Helper()
	w.Settle(w.r, tools.Name)
	return w.condition(omniav1alpha1.ConditionSandboxesValid)
}

func (w *world) condition(kind string) *metav1.Condition {
	w.Helper()
	registry := &omniav1alpha1.ToolRegistry{}
	require.True(w, w.Read(tools.Name, registry))
	return apimeta.FindStatusCondition(registry.Status.Conditions, kind)
}

// change changes the registry's spec, and its generation with it, as an API server would.
func (w *world) change(change func(*omniav1alpha1.ToolRegistrySpec)) {
	w.Helper()
	setuptest.Update(w.World, tools.Name, &omniav1alpha1.ToolRegistry{}, func(registry *omniav1alpha1.ToolRegistry) {
		change(&registry.Spec)
		registry.Generation++
	})
}

// someoneWrites has somebody else write a condition of the registry.
func (w *world) someoneWrites(kind string) {
	w.Helper()
	setuptest.Update(w.World, tools.Name, &omniav1alpha1.ToolRegistry{}, func(registry *omniav1alpha1.ToolRegistry) {
		apimeta.SetStatusCondition(&registry.Status.Conditions, metav1.Condition{Type: kind, Status: metav1.ConditionTrue, Reason: "Theirs",
			LastTransitionTime: metav1.Time{Time: setuptest.Began.Add(-time.Hour)}})
	})
}

// registryOf declares the sandbox shell of a class, and a handler that addresses its port mcp.
func registryOf(class string, kind v1alpha1.ClassKind) *omniav1alpha1.ToolRegistry {
	return &omniav1alpha1.ToolRegistry{
		ObjectMeta: metav1.ObjectMeta{Namespace: tools.Namespace, Name: tools.Name, Generation: 1},
		Spec: omniav1alpha1.ToolRegistrySpec{
			Sandboxes: []omniav1alpha1.RegistrySandbox{{Name: "shell", ClassRef: omniav1alpha1.ClassReference{Name: class, Kind: string(kind)}}},
			Handlers:  []omniav1alpha1.RegistryHandler{{Name: "run", Sandbox: &omniav1alpha1.HandlerSandbox{Name: "shell", Port: "mcp"}}},
		},
	}
}

func smallClass() *v1alpha1.SandboxClass {
	return &v1alpha1.SandboxClass{ObjectMeta: metav1.ObjectMeta{Namespace: tools.Namespace, Name: "small"},
		Spec: v1alpha1.SandboxClassSpec{Ports: []v1alpha1.ClassPort{{Name: "mcp", Port: 8080}}}}
}

func largeClass() *v1alpha1.ClusterSandboxClass {
	return &v1alpha1.ClusterSandboxClass{ObjectMeta: metav1.ObjectMeta{Name: "large"},
		Spec: v1alpha1.ClusterSandboxClassSpec{SandboxClassSpec: v1alpha1.SandboxClassSpec{Ports: []v1alpha1.ClassPort{{Name: "view", Port: 8081}}}}}
}

func TestReconcile_TheClassIsOfTheKindAndPlaceThatAreNamed(t *testing.T) {
	tests := map[string]struct {
		name   string
		kind   v1alpha1.ClassKind
		reason string
	}{
		"a class of the namespace":               {"small", v1alpha1.SandboxClassKind, omniav1alpha1.ReasonValid},
		"a class of the namespace, kind unset":   {"small", "", omniav1alpha1.ReasonValid},
		"it is no class of the cluster":          {"small", v1alpha1.ClusterSandboxClassKind, omniav1alpha1.ReasonClassNotFound},
		"a class of the cluster, another port":   {"large", v1alpha1.ClusterSandboxClassKind, omniav1alpha1.ReasonUnknownPort},
		"it is no class of the namespace":        {"large", "", omniav1alpha1.ReasonClassNotFound},
		"a class of the cluster, for others":     {"others", v1alpha1.ClusterSandboxClassKind, omniav1alpha1.ReasonClassNotFound},
		"a class of another namespace":           {"theirs", v1alpha1.SandboxClassKind, omniav1alpha1.ReasonClassNotFound},
		"a kind that no class is of: no mistake": {"small", "Pod", omniav1alpha1.ReasonClassNotFound},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, registryOf(tt.name, tt.kind))
			theirs, ofOthers := smallClass(), largeClass()
			theirs.Namespace, theirs.Name = "others", "theirs"
			ofOthers.Name, ofOthers.Spec.NamespaceSelector = "others", &metav1.LabelSelector{MatchLabels: map[string]string{"team": "others"}}
			w.Create(theirs, ofOthers)
			got := w.settled()
			require.NotNil(t, got)
			assert.Equal(t, tt.reason, got.Reason, got.Message)
			assert.Equal(t, int64(1), got.ObservedGeneration)
		})
	}
}

func TestReconcile_WhatDoesNotChangeIsNotWritten(t *testing.T) {
	w := newWorld(t, registryOf("small", ""))
	did, _, err := w.look()
	require.NoError(t, err)
	require.Equal(t, []string{writeStatus}, did)
	w.Now.Step(time.Hour)
	did, _, err = w.look()
	require.NoError(t, err)
	assert.Empty(t, did)
	assert.Empty(t, w.Recorded(), "that all is well is nothing that a person must know")
}

func TestReconcile_FalseAndTrueAgain_ToldOnceEach(t *testing.T) {
	w := newWorld(t, registryOf("small", ""))
	require.Equal(t, metav1.ConditionTrue, w.settled().Status)

	w.Now.Step(time.Minute)
	w.change(func(s *omniav1alpha1.ToolRegistrySpec) { s.Handlers[0].Sandbox.Port = "none" })
	is := w.settled()
	assert.Equal(t, metav1.ConditionFalse, is.Status)
	assert.Equal(t, int64(2), is.ObservedGeneration)
	assert.True(t, is.LastTransitionTime.Time.Equal(setuptest.Began.Add(time.Minute)), is.LastTransitionTime)
	told := w.Recorded()
	require.Len(t, told, 1)
	assert.True(t, strings.HasPrefix(told[0], "Warning UnknownPort handler run: "), told[0])

	w.Now.Step(time.Minute)
	w.change(func(s *omniav1alpha1.ToolRegistrySpec) { s.Handlers[0].Sandbox.Name = "nowhere" })
	is = w.settled()
	assert.Equal(t, omniav1alpha1.ReasonUnknownSandbox, is.Reason)
	assert.True(t, is.LastTransitionTime.Time.Equal(setuptest.Began.Add(time.Minute)), "it was wrong since then: %s", is.LastTransitionTime)
	assert.Empty(t, w.Recorded(), "it was wrong before")

	w.change(func(s *omniav1alpha1.ToolRegistrySpec) { s.Handlers[0].Sandbox = nil })
	is = w.settled()
	assert.Equal(t, metav1.ConditionTrue, is.Status)
	assert.True(t, is.LastTransitionTime.Time.Equal(setuptest.Began.Add(2*time.Minute)), is.LastTransitionTime)
	assert.Equal(t, []string{"Normal Valid " + is.Message}, w.Recorded())
}

func TestReconcile_NoSandboxesAnyMore_TheConditionGoes_TheirsStay(t *testing.T) {
	w := newWorld(t, registryOf("none", ""))
	w.someoneWrites("Ready")
	require.Equal(t, metav1.ConditionFalse, w.settled().Status)
	w.Recorded()
	w.change(func(s *omniav1alpha1.ToolRegistrySpec) { *s = omniav1alpha1.ToolRegistrySpec{} })
	assert.Nil(t, w.settled())
	assert.NotNil(t, w.condition("Ready"))
	assert.Empty(t, w.Recorded())

	without := registryOf("small", "")
	without.Spec = omniav1alpha1.ToolRegistrySpec{}
	w = newWorld(t, without)
	did, _, err := w.look()
	require.NoError(t, err)
	assert.Empty(t, did, "a registry that has nothing to do with sandboxes is not written")
}

func TestReconcile_SomebodyWritesMeanwhile_TheirConditionStays(t *testing.T) {
	w := newWorld(t, registryOf("small", ""))
	w.someoneWrites("Ready")
	before := w.condition("Ready")
	w.Before[writeStatus] = func(client.Object) {
		clear(w.Before)
		w.someoneWrites("Discovered")
	}
	_, result, err := w.look()
	require.NoError(t, err, "a conflict is nothing that went wrong")
	assert.Positive(t, result.RequeueAfter, "it is looked at again")
	assert.Nil(t, w.condition(omniav1alpha1.ConditionSandboxesValid), "nothing was written over what it had not seen")
	assert.Empty(t, w.Recorded())

	require.NotNil(t, w.settled())
	assert.Equal(t, before, w.condition("Ready"))
	assert.NotNil(t, w.condition("Discovered"))
}

func TestReconcile_ACacheThatLagsBehindTheClass_NoFalseAlarm(t *testing.T) {
	w := newWorld(t, registryOf("small", ""))
	w.Lags["SandboxClass small"] = nil
	assert.Equal(t, metav1.ConditionTrue, w.settled().Status)
	assert.Empty(t, w.Recorded())
}

func TestReconcile_WhatCannotBeRead_IsTriedAgainAndSaysNothing(t *testing.T) {
	w := newWorld(t, registryOf("small", ""))
	w.Fails["get SandboxClass"] = errors.New("no connection")
	_, _, err := w.look()
	require.ErrorContains(t, err, "reading SandboxClass small for namespace agents: no connection")
	assert.Nil(t, w.condition(omniav1alpha1.ConditionSandboxesValid), "an error is no missing class")
}

func TestReconcile_ARegistryThatIsGoneOrGoing_IsLeftAlone(t *testing.T) {
	w := newWorld(t)
	_, _, err := w.look()
	require.NoError(t, err)

	going := registryOf("none", "")
	going.Finalizers = []string{"example.test/keep"}
	w = newWorld(t, going)
	w.Delete(going.Name, &omniav1alpha1.ToolRegistry{})
	assert.Nil(t, w.settled())
}
