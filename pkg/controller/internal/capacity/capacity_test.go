package capacity

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/scheduling"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

const (
	createSandbox = "create Sandbox"
	writeClaim    = "patch status SandboxClaim"
)

// world is the controller of a new leader, and the clusters.
type world struct {
	*setuptest.World
	r *Reconciler
}

func newWorld(t *testing.T, claims ...*v1alpha1.SandboxClaim) *world {
	t.Helper()
	w := &world{World: setuptest.New(t)}
	require.NoError(t, setup.IndexByRuntime(t.Context(), w.Own.Cache))
	for i, claim := range claims {
		claim.Status.QueuedAt = &metav1.MicroTime{Time: setuptest.Began.Add(time.Duration(i) * time.Second)}
		w.Create(claim)
	}
	w.r = &Reconciler{Clusters: w.Clusters}
	return w
}

// changeRuntime changes the runtime's spec.sandbox.
func (w *world) changeRuntime(change func(*omniav1alpha1.AgentRuntimeSandbox)) {
	w.Helper()
	setuptest.Update(w.World, setuptest.RuntimeName, &omniav1alpha1.AgentRuntime{}, func(r *omniav1alpha1.AgentRuntime) { change(r.Spec.Sandbox) })
}

// pass reconciles the runtime once. It returns the calls, and the delay of the requeue.
func (w *world) pass() ([]string, time.Duration, error) {
	w.Helper()
	did, result, err := w.Reconcile(w.r, setuptest.RuntimeName)
	return did, result.RequeueAfter, err
}

func (w *world) status(name string) v1alpha1.SandboxClaimStatus {
	w.Helper()
	claim := &v1alpha1.SandboxClaim{}
	require.True(w, w.Read(name, claim))
	return claim.Status
}

func (w *world) reason(name string) string {
	w.Helper()
	return v1alpha1.ReadyCondition(w.status(name).Conditions).Reason
}

func TestPass_NewClaim_ItsSandboxIsCreated_AndThenTheClaimNamesIt(t *testing.T) {
	claim := setuptest.Claim("a")
	claim.Spec.Handle = "tools/default"
	w := newWorld(t, claim)
	did, after, err := w.pass()
	require.NoError(t, err)
	assert.Equal(t, []string{createSandbox, writeClaim}, did)
	assert.Zero(t, after, "nobody waits")

	want, s := setuptest.Sandbox(claim), &v1alpha1.Sandbox{}
	want.Spec.Sandbox = "tools"
	require.True(t, w.Read(want.Name, s))
	assert.Equal(t, want.Spec, s.Spec)
	status := w.status("a")
	assert.Equal(t, s.Name, status.SandboxName)
	assert.Equal(t, v1alpha1.PhasePending, status.Phase)
	assert.Equal(t, v1alpha1.ReasonCreating, w.reason("a"))
	assert.True(t, status.LastUsedAt.Time.Equal(setuptest.Began), "each change of phase is a use")

	did, _, err = w.pass()
	require.NoError(t, err)
	assert.Empty(t, did)
}

// A response is decoded into the object that was sent. If two Sandboxes shared a map, two goroutines would write to it.
func TestPass_SandboxesOfOneClass_ShareNoMemory(t *testing.T) {
	w := newWorld(t, setuptest.Claim("a"), setuptest.Claim("b"))
	limits := make(chan uintptr, 2)
	w.Before[createSandbox] = func(o client.Object) {
		limits <- reflect.ValueOf(o.(*v1alpha1.Sandbox).Spec.Class.Resources.Limits).Pointer()
	}
	_, _, err := w.pass()
	require.NoError(t, err)
	assert.NotEqual(t, waittest.Receive(t, limits), waittest.Receive(t, limits))
}

func TestPass_TheStatusWasNotWritten_TheNextGivesTheClaimTheSameSandbox(t *testing.T) {
	for name, tt := range map[string]struct {
		before func(*world)
		after  time.Duration
		err    error
	}{
		"a crash": {func(w *world) { w.Fails[writeClaim] = assert.AnError }, 0, assert.AnError},
		"the claim was used meanwhile": {func(w *world) {
			w.Before[writeClaim] = func(client.Object) {
				setuptest.Update(w.World, "a", &v1alpha1.SandboxClaim{}, func(c *v1alpha1.SandboxClaim) { c.Status.Wait = &v1alpha1.WaitLease{DurationSeconds: 35} })
			}
		}, setup.CachePoll, nil},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, setuptest.Claim("a"))
			tt.before(w)
			_, after, err := w.pass()
			require.ErrorIs(t, err, tt.err)
			assert.Equal(t, tt.after, after)
			assert.Empty(t, w.status("a").SandboxName)

			clear(w.Fails)
			clear(w.Before)
			w.r = &Reconciler{Clusters: w.Clusters}
			did, _, err := w.pass()
			require.NoError(t, err)
			assert.Equal(t, []string{writeClaim}, did)
			assert.Equal(t, setuptest.Sandbox(setuptest.Claim("a")).Name, w.status("a").SandboxName)
		})
	}
}

// The Sandbox of claim a exists, but not in the cache. Claim b must not get the only place.
func TestPass_ASandboxThatTheCacheLacks_HoldsItsPlace(t *testing.T) {
	a := setuptest.Sandbox(setuptest.Claim("a"))
	for name, created := range map[string]func(*world){
		"created by the last leader": func(w *world) { w.Create(a.DeepCopy()) },
		"created by this leader, which got no response": func(w *world) {
			w.Before[createSandbox] = func(client.Object) { w.Create(a.DeepCopy()) }
			w.Fails[createSandbox] = apierrors.NewTimeoutError("no answer", 1)
			_, _, err := w.pass()
			require.ErrorContains(w, err, "no answer")
			clear(w.Fails)
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, setuptest.Claim("a"), setuptest.Claim("b"))
			w.changeRuntime(func(s *omniav1alpha1.AgentRuntimeSandbox) { s.MaxConcurrent = ptr.To[int32](1) })
			created(w)
			w.Lags["Sandbox "+a.Name] = nil
			looks := 0
			w.Before["get Sandbox"] = func(client.Object) {
				if looks++; looks == 3 {
					clear(w.Lags)
				}
			}
			did, _, err := w.pass()
			require.NoError(t, err)
			assert.NotContains(t, did, createSandbox)
			assert.Equal(t, a.Name, w.status("a").SandboxName)
			assert.Equal(t, v1alpha1.ReasonCeilingReached, w.reason("b"))
		})
	}
}

func TestPass_TheSandboxIsRefused_TheClaimSaysWhy_AndItIsTriedAgain(t *testing.T) {
	w := newWorld(t, setuptest.Claim("a"))
	w.Fails[createSandbox] = apierrors.NewForbidden(v1alpha1.Resource("sandboxes"), "x", errors.New("not on a Friday"))
	for range 2 {
		_, after, err := w.pass()
		require.NoError(t, err)
		assert.Equal(t, setup.Recheck, after)
		assert.Equal(t, v1alpha1.PhasePending, w.status("a").Phase)
		assert.Contains(t, v1alpha1.ReadyCondition(w.status("a").Conditions).Message, "not on a Friday")
	}
	assert.Len(t, w.Recorded(), 1)
	clear(w.Fails)
	_, after, err := w.pass()
	require.NoError(t, err)
	assert.Zero(t, after)
	assert.Equal(t, v1alpha1.ReasonCreating, w.reason("a"))
}

func TestPass_Lookups(t *testing.T) {
	elsewhere := func(object client.Object) client.Object { object.SetNamespace("others"); return object }
	classOf := func(kind v1alpha1.ClassKind) *v1alpha1.SandboxClaim {
		claim := setuptest.Claim("a")
		claim.Spec.ClassRef.Kind = kind
		return claim
	}
	namespaced := func() *v1alpha1.SandboxClass {
		return &v1alpha1.SandboxClass{ObjectMeta: metav1.ObjectMeta{Namespace: setuptest.Namespace, Name: setuptest.ClassName}, Spec: setuptest.Class().Spec.SandboxClassSpec}
	}
	forbidding := setuptest.Runtime()
	forbidding.Spec.Sandbox.Enabled = false
	const cluster, ofNamespace = v1alpha1.ClusterSandboxClassKind, v1alpha1.SandboxClassKind
	for name, tt := range map[string]struct {
		class  v1alpha1.ClassKind
		before func(*world)
		reason string
	}{
		"a runtime that the cache lacks yet: admitted": {cluster, func(w *world) { w.Lags["AgentRuntime my-agent"] = nil }, v1alpha1.ReasonCreating},
		"a runtime that forbade sandboxes a moment ago: admitted": {cluster, func(w *world) { w.Lags["AgentRuntime my-agent"] = forbidding },
			v1alpha1.ReasonCreating},
		"a runtime of that name in another namespace: failed": {cluster, func(w *world) {
			w.Delete(setuptest.RuntimeName, &omniav1alpha1.AgentRuntime{})
			w.Create(elsewhere(setuptest.Runtime()))
		}, v1alpha1.ReasonAgentRuntimeNotFound},
		"a class that the cache lacks yet: admitted": {cluster, func(w *world) { w.Lags["ClusterSandboxClass shell"] = nil }, v1alpha1.ReasonCreating},
		"a class of the namespace: admitted":         {ofNamespace, func(w *world) { w.Create(namespaced()) }, v1alpha1.ReasonCreating},
		"a class of that name in another namespace: failed": {ofNamespace, func(w *world) { w.Create(elsewhere(namespaced())) },
			v1alpha1.ReasonClassNotFound},
		"a namespaced class named, and a cluster class of that name: no fallback": {ofNamespace, func(*world) {}, v1alpha1.ReasonClassNotFound},
		"a cluster class named, and a namespaced one of that name: no fallback": {cluster, func(w *world) {
			require.NoError(w, w.Own.Delete(w.Context(), setuptest.Class()))
			w.Create(namespaced())
		}, v1alpha1.ReasonClassNotFound},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, classOf(tt.class))
			tt.before(w)
			_, _, err := w.pass()
			require.NoError(t, err)
			assert.Equal(t, tt.reason, w.reason("a"))
		})
	}
}

func TestPass_AReadFails_NothingIsWritten(t *testing.T) {
	for call, tt := range map[string]struct {
		err  error
		says string
	}{
		"get AgentRuntime":        {&apimeta.NoKindMatchError{}, "apply manifests/omnia-crds"},
		"get ClusterSandboxClass": {assert.AnError, "reading ClusterSandboxClass shell"},
		"read SandboxList":        {assert.AnError, "listing each Sandbox that exists"},
	} {
		t.Run(call, func(t *testing.T) {
			w := newWorld(t, setuptest.Claim("a"))
			w.Fails[call] = tt.err
			did, _, err := w.pass()
			require.ErrorContains(t, err, tt.says)
			assert.Empty(t, did)
		})
	}
}

func TestPass_NoPlaceLeft_EachClaimIsToldOnce_AndTheirRuntimeOnceForAll(t *testing.T) {
	w := newWorld(t, setuptest.Claim("a"), setuptest.Claim("b"))
	w.changeRuntime(func(s *omniav1alpha1.AgentRuntimeSandbox) { s.MaxConcurrent = ptr.To[int32](0) })
	for range 2 {
		_, after, err := w.pass()
		require.NoError(t, err)
		assert.Equal(t, setup.Recheck, after)
	}
	told := w.Recorded()
	slices.Sort(told)
	require.Len(t, told, 3)
	assert.Contains(t, told[0], "Normal CeilingReached")
	assert.Contains(t, told[1], "Normal CeilingReached")
	assert.Contains(t, told[2], "Warning CeilingReached")
}

func TestPass_TooManyFailedClaims_TheOldestAreDeleted(t *testing.T) {
	var claims []*v1alpha1.SandboxClaim
	for i := range scheduling.MaxWaiting(nil) + 2 {
		claim := setuptest.Claim(fmt.Sprint("failed-", i))
		claim.Status.Phase = v1alpha1.PhaseFailed
		claims = append(claims, claim)
	}
	w := newWorld(t, claims...)
	did, _, err := w.pass()
	require.NoError(t, err)
	assert.Equal(t, []string{"delete SandboxClaim", "delete SandboxClaim"}, did)
	for i, there := range []bool{false, false, true} {
		assert.Equal(t, there, w.Read(fmt.Sprint("failed-", i), &v1alpha1.SandboxClaim{}), i)
	}
}

func TestCompetes(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*v1alpha1.SandboxClaim)
		passes bool
	}{
		"it was used":                     {func(c *v1alpha1.SandboxClaim) { c.Status.LastUsedAt = &metav1.MicroTime{} }, false},
		"it is Bound":                     {func(c *v1alpha1.SandboxClaim) { c.Status.Phase = v1alpha1.PhaseBound }, false},
		"it failed":                       {func(c *v1alpha1.SandboxClaim) { c.Status.Phase = v1alpha1.PhaseFailed }, true},
		"it is being deleted":             {func(c *v1alpha1.SandboxClaim) { c.DeletionTimestamp = &metav1.Time{} }, true},
		"another has its name":            {func(c *v1alpha1.SandboxClaim) { c.UID = "other" }, true},
		"somebody has removed its status": {func(c *v1alpha1.SandboxClaim) { c.Status = v1alpha1.SandboxClaimStatus{} }, true},
	} {
		t.Run(name, func(t *testing.T) {
			before := setuptest.Claim("a")
			before.Status.Phase, before.Status.SandboxName = v1alpha1.PhasePending, "s"
			after := before.DeepCopy()
			tt.change(after)
			assert.Equal(t, tt.passes, competes().Update(event.TypedUpdateEvent[*v1alpha1.SandboxClaim]{ObjectOld: before, ObjectNew: after}))
		})
	}
	assert.True(t, competes().Create(event.TypedCreateEvent[*v1alpha1.SandboxClaim]{Object: setuptest.Claim("a")}))
	assert.True(t, competes().Delete(event.TypedDeleteEvent[*v1alpha1.SandboxClaim]{Object: setuptest.Claim("a")}))
}

func TestAffectsPlaces(t *testing.T) {
	before, after := setuptest.Sandbox(setuptest.Claim("a")), setuptest.Sandbox(setuptest.Claim("a"))
	update := event.TypedUpdateEvent[*v1alpha1.Sandbox]{ObjectOld: before, ObjectNew: after}
	after.DeletionTimestamp = &metav1.Time{}
	assert.False(t, affectsCapacity().Update(update), "it keeps its place until its pod no longer exists")
	after.UID = "other"
	assert.True(t, affectsCapacity().Update(update))
	assert.True(t, affectsCapacity().Delete(event.TypedDeleteEvent[*v1alpha1.Sandbox]{Object: after}))
}

func TestPass_AClaimAwaitsItsMigration_NoOtherTakesItsPlace(t *testing.T) {
	old := setuptest.Claim("old")
	old.Status.Phase, old.Status.SandboxName = v1alpha1.PhaseBound, "old-sandbox"
	w := newWorld(t, old, setuptest.Claim("new"))
	_, after, err := w.pass()
	require.NoError(t, err)
	assert.Empty(t, w.sandboxes())
	assert.Positive(t, after)
}
