package acquirerules

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/internal/fixture"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/renewals"
)

func TestReusableFor(t *testing.T) {
	usual, soonIdle := fixture.Graces(10*time.Second, time.Minute), fixture.Graces(time.Minute, time.Minute)
	soonIdle.Spec.Sandbox.IdleTimeout = &metav1.Duration{Duration: 8 * time.Second}
	disrupted := func(reported bool) func(*v1alpha1.SandboxClaim) {
		return func(claim *v1alpha1.SandboxClaim) {
			claim.Status.LastDisruption = &v1alpha1.Disruption{Reported: reported}
		}
	}
	for name, tt := range map[string]struct {
		claim   *v1alpha1.SandboxClaim
		runtime *omniav1alpha1.AgentRuntime
		want    time.Duration
	}{
		"Bound":                         {fixture.Bound(v1alpha1.PhaseBound), usual, 4 * time.Second},
		"Pending":                       {fixture.Bound(v1alpha1.PhasePending), usual, 0},
		"released":                      {fixture.Bound(v1alpha1.PhaseBound, fixture.ReleaseAt(time.Minute)), usual, 0},
		"the agent must be told":        {fixture.Bound(v1alpha1.PhaseBound, disrupted(false)), usual, 0},
		"the agent has been told":       {fixture.Bound(v1alpha1.PhaseBound, disrupted(true)), usual, 4 * time.Second},
		"a short grace":                 {fixture.Bound(v1alpha1.PhaseBound), fixture.Graces(5*time.Second, time.Minute), 2 * time.Second},
		"no time to cancel a release":   {fixture.Bound(v1alpha1.PhaseBound), fixture.Graces(time.Second, time.Minute), 0},
		"nor that of a claim beside it": {fixture.Bound(v1alpha1.PhaseBound), fixture.Graces(time.Minute, 0), 0},
		"a short idle timeout":          {fixture.Bound(v1alpha1.PhaseBound), soonIdle, 2 * time.Second},
	} {
		assert.Equal(t, tt.want, ReusableFor(tt.claim, tt.runtime, fixture.Now), name)
	}
	assert.Less(t, renewals.MaxReviewAge+renewals.MaxReuse, 10*time.Second, "a revoked right must end within ten seconds")
}

func TestReusableFor_NeverBeyondEndAt(t *testing.T) {
	for left, want := range map[time.Duration]time.Duration{
		time.Minute: 4 * time.Second, 2900 * time.Millisecond: 2 * time.Second, time.Millisecond: 0, -time.Minute: 0,
	} {
		claim := fixture.Bound(v1alpha1.PhaseBound)
		claim.Status.EndAt = &metav1.Time{Time: fixture.Now.Add(left)}
		assert.Equal(t, want, ReusableFor(claim, fixture.Graces(time.Minute, time.Minute), fixture.Now), "%s left", left)
	}
}

func TestReleaseAfterUse(t *testing.T) {
	const grace = time.Minute
	released := func(first time.Duration, last *metav1.MicroTime) *v1alpha1.SandboxClaim {
		claim := fixture.Bound(v1alpha1.PhaseBound, fixture.ReleaseAt(first+grace))
		claim.Status.ReleasedAt = last
		return claim
	}
	for name, tt := range map[string]struct {
		claim *v1alpha1.SandboxClaim
		want  *metav1.MicroTime
	}{
		"not released":                      {fixture.Bound(v1alpha1.PhaseBound), nil},
		"released before the use":           {released(-time.Millisecond, fixture.At(-time.Millisecond)), nil},
		"released after it":                 {released(time.Millisecond, fixture.At(time.Millisecond)), fixture.At(grace + time.Millisecond)},
		"released before and after it":      {released(-time.Second, fixture.At(time.Second)), fixture.At(grace + time.Second)},
		"released twice after it":           {released(time.Second, fixture.At(2*time.Second)), fixture.At(grace + time.Second)},
		"by an earlier version, before":     {released(-time.Second, nil), nil},
		"by an earlier version, afterwards": {released(time.Second, nil), fixture.At(grace + time.Second)},
	} {
		assert.Equal(t, tt.want, ReleaseAfterUse(tt.claim, fixture.Graces(grace, time.Hour), fixture.At(0).Time), name)
	}
}
