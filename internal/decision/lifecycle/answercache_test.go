package lifecycle

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/renewals"
)

func TestReusableFor(t *testing.T) {
	usual, soonIdle := graces(10*time.Second, time.Minute), graces(time.Minute, time.Minute)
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
		"Bound":                         {bound(v1alpha1.PhaseBound), usual, 4 * time.Second},
		"Pending":                       {bound(v1alpha1.PhasePending), usual, 0},
		"released":                      {bound(v1alpha1.PhaseBound, releaseAt(time.Minute)), usual, 0},
		"the agent must be told":        {bound(v1alpha1.PhaseBound, disrupted(false)), usual, 0},
		"the agent has been told":       {bound(v1alpha1.PhaseBound, disrupted(true)), usual, 4 * time.Second},
		"a short grace":                 {bound(v1alpha1.PhaseBound), graces(5*time.Second, time.Minute), 2 * time.Second},
		"no time to cancel a release":   {bound(v1alpha1.PhaseBound), graces(time.Second, time.Minute), 0},
		"nor that of a claim beside it": {bound(v1alpha1.PhaseBound), graces(time.Minute, 0), 0},
		"a short idle timeout":          {bound(v1alpha1.PhaseBound), soonIdle, 2 * time.Second},
	} {
		assert.Equal(t, tt.want, ReusableFor(tt.claim, tt.runtime, now), name)
	}
	assert.Less(t, renewals.MaxReviewAge+renewals.MaxReuse, 10*time.Second, "a revoked right must end within ten seconds")
}

func TestReusableFor_NeverBeyondEndAt(t *testing.T) {
	for left, want := range map[time.Duration]time.Duration{
		time.Minute: 4 * time.Second, 2900 * time.Millisecond: 2 * time.Second, time.Millisecond: 0, -time.Minute: 0,
	} {
		claim := bound(v1alpha1.PhaseBound)
		claim.Status.EndAt = &metav1.Time{Time: now.Add(left)}
		assert.Equal(t, want, ReusableFor(claim, graces(time.Minute, time.Minute), now), "%s left", left)
	}
}

func TestReleaseAfterUse(t *testing.T) {
	const grace = time.Minute
	released := func(first time.Duration, last *metav1.MicroTime) *v1alpha1.SandboxClaim {
		claim := bound(v1alpha1.PhaseBound, releaseAt(first+grace))
		claim.Status.ReleasedAt = last
		return claim
	}
	for name, tt := range map[string]struct {
		claim *v1alpha1.SandboxClaim
		want  *metav1.MicroTime
	}{
		"not released":                      {bound(v1alpha1.PhaseBound), nil},
		"released before the use":           {released(-time.Millisecond, at(-time.Millisecond)), nil},
		"released after it":                 {released(time.Millisecond, at(time.Millisecond)), at(grace + time.Millisecond)},
		"released before and after it":      {released(-time.Second, at(time.Second)), at(grace + time.Second)},
		"released twice after it":           {released(time.Second, at(2*time.Second)), at(grace + time.Second)},
		"by an earlier version, before":     {released(-time.Second, nil), nil},
		"by an earlier version, afterwards": {released(time.Second, nil), at(grace + time.Second)},
	} {
		assert.Equal(t, tt.want, ReleaseAfterUse(tt.claim, graces(grace, time.Hour), at(0).Time), name)
	}
}
