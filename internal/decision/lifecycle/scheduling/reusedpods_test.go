package scheduling

import (
	"cmp"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/internal/fixture"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/reuse"
)

// freedAgo makes a Sandbox one without a pool, whose first claim has ended and which is being cleaned.
func freedAgo(d time.Duration) change {
	return func(s *v1alpha1.Sandbox) {
		age(time.Hour)(s)
		s.Spec.PoolName = ""
		s.Spec.Class.Reuse = true
		s.Spec.Reuses = 1
		s.Status.Use = &v1alpha1.SandboxUse{}
		lifecycle.BeginCleaning(s, fixture.Now.Add(-d))
	}
}

func withReuse(maxConcurrent int32, s *v1alpha1.Sandbox, claims ...*v1alpha1.SandboxClaim) Capacity {
	return Capacity{
		Runtime: ceilings(maxConcurrent, 9), Claims: claims, Sandboxes: []*v1alpha1.Sandbox{s}, Now: fixture.Now,
		Classes: Classes{{}: {Reuse: true}},
	}
}

func TestReusedSandbox_Lingers_UnlessAPoolWantsIt(t *testing.T) {
	decided := withReuse(9, free("used", freedAgo(time.Second))).Decide()
	assert.Empty(t, decided.Delete)
	assert.Equal(t, reuse.Linger-time.Second, decided.Recheck)

	p := withReuse(9, free("used", freedAgo(reuse.Linger)))
	assert.Equal(t, p.Sandboxes, p.Decide().Delete)
	for replicas, want := range []string{"+0 -[used] PoolFull", "+0 -[] Filling"} {
		p.Pools = []Pool{poolOf(int32(replicas))}
		p.Pools[0].Class = &v1alpha1.SandboxClassSpec{Reuse: true}
		assert.Equal(t, want, planned(p.Decide().Pools[0]))
		assert.Empty(t, p.Decide().Delete)
	}
}

func TestReusedSandbox_GoesToTheFirstInTheQueue_OrGivesWayToIt(t *testing.T) {
	s := free("used", freedAgo(0))
	decided := withReuse(1, s, fixture.Waiter("a", 0), fixture.Waiter("b", 1)).Decide()
	assert.Equal(t, s, decided.Placements[0].Sandbox)
	assert.Equal(t, lifecycle.Pending(v1alpha1.ReasonCleaning, lifecycle.CleaningMessage), decided.Placements[0].Verdict)
	assert.Equal(t, v1alpha1.PhaseQueued, decided.Placements[1].Verdict.Phase)

	decided = withReuse(1, s, fixture.Waiter("a", 0, instances("other/default", 0)), fixture.Waiter("b", 1)).Decide()
	assert.Equal(t, []*v1alpha1.Sandbox{s}, decided.Delete)
	assert.Nil(t, decided.Placements[1].Sandbox, "a later claim does not overtake")
}

func TestReusedSandbox_OnAFullNode_ServesTheUnschedulableClaimFirst(t *testing.T) {
	s := free("used", freedAgo(0))
	own := free("sandbox-of-a", isNow(v1alpha1.SandboxPending, v1alpha1.ReasonUnschedulable))
	own.Status.Conditions[0].Message = lifecycle.ExplainUnschedulable("0/1 nodes are available: 1 Insufficient memory.")
	own.Spec.Class.Reuse = true
	own.Spec.ClaimRef = &v1alpha1.ClaimReference{UID: "a"}
	p := withReuse(9, s, fixture.Waiter("a", 0, fixture.Admitted, fixture.In(v1alpha1.PhasePending)), fixture.Waiter("b", 1))
	p.Sandboxes = append(p.Sandboxes, own)
	decided := p.Decide()
	assert.Equal(t, Placement{Claim: p.Claims[0], Verdict: lifecycle.Follow(s), Sandbox: s, Leaves: own}, decided.Placements[0])
	assert.NotNil(t, decided.Placements[1].Create)

	outdated(own)
	assert.Equal(t, []*v1alpha1.Sandbox{s}, p.Decide().Delete)

	own.Status.Restarts = new(int32)
	assert.False(t, lifecycle.LacksCapacity(own), "a pod that has run has files to lose")
	own.Status.Restarts = nil
	own.Status.Conditions[0].Message = "0/1 nodes are available: 1 node(s) had untolerated taint."
	assert.Empty(t, p.Decide().Delete)
}

func TestReusedSandbox_IsKeptForAResume_UntilItIsClean(t *testing.T) {
	s, own := free("used", freedAgo(0)), free("sandbox-of-a", isNow(v1alpha1.SandboxSuspended, v1alpha1.ReasonSuspended))
	own.Spec.Class.Reuse = true
	own.Spec.ClaimRef = &v1alpha1.ClaimReference{UID: "a"}
	own.Spec.OperatingMode = v1alpha1.OperatingSuspended
	claim := fixture.Holder("a")
	claim.Status.BoundAt, claim.Status.WokenAt = fixture.At(0), fixture.At(0)
	lifecycle.SetStatus(claim, lifecycle.Queued(v1alpha1.ReasonCeilingReached, "full"), *fixture.At(0))
	p := withReuse(1, s, claim, fixture.Waiter("b", 1))
	p.Sandboxes = append(p.Sandboxes, own)
	decided := p.Decide()
	assert.Empty(t, decided.Delete)
	assert.Nil(t, cmp.Or(decided.Placements[0].Sandbox, decided.Placements[1].Sandbox))

	s.Status.Use.Number++
	s.Status.Phase = v1alpha1.SandboxReady
	assert.Equal(t, s, p.Decide().Placements[0].Sandbox)
}

func boundToA(s *v1alpha1.Sandbox) {
	s.Spec.Class.Reuse = true
	s.Spec.ClaimRef = &v1alpha1.ClaimReference{UID: "a"}
}

func TestReusedSandbox_AboveALoweredLimit_IsNotPassedOn(t *testing.T) {
	s := free("used", freedAgo(0))
	p := withReuse(1, free("sandbox-of-a", boundToA), fixture.Holder("a"), fixture.Waiter("b", 0))
	p.Sandboxes = append(p.Sandboxes, s)
	decided := p.Decide()
	assert.Equal(t, []*v1alpha1.Sandbox{s}, decided.Delete)
	assert.Equal(t, v1alpha1.PhaseQueued, decided.Placements[0].Verdict.Phase)
}

func TestNewClaim_WaitsBriefly_ForThePodOfAClaimThatHasJustEnded(t *testing.T) {
	ended := fixture.Holder("a", func(c *v1alpha1.SandboxClaim) { c.Status.Stop = lifecycle.StopAt(fixture.Now, false) })
	p := withReuse(9, free("sandbox-of-a", boundToA), ended, fixture.Waiter("b", 0), fixture.Waiter("c", 0))
	p.SetAsideSettled()
	decided := p.Decide()
	require.Len(t, decided.Placements, 1)
	assert.Equal(t, "c", decided.Placements[0].Claim.Name)
	assert.Positive(t, decided.Recheck)
	p.Now = fixture.Now.Add(handoverWait)
	assert.Len(t, p.Decide().Placements, 2)
}

func TestPool_ReplacesAReusableSandbox_OnlyIfItsClaimLasts(t *testing.T) {
	p := withReuse(9, free("sandbox-of-a", boundToA), fixture.Holder("a"))
	p.Claims[0].Status.BoundAt = fixture.At(0)
	p.SetAsideSettled()
	p.Pools = []Pool{poolOf(3)}
	p.Pools[0].Class = &v1alpha1.SandboxClassSpec{Reuse: true}
	plan := p.Decide().Pools[0]
	assert.Equal(t, 2, plan.Create)
	p.Now = fixture.Now.Add(plan.Recheck)
	assert.Equal(t, 3, p.Decide().Pools[0].Create)
}

func TestClaim_WhoseReusedPodIsDiscarded_CountsNoReuse(t *testing.T) {
	s := free("used", freedAgo(0))
	claim := fixture.Holder("a")
	lifecycle.NameSandbox(claim, s)
	assert.EqualValues(t, 1, claim.Status.Reuses)
	s.Status.Use = &v1alpha1.SandboxUse{Number: 1, FirstNumber: 1}
	lifecycle.NoteAllocation(claim, s)
	assert.Zero(t, claim.Status.Reuses)
}

func TestBeginCleaning_KeepsNothingOfTheClaim(t *testing.T) {
	s := free("used", func(s *v1alpha1.Sandbox) {
		s.Annotations = map[string]string{v1alpha1.AnnotationTraceparent: "earlier"}
		s.Status.LastDisruption = &v1alpha1.Disruption{}
		s.Status.Restored = &v1alpha1.RestoredContainer{}
		s.Status.Restarts = new(int32(1))
	}, freedAgo(0))
	assert.Empty(t, s.Annotations)
	assert.Equal(t, v1alpha1.SandboxStatus{
		Phase: v1alpha1.SandboxPending, FreedAt: fixture.At(0), Use: &v1alpha1.SandboxUse{}, Conditions: s.Status.Conditions,
	}, s.Status)
	earlier := corev1.Event{EventTime: *fixture.At(-time.Minute)}
	own := corev1.Event{EventTime: *fixture.At(time.Minute)}
	assert.Equal(t, []corev1.Event{own}, lifecycle.EventsOfUse(s, []corev1.Event{earlier, own}))
}
