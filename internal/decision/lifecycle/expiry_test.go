package lifecycle

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/internal/fixture"
)

// idle is a runtime with this idleTimeout.
func idle(timeout time.Duration) *omniav1alpha1.AgentRuntime {
	return &omniav1alpha1.AgentRuntime{Spec: omniav1alpha1.AgentRuntimeSpec{Sandbox: &omniav1alpha1.AgentRuntimeSandbox{
		Enabled: true, IdleTimeout: &metav1.Duration{Duration: timeout},
	}}}
}

// used is a claim in this phase, last used this long ago.
func used(phase v1alpha1.Phase, ago time.Duration, change ...func(*v1alpha1.SandboxClaim)) *v1alpha1.SandboxClaim {
	last := func(claim *v1alpha1.SandboxClaim) { claim.Status.LastUsedAt = fixture.At(-ago) }
	return fixture.Waiter("a", 0, append([]func(*v1alpha1.SandboxClaim){fixture.In(phase), last}, change...)...)
}

func enrolling(claim *v1alpha1.SandboxClaim) {
	claim.Spec.Enrolment = &v1alpha1.Enrolment{Connection: "c"}
}

// expiryCase is a claim, and what Expire says of it.
type expiryCase struct {
	claim   *v1alpha1.SandboxClaim
	runtime *omniav1alpha1.AgentRuntime
	cause   ExpiryCause
	failed  string // the reason; empty: it is deleted
	after   time.Duration
}

func (c expiryCase) check(t *testing.T) {
	expiry, after := Expire(c.claim, c.runtime, fixture.Now)
	assert.Equal(t, c.after, after, "when to ask again")
	assert.Equal(t, c.cause, expiry.Cause)
	assert.Equal(t, c.cause != "" && c.failed == "", expiry.Delete, "deleted")
	if c.failed == "" {
		assert.Nil(t, expiry.Failed)
		return
	}
	require.NotNil(t, expiry.Failed)
	assert.Equal(t, v1alpha1.PhaseFailed, expiry.Failed.Phase)
	assert.Equal(t, c.failed, expiry.Failed.Reason)
}

func TestExpire_Stale(t *testing.T) {
	const (
		pending, queued, bound, failed = v1alpha1.PhasePending, v1alpha1.PhaseQueued, v1alpha1.PhaseBound, v1alpha1.PhaseFailed
		never, waited                  = v1alpha1.ReasonSandboxNeverReady, v1alpha1.ReasonQueueWaitExceeded
		hour, tick                     = time.Hour, time.Microsecond
	)
	tests := map[string]expiryCase{
		"Bound, idleTimeout ago: deleted":                                   {claim: used(bound, hour), runtime: idle(hour), cause: ExpiredIdle},
		"Bound, a microsecond before: kept":                                 {claim: used(bound, hour-tick), runtime: idle(hour), after: tick},
		"Bound, a short idleTimeout: no floor":                              {claim: used(bound, time.Minute), runtime: idle(time.Minute), cause: ExpiredIdle},
		"Pending, idleTimeout ago: SandboxNeverReady":                       {claim: used(pending, hour), runtime: idle(hour), cause: ExpiredPending, failed: never},
		"Pending, a microsecond before: kept":                               {claim: used(pending, hour-tick), runtime: idle(hour), after: tick},
		"Pending, a short idleTimeout, 10 minutes: SandboxNeverReady":       {claim: used(pending, 10*time.Minute), runtime: idle(time.Minute), cause: ExpiredPending, failed: never},
		"Pending, a short idleTimeout, not yet 10 minutes: kept":            {claim: used(pending, 10*time.Minute-tick), runtime: idle(time.Minute), after: tick},
		"Queued, idleTimeout ago: QueueWaitExceeded":                        {claim: used(queued, hour), runtime: idle(hour), cause: ExpiredQueued, failed: waited},
		"Queued, a microsecond before: kept":                                {claim: used(queued, hour-tick), runtime: idle(hour), after: tick},
		"Queued, a short idleTimeout, 10 minutes: QueueWaitExceeded":        {claim: used(queued, 10*time.Minute), runtime: idle(time.Minute), cause: ExpiredQueued, failed: waited},
		"Queued, a short idleTimeout, not yet 10 minutes: kept":             {claim: used(queued, 10*time.Minute-tick), runtime: idle(time.Minute), after: tick},
		"Failed, idleTimeout ago: deleted":                                  {claim: used(failed, hour), runtime: idle(hour), cause: ExpiredFailed},
		"Failed, a microsecond before: kept":                                {claim: used(failed, hour-tick), runtime: idle(hour), after: tick},
		"Failed, a short idleTimeout, 10 minutes: deleted":                  {claim: used(failed, 10*time.Minute), runtime: idle(time.Minute), cause: ExpiredFailed},
		"Failed, a short idleTimeout, not yet 10 minutes: kept":             {claim: used(failed, 10*time.Minute-tick), runtime: idle(time.Minute), after: tick},
		"long past: due all the same":                                       {claim: used(bound, 100*hour), runtime: idle(hour), cause: ExpiredIdle},
		"used in the future, by another clock: kept":                        {claim: used(bound, -time.Minute), runtime: idle(hour), after: hour + time.Minute},
		"Bound, never used: not measured, never reaped":                     {claim: used(bound, 0, fixture.NeverUsed), runtime: idle(hour)},
		"no phase: not judged":                                              {claim: used("", 100*hour), runtime: idle(hour)},
		"Completed: not judged by idleness":                                 {claim: used(v1alpha1.PhaseCompleted, 100*hour), runtime: idle(hour)},
		"an enrolment: no idle reaping":                                     {claim: used(bound, 100*hour, enrolling), runtime: idle(hour)},
		"terminating: nothing more is due":                                  {claim: used(bound, 100*hour, fixture.Terminating), runtime: idle(hour)},
		"idleTimeout unset: 30 minutes":                                     {claim: used(bound, 30*time.Minute), runtime: &omniav1alpha1.AgentRuntime{}, cause: ExpiredIdle},
		"idleTimeout unset, a microsecond before: kept":                     {claim: used(bound, 30*time.Minute-tick), runtime: &omniav1alpha1.AgentRuntime{}, after: tick},
		"the runtime is gone: 30 minutes":                                   {claim: used(bound, 30*time.Minute), cause: ExpiredIdle},
		"the runtime is gone, a microsecond before: kept":                   {claim: used(bound, 30*time.Minute-tick), after: tick},
		"an idleTimeout of zero: counts as unset, not as always idle":       {claim: used(bound, time.Minute), runtime: idle(0), after: 29 * time.Minute},
		"a negative idleTimeout: counts as unset, not as always idle":       {claim: used(bound, time.Minute), runtime: idle(-hour), after: 29 * time.Minute},
		"Pending, the default idleTimeout is above the floor: 30 minutes":   {claim: used(pending, 10*time.Minute), after: 20 * time.Minute},
		"Bound once and Pending again: SandboxNeverReady, like every other": {claim: used(pending, hour, fixture.WasBound), runtime: idle(hour), cause: ExpiredPending, failed: never},
	}
	for name, tt := range tests {
		t.Run(name, tt.check)
	}
}

func TestExpire_Released(t *testing.T) {
	const (
		pending, queued, bound, failed = v1alpha1.PhasePending, v1alpha1.PhaseQueued, v1alpha1.PhaseBound, v1alpha1.PhaseFailed
		hour, tick                     = time.Hour, time.Microsecond
	)
	tests := map[string]expiryCase{
		"releaseAt is now: deleted":                              {claim: used(bound, 0, fixture.ReleaseAt(0)), cause: ExpiredRelease},
		"a microsecond before releaseAt: kept":                   {claim: used(bound, 0, fixture.ReleaseAt(tick)), after: tick},
		"releaseAt is past: deleted":                             {claim: used(bound, 0, fixture.ReleaseAt(-hour)), cause: ExpiredRelease},
		"dropped back to Pending: deleted like a Bound one":      {claim: used(pending, 0, fixture.WasBound, fixture.ReleaseAt(0)), cause: ExpiredRelease},
		"Queued, which should not be marked: deleted":            {claim: used(queued, 0, fixture.ReleaseAt(0)), cause: ExpiredRelease},
		"Failed since: left to the reaper":                       {claim: used(failed, 0, fixture.ReleaseAt(-hour)), after: 30 * time.Minute},
		"Failed since, and stale: reaped, not released":          {claim: used(failed, hour, fixture.ReleaseAt(-hour)), cause: ExpiredFailed},
		"never used: released all the same":                      {claim: used(bound, 0, fixture.ReleaseAt(0), fixture.NeverUsed), cause: ExpiredRelease},
		"never used, a microsecond before: kept":                 {claim: used(bound, 0, fixture.ReleaseAt(tick), fixture.NeverUsed), after: tick},
		"release before it is stale: asked again at the release": {claim: used(bound, 0, fixture.ReleaseAt(time.Minute)), after: time.Minute},
		"stale before the release: asked again when it is stale": {claim: used(bound, 29*time.Minute, fixture.ReleaseAt(5*time.Minute)), after: time.Minute},
		"within its grace, and idle for too long: still reaped":  {claim: used(bound, hour, fixture.ReleaseAt(time.Minute)), cause: ExpiredIdle},
		"released and idle at once: the release is told":         {claim: used(bound, hour, fixture.ReleaseAt(0)), cause: ExpiredRelease},
		"terminating: nothing more is due":                       {claim: used(bound, 0, fixture.ReleaseAt(-hour), fixture.Terminating)},
		"an enrolment: no release":                               {claim: used(bound, 0, fixture.ReleaseAt(-hour), enrolling)},
	}
	for name, tt := range tests {
		t.Run(name, tt.check)
	}
}

// says gives the claim's Ready condition a reason and a message.
func says(reason, message string) func(*v1alpha1.SandboxClaim) {
	return func(claim *v1alpha1.SandboxClaim) {
		claim.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionReady, Reason: reason, Message: message}}
	}
}

func TestExpire_FailedQuotesWhatItWaitedFor(t *testing.T) {
	tests := map[string]struct {
		claim *v1alpha1.SandboxClaim
		want  []string
	}{
		"Pending: how long, and the scheduler's own words": {
			used(v1alpha1.PhasePending, time.Hour, says(v1alpha1.ReasonUnschedulable, "0/3 nodes are available")), []string{"30m0s", "Unschedulable", "0/3 nodes are available"},
		},
		"Queued: how long, and the limit": {
			used(v1alpha1.PhaseQueued, time.Hour, says(v1alpha1.ReasonCeilingReached, "maxConcurrent of 2")), []string{"30m0s", "CeilingReached", "maxConcurrent of 2"},
		},
		"nothing was said: says so": {used(v1alpha1.PhasePending, time.Hour), []string{"last reported: nothing"}},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			expiry, _ := Expire(tt.claim, nil, fixture.Now)
			require.NotNil(t, expiry.Failed)
			for _, words := range tt.want {
				assert.Contains(t, expiry.Failed.Message, words)
			}
		})
	}
}

func TestExpiry_Instead(t *testing.T) {
	const pending, bound, failed = v1alpha1.PhasePending, v1alpha1.PhaseBound, v1alpha1.PhaseFailed
	never := Expiry{Failed: &Verdict{Phase: failed, Reason: v1alpha1.ReasonSandboxNeverReady}, Cause: ExpiredPending}
	tests := map[string]struct {
		expiry  Expiry
		verdict Verdict
		reason  string
	}{
		"no further than it was: it has expired":      {never, Verdict{Phase: pending, Reason: v1alpha1.ReasonUnschedulable}, v1alpha1.ReasonSandboxNeverReady},
		"ready at the last moment: it goes on":        {never, Verdict{Phase: bound, Reason: v1alpha1.ReasonSandboxReady}, v1alpha1.ReasonSandboxReady},
		"failed for a cause of its own: that is told": {never, Verdict{Phase: failed, Reason: v1alpha1.ReasonInvalidImageName}, v1alpha1.ReasonInvalidImageName},
		"it has not expired: as it is":                {Expiry{}, Verdict{Phase: pending, Reason: v1alpha1.ReasonUnschedulable}, v1alpha1.ReasonUnschedulable},
		"one that is deleted is not failed: as it is": {Expiry{Delete: true}, Verdict{Phase: pending, Reason: v1alpha1.ReasonCreating}, v1alpha1.ReasonCreating},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) { assert.Equal(t, tt.reason, tt.expiry.Instead(pending, tt.verdict).Reason) })
	}
}
