package claim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

func TestClaim_FollowsItsSandbox(t *testing.T) {
	w := newWorld(t)
	weakened := metav1.Condition{Type: v1alpha1.ConditionIsolationWeakened, Status: metav1.ConditionTrue, Reason: v1alpha1.ReasonPolicyAllowsMore, Message: "open"}
	var first *metav1.MicroTime
	for i, step := range []struct {
		phase  v1alpha1.SandboxPhase
		reason string
		more   []metav1.Condition
		want   v1alpha1.Phase
		told   []string
	}{
		{v1alpha1.SandboxPending, v1alpha1.ReasonImagePullBackOff, nil, v1alpha1.PhasePending, []string{"Warning ImagePullBackOff as the Sandbox says"}},
		{v1alpha1.SandboxReady, v1alpha1.ReasonSandboxReady, nil, v1alpha1.PhaseBound, nil},
		{v1alpha1.SandboxPending, v1alpha1.ReasonPodNotReady, []metav1.Condition{weakened}, v1alpha1.PhasePending,
			[]string{"Warning PodNotReady as the Sandbox says", "Warning PolicyAllowsMore open"}},
		{v1alpha1.SandboxReady, v1alpha1.ReasonSandboxReady, nil, v1alpha1.PhaseBound,
			[]string{"Normal SandboxReady as the Sandbox says", "Normal IsolationRestored no longer: open"}},
		{v1alpha1.SandboxFailed, v1alpha1.ReasonInvalidImageName, nil, v1alpha1.PhaseFailed,
			[]string{"Warning InvalidImageName claim a failed: as the Sandbox says", "Warning InvalidImageName as the Sandbox says"}},
	} {
		w.Now.Step(time.Second)
		w.reports(step.phase, step.reason, step.more...)
		did, _, err := w.look()
		require.NoError(t, err)
		if i == 1 { // the Sandbox's write might have made it Bound
			assert.Equal(t, []string{"read SandboxClaim", writeStatus}, did)
		} else {
			assert.Equal(t, []string{writeStatus}, did)
		}
		status := w.status()
		assert.Equal(t, step.want, status.Phase)
		assert.Equal(t, step.reason, w.ready().Reason)
		assert.Equal(t, step.want == v1alpha1.PhaseBound, len(status.Addresses) > 0, "an address is published only while the sandbox is ready")
		assert.Equal(t, len(step.more) > 0, apimeta.FindStatusCondition(status.Conditions, v1alpha1.ConditionIsolationWeakened) != nil)
		assert.Equal(t, step.told, w.Recorded())
		if i == 1 {
			first = status.BoundAt
			assert.True(t, first.Time.Equal(w.Now.Now()))
		}
		if i > 0 {
			assert.Equal(t, first, status.BoundAt, "boundAt is the first time")
			assert.True(t, status.LastUsedAt.Time.Equal(w.Now.Now()), "each change of phase is a use")
		}
		did, _, err = w.look()
		require.NoError(t, err)
		assert.Empty(t, did)
	}
}

func TestClaim_WithoutItsSandbox_IsNotChanged(t *testing.T) {
	for name, lose := range map[string]func(*world){
		"it has gone": func(w *world) { w.Lags["Sandbox "+w.sandbox] = nil },
		"it is another claim's": func(w *world) {
			setuptest.Update(w.World, w.sandbox, &v1alpha1.Sandbox{}, func(s *v1alpha1.Sandbox) { s.Spec.ClaimRef.UID = "other"; s.Status.Phase = v1alpha1.SandboxFailed })
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := boundWorld(t)
			lose(w)
			did, _, err := w.look()
			require.NoError(t, err)
			assert.Empty(t, did, "controller/places writes its status")
		})
	}
}

func TestClaim_BoundWithItsSandbox_OneCacheLags_NothingIsWritten(t *testing.T) {
	for _, kind := range []string{"SandboxClaim", "Sandbox"} {
		t.Run(kind, func(t *testing.T) {
			w, before := boundWorld(t), newWorld(t)
			name, lagging := "a", client.Object(&v1alpha1.SandboxClaim{})
			if kind == "Sandbox" {
				name, lagging = w.sandbox, &v1alpha1.Sandbox{}
			}
			require.True(t, before.Read(name, lagging))
			w.Lags[kind+" "+name] = lagging
			did, _, err := w.look()
			require.NoError(t, err)
			assert.NotContains(t, did, writeStatus)
		})
	}
}

func TestClaim_ChangedDuringItsReconcile_IsRequeued(t *testing.T) {
	w := newWorld(t)
	w.reports(v1alpha1.SandboxReady, v1alpha1.ReasonSandboxReady)
	w.Before[writeStatus] = func(client.Object) {
		clear(w.Before)
		w.change(func(c *v1alpha1.SandboxClaim) {
			c.Status.ReleaseAt = &metav1.MicroTime{Time: setuptest.Began.Add(time.Hour)}
		})
	}
	_, after, err := w.look()
	require.NoError(t, err)
	assert.Equal(t, setup.Soon, after)
	assert.Empty(t, w.Recorded())
	w.Settle(w.r, "a")
	assert.Equal(t, v1alpha1.PhaseBound, w.status().Phase)
	assert.NotNil(t, w.status().ReleaseAt)
}

func TestDeletedClaim_Foreground_IsRemovedAfterItsSandbox(t *testing.T) {
	w := boundWorld(t)
	w.change(func(c *v1alpha1.SandboxClaim) {
		c.Finalizers = []string{v1alpha1.FinalizerForeground, "example.test/theirs"}
	})
	w.Delete("a", &v1alpha1.SandboxClaim{})
	did, _, err := w.look()
	require.NoError(t, err)
	assert.Empty(t, did)
	w.Lags["Sandbox "+w.sandbox] = nil
	_, _, err = w.look()
	require.NoError(t, err)
	assert.Equal(t, []string{"example.test/theirs"}, w.change(func(*v1alpha1.SandboxClaim) {}).Finalizers)
}

func TestDeletedClaim_Orphan_IsRemovedOnceItsSandboxIsMarkedToStay(t *testing.T) {
	w := boundWorld(t)
	w.change(func(c *v1alpha1.SandboxClaim) { c.Finalizers = []string{v1alpha1.FinalizerOrphan} })
	w.Delete("a", &v1alpha1.SandboxClaim{})
	w.Fails["patch Sandbox"] = assert.AnError
	_, _, err := w.look()
	require.ErrorIs(t, err, assert.AnError)
	require.True(t, w.Read("a", &v1alpha1.SandboxClaim{}))
	clear(w.Fails)
	did, _, err := w.look()
	require.NoError(t, err)
	assert.Equal(t, []string{"patch Sandbox", "patch SandboxClaim"}, did)
	assert.False(t, w.Read("a", &v1alpha1.SandboxClaim{}))
	s := &v1alpha1.Sandbox{}
	require.True(t, w.Read(w.sandbox, s))
	assert.Equal(t, "a", s.Annotations[v1alpha1.AnnotationKeep])
}

func TestAffectsClaim(t *testing.T) {
	w := newWorld(t)
	s := &v1alpha1.Sandbox{}
	require.True(t, w.Read(w.sandbox, s))
	created := func() bool { return affectsClaim().Create(event.TypedCreateEvent[*v1alpha1.Sandbox]{Object: s}) }
	assert.False(t, created(), "a new Sandbox changes nothing for its claim")
	w.reports(v1alpha1.SandboxReady, v1alpha1.ReasonSandboxReady)
	before := s.DeepCopy()
	require.True(t, w.Read(w.sandbox, s))
	assert.True(t, created(), "the watch was interrupted while it started")
	updated := func(before, after *v1alpha1.Sandbox) bool {
		return affectsClaim().Update(event.TypedUpdateEvent[*v1alpha1.Sandbox]{ObjectOld: before, ObjectNew: after})
	}
	assert.True(t, updated(before, s))
	ending := s.DeepCopy()
	ending.DeletionTimestamp = &metav1.Time{Time: setuptest.Began}
	assert.True(t, updated(s, ending))
	ending.Finalizers = nil
	assert.False(t, updated(s, s.DeepCopy()))
	assert.True(t, affectsClaim().Delete(event.TypedDeleteEvent[*v1alpha1.Sandbox]{Object: s}))
	assert.Equal(t, setup.Named(setuptest.Namespace, "a"), boundClaim(t.Context(), s))
}

func TestPriorities(t *testing.T) {
	for phase, want := range map[v1alpha1.Phase]int{
		"": setup.NormalPriority, v1alpha1.PhaseQueued: setup.NormalPriority, v1alpha1.PhasePending: setup.NormalPriority,
		v1alpha1.PhaseBound: setup.LowPriority, v1alpha1.PhaseFailed: setup.LowPriority,
	} {
		claim := setuptest.Claim("a")
		claim.Status.Phase = phase
		assert.Equal(t, want, waitedForFirst(claim, true), "a new leader: %q", phase)
		assert.Equal(t, setup.NormalPriority, waitedForFirst(claim, false))
	}
	s := setuptest.Sandbox(setuptest.Claim("a"))
	s.Status.Phase = v1alpha1.SandboxReady
	assert.Equal(t, setup.HighPriority, readyFirst(s, false), "somebody waits for it")
}

func TestChangedRuntime_AllItsClaimsAreReconciled(t *testing.T) {
	w := newWorld(t)
	theirs := setuptest.Claim("b")
	theirs.Spec.AgentRuntimeRef = &v1alpha1.AgentRuntimeReference{Name: "other"}
	w.Create(theirs)
	assert.Equal(t, []reconcile.Request{setup.Named(setuptest.Namespace, "a")[0]}, w.r.claimsOf(t.Context(), &omniav1alpha1.AgentRuntime{ObjectMeta: setuptest.Runtime().ObjectMeta}))
}
