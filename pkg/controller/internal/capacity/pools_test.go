package capacity

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/component-base/metrics/legacyregistry"
	"k8s.io/component-base/metrics/testutil"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

const (
	patchSandbox  = "patch Sandbox"
	deleteSandbox = "delete Sandbox"
	writePool     = "patch status SandboxPool"
)

// newPoolWorld has a pool for the sandbox shell of this many, and claims for that sandbox.
func newPoolWorld(t *testing.T, replicas int32, claims ...*v1alpha1.SandboxClaim) *world {
	t.Helper()
	for _, claim := range claims {
		claim.Spec.Handle = "shell/default"
	}
	w := newWorld(t, claims...)
	setuptest.Update(w.World, setuptest.RuntimeName, &omniav1alpha1.AgentRuntime{}, func(r *omniav1alpha1.AgentRuntime) {
		r.Spec.ToolRegistryRef = &omniav1alpha1.ToolRegistryReference{Name: "tools"}
	})
	w.Create(&omniav1alpha1.ToolRegistry{
		ObjectMeta: metav1.ObjectMeta{Namespace: setuptest.Namespace, Name: "tools"},
		Spec: omniav1alpha1.ToolRegistrySpec{Sandboxes: []omniav1alpha1.RegistrySandbox{{
			Name: "shell", ClassRef: omniav1alpha1.ClassReference{Name: setuptest.ClassName, Kind: string(v1alpha1.ClusterSandboxClassKind)},
		}}},
	}, &v1alpha1.SandboxPool{
		ObjectMeta: metav1.ObjectMeta{Namespace: setuptest.Namespace, Name: "shell"},
		Spec:       v1alpha1.SandboxPoolSpec{AgentRuntimeRef: v1alpha1.AgentRuntimeReference{Name: setuptest.RuntimeName}, Sandbox: "shell", Replicas: &replicas},
	})
	return w
}

// sandboxes gives the Sandboxes of the namespace.
func (w *world) sandboxes() []v1alpha1.Sandbox {
	w.Helper()
	var all v1alpha1.SandboxList
	require.NoError(w, w.Own.List(w.Context(), &all, client.InNamespace(setuptest.Namespace)))
	return all.Items
}

// allReady makes all Sandboxes Ready.
func (w *world) allReady() {
	w.Helper()
	for _, s := range w.sandboxes() {
		setuptest.Update(w.World, s.Name, &v1alpha1.Sandbox{}, func(s *v1alpha1.Sandbox) {
			s.Status.Phase, s.Status.ReadyAt = v1alpha1.SandboxReady, &metav1.MicroTime{Time: w.Clock.Now()}
			s.Status.Addresses = map[string]string{"mcp": s.Name + ":8080"}
			apimeta.SetStatusCondition(&s.Status.Conditions, metav1.Condition{Type: v1alpha1.ConditionReady, Status: metav1.ConditionTrue, Reason: v1alpha1.ReasonSandboxReady})
		})
	}
}

func (w *world) pool() v1alpha1.SandboxPool {
	w.Helper()
	pool := v1alpha1.SandboxPool{}
	require.True(w, w.Read("shell", &pool))
	return pool
}

func (w *world) poolReason() string {
	w.Helper()
	return v1alpha1.ReadyCondition(w.pool().Status.Conditions).Reason
}

// full fills the pool.
func (w *world) full() {
	w.Helper()
	for range 3 {
		w.Settle(w.r, setuptest.RuntimeName)
		w.allReady()
		w.Now.Step(5 * time.Second) // longer than a pool waits before it creates Sandboxes again
	}
	w.Settle(w.r, setuptest.RuntimeName)
	require.Equal(w, v1alpha1.ReasonPoolFull, w.poolReason())
}

func TestPool_IsFilled_OnceTheFirstSandboxIsReady(t *testing.T) {
	w := newPoolWorld(t, 3)
	did, _, err := w.pass()
	require.NoError(t, err)
	assert.Equal(t, []string{createSandbox, writePool}, did)
	assert.Equal(t, v1alpha1.ReasonFilling, w.poolReason())
	first := w.sandboxes()[0]
	assert.Equal(t, "shell", first.Spec.PoolName)
	assert.Nil(t, first.Spec.ClaimRef)
	assert.Equal(t, setuptest.Class().Spec.Image, first.Spec.Class.Image)

	w.allReady()
	did, _, err = w.pass()
	require.NoError(t, err)
	assert.Equal(t, []string{createSandbox, createSandbox, writePool}, did)
	w.allReady()
	w.Settle(w.r, setuptest.RuntimeName)
	status := w.pool().Status
	assert.Equal(t, [2]int32{3, 3}, [2]int32{status.Replicas, status.ReadyReplicas})
	assert.Equal(t, v1alpha1.ReasonPoolFull, w.poolReason())
	assert.Empty(t, w.Recorded(), "that a pool fills is normal")
}

func TestPool_ALargeOne_IsFilledInBatches(t *testing.T) {
	w := newPoolWorld(t, 2*createBatch)
	w.changeRuntime(func(s *omniav1alpha1.AgentRuntimeSandbox) { s.MaxConcurrent = ptr.To[int32](99) })
	w.Settle(w.r, setuptest.RuntimeName)
	w.allReady()
	_, after, err := w.pass()
	require.NoError(t, err)
	assert.Len(t, w.sandboxes(), 1+createBatch)
	assert.EqualValues(t, 1+createBatch, w.pool().Status.Replicas)
	assert.Equal(t, setup.CachePoll, after)
}

func TestPool_WaitingClaim_GetsAFreeSandbox(t *testing.T) {
	w := newPoolWorld(t, 1)
	w.full()
	claim := setuptest.Claim("a")
	claim.Spec.Handle = "shell/default"
	w.Create(claim)
	did, _, err := w.pass()
	require.NoError(t, err)
	assert.Contains(t, did, patchSandbox)
	got := w.status("a")
	assert.Equal(t, v1alpha1.PhaseBound, got.Phase)
	assert.Equal(t, map[string]string{"mcp": got.SandboxName + ":8080"}, got.Addresses)
	bound := &v1alpha1.Sandbox{}
	require.True(t, w.Read(got.SandboxName, bound))
	assert.Equal(t, claim.UID, bound.Spec.ClaimRef.UID)
	assert.Len(t, w.sandboxes(), 1, "many claims may come at once, so the pool waits a moment")
	_, after, err := w.pass()
	require.NoError(t, err)
	w.Now.Step(after)
	_, _, err = w.pass()
	require.NoError(t, err)
	assert.Len(t, w.sandboxes(), 2, "then it gets another")
}

// An acquire binds a Sandbox to a claim, and the cache has the claim before it has the Sandbox as it is now.
func TestPass_AClaimThatWasJustBound_GetsNoSecondSandbox(t *testing.T) {
	w := newPoolWorld(t, 1)
	w.full()
	free := w.sandboxes()[0]
	claim := setuptest.Claim("a")
	claim.Spec.Handle, claim.Status.Phase, claim.Status.SandboxName = "shell/default", v1alpha1.PhaseBound, free.Name
	w.Create(claim)
	setuptest.Update(w.World, free.Name, &v1alpha1.Sandbox{}, func(s *v1alpha1.Sandbox) { s.Spec.ClaimRef = claimRef(claim) })
	w.Lags = map[string]client.Object{"Sandbox " + free.Name: &free}
	did, _, err := w.pass()
	require.NoError(t, err)
	assert.NotContains(t, did, patchSandbox)
	assert.NotContains(t, did, writeClaim)
	assert.Len(t, w.sandboxes(), 1)
}

func TestPool_TheFreeSandboxWasTaken_TheClaimIsDecidedOnAgain(t *testing.T) {
	w := newPoolWorld(t, 1)
	w.full()
	claim := setuptest.Claim("a")
	claim.Spec.Handle = "shell/default"
	w.Create(claim)
	w.Fails[patchSandbox] = apierrors.NewConflict(schema.GroupResource{}, "", errors.New("it has changed"))
	_, after, err := w.pass()
	require.NoError(t, err)
	assert.Equal(t, setup.CachePoll, after)
	assert.Empty(t, w.status("a").SandboxName)
}

func TestPool_GivesWayToAClaimThatWaits(t *testing.T) {
	w := newPoolWorld(t, 2)
	w.changeRuntime(func(s *omniav1alpha1.AgentRuntimeSandbox) { s.MaxConcurrent = ptr.To[int32](2) })
	w.full()
	w.Create(setuptest.Claim("a")) // without a handle, so that no free one fits
	did, _, err := w.pass()
	require.NoError(t, err)
	assert.Contains(t, did, deleteSandbox)
	assert.Equal(t, v1alpha1.ReasonCeilingReached, w.reason("a"))
	did, _, err = w.pass()
	require.NoError(t, err)
	assert.NotContains(t, did, deleteSandbox, "one is enough")
	assert.Equal(t, v1alpha1.ReasonCeilingReached, w.poolReason())
}

func TestPool_WhatIsMissing_IsNamedAndToldOnce_AndThenItFills(t *testing.T) {
	w := newPoolWorld(t, 1)
	setuptest.Update(w.World, "shell", &v1alpha1.SandboxPool{}, func(p *v1alpha1.SandboxPool) { p.Spec.Sandbox = "browser" })
	w.Settle(w.r, setuptest.RuntimeName)
	assert.Equal(t, v1alpha1.ReasonUnknownSandbox, w.poolReason())
	assert.Equal(t, []string{"Warning UnknownSandbox ToolRegistry agents/tools does not declare sandbox browser: add it to its spec.sandboxes"}, w.Recorded())
	assert.Empty(t, w.sandboxes())
	setuptest.Update(w.World, "tools", &omniav1alpha1.ToolRegistry{}, func(r *omniav1alpha1.ToolRegistry) { r.Spec.Sandboxes[0].Name = "browser" })
	w.full()
}

func TestPool_SandboxesAreRefused_SaysWhy(t *testing.T) {
	w := newPoolWorld(t, 1)
	w.Fails[createSandbox] = apierrors.NewForbidden(schema.GroupResource{}, "", errors.New("no sandboxes on Sundays"))
	_, after, err := w.pass()
	require.NoError(t, err)
	assert.Positive(t, after, "no event tells when it is Monday")
	assert.Zero(t, w.pool().Status.Replicas)
	assert.Equal(t, v1alpha1.ReasonPodRefused, w.poolReason())
	assert.Contains(t, v1alpha1.ReadyCondition(w.pool().Status.Conditions).Message, "no sandboxes on Sundays")
}

func TestPool_MaxReplicas_FollowsClaimsAlsoOnceTheyHaveEnded(t *testing.T) {
	w := newPoolWorld(t, 1, setuptest.Claim("a"), setuptest.Claim("b"), setuptest.Claim("c"))
	setuptest.Update(w.World, "shell", &v1alpha1.SandboxPool{}, func(p *v1alpha1.SandboxPool) { p.Spec.MaxReplicas = ptr.To[int32](9) })
	w.Settle(w.r, setuptest.RuntimeName)
	w.allReady()
	for _, name := range []string{"a", "b", "c"} {
		w.Delete(name, &v1alpha1.SandboxClaim{})
	}
	w.full()
	assert.Equal(t, int32(3), w.pool().Status.ReadyReplicas)
	_, after, err := w.pass()
	require.NoError(t, err)
	assert.Positive(t, after, "it gets smaller without an event")
	w.Now.Step(time.Minute + after)
	w.full()
	assert.Equal(t, int32(1), w.pool().Status.ReadyReplicas)
}

func TestAffectsPlaces_FreeSandboxes(t *testing.T) {
	free := func() *v1alpha1.Sandbox {
		s := setuptest.Sandbox(setuptest.Claim("a"))
		s.Spec.ClaimRef, s.Status.Phase = nil, v1alpha1.SandboxPending
		return s
	}
	assert.True(t, affectsCapacity().Create(event.TypedCreateEvent[*v1alpha1.Sandbox]{Object: free(), IsInInitialList: true}), "its pool may be gone")
	for name, tt := range map[string]struct {
		change func(*v1alpha1.Sandbox)
		passes bool
	}{
		"nothing":      {func(*v1alpha1.Sandbox) {}, false},
		"it is Ready":  {func(s *v1alpha1.Sandbox) { s.Status.Phase = v1alpha1.SandboxReady }, true},
		"a claim's":    {func(s *v1alpha1.Sandbox) { s.Spec.ClaimRef = &v1alpha1.ClaimReference{} }, true},
		"it is ending": {func(s *v1alpha1.Sandbox) { s.DeletionTimestamp = &metav1.Time{} }, true},
		"its node":     {func(s *v1alpha1.Sandbox) { s.Status.NodeName = "node" }, false},
	} {
		t.Run(name, func(t *testing.T) {
			after := free()
			tt.change(after)
			assert.Equal(t, tt.passes, affectsCapacity().Update(event.TypedUpdateEvent[*v1alpha1.Sandbox]{ObjectOld: free(), ObjectNew: after}))
		})
	}
}

func TestGauges(t *testing.T) {
	w := newPoolWorld(t, 2)
	w.full()
	missing := &v1alpha1.SandboxPool{ObjectMeta: metav1.ObjectMeta{Namespace: setuptest.Namespace, Name: "missing"}, Spec: w.pool().Spec}
	missing.Spec.Sandbox = "browser"
	w.Create(missing)
	w.Settle(w.r, setuptest.RuntimeName)
	ctx, end := context.WithCancel(t.Context())
	done := make(chan error)
	go func() { done <- gauges.CountedBy(w.r.collect).Start(ctx) }()
	expected := `
		# HELP sandbox_omnia_free_sandboxes [ALPHA] Sandboxes that stand free and Ready.
		# TYPE sandbox_omnia_free_sandboxes gauge
		sandbox_omnia_free_sandboxes 2
		# HELP sandbox_omnia_free_sandboxes_target [ALPHA] How many Sandboxes should stand free.
		# TYPE sandbox_omnia_free_sandboxes_target gauge
		sandbox_omnia_free_sandboxes_target 4
		# HELP sandbox_omnia_pools [ALPHA] SandboxPools by the reason of their Ready condition.
		# TYPE sandbox_omnia_pools gauge
		sandbox_omnia_pools{reason="PoolFull"} 1
		sandbox_omnia_pools{reason="UnknownSandbox"} 1
		# HELP sandbox_omnia_pools_empty [ALPHA] SandboxPools of which no Sandbox stands free and Ready, although some should.
		# TYPE sandbox_omnia_pools_empty gauge
		sandbox_omnia_pools_empty 1
	`
	require.EventuallyWithT(t, func(t *assert.CollectT) {
		require.NoError(t, testutil.GatherAndCompare(legacyregistry.DefaultGatherer, strings.NewReader(expected),
			"sandbox_omnia_pools", "sandbox_omnia_pools_empty", "sandbox_omnia_free_sandboxes", "sandbox_omnia_free_sandboxes_target"))
	}, time.Minute, time.Millisecond)
	end()
	require.NoError(t, waittest.Receive(t, done))
}

func TestPool_ThatCannotFill_IsStalledAfterAMinute_UntilItCan(t *testing.T) {
	w := newPoolWorld(t, 1)
	name := func(sandbox string) {
		setuptest.Update(w.World, "tools", &omniav1alpha1.ToolRegistry{}, func(r *omniav1alpha1.ToolRegistry) {
			r.Spec.Sandboxes[0].Name = sandbox
		})
	}
	stalled := func() (bool, time.Duration) {
		result, pool := w.Settle(w.r, setuptest.RuntimeName), &v1alpha1.SandboxPool{}
		require.True(t, w.Read("shell", pool))
		assert.Equal(t, pool.Generation, pool.Status.ObservedGeneration)
		return apimeta.IsStatusConditionTrue(pool.Status.Conditions, v1alpha1.ConditionStalled), result.RequeueAfter
	}
	name("other")

	isStalled, after := stalled()
	assert.False(t, isStalled, "Helm creates the pool before its ToolRegistry")
	w.Now.Step(after)
	isStalled, _ = stalled()
	assert.True(t, isStalled)

	name("shell")
	w.Settle(w.r, setuptest.RuntimeName)
	w.allReady()
	isStalled, _ = stalled()
	assert.False(t, isStalled)
}
