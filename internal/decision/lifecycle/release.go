package lifecycle

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// Released is what happens to a claim when its conversation ends. The zero value means that nothing does.
type Released struct {
	Delete bool              // at once: the claim never had a sandbox, and would be admitted next for a conversation that has ended
	At     *metav1.MicroTime // when the claim will be deleted: its new status.releaseAt
	Now    bool              // there is no grace, so At goes into status.stop instead
}

// Release says what happens to a claim when its conversation ends. A Failed claim stays until it expires, and a claim
// that has a releaseAt keeps it.
func Release(claim *v1alpha1.SandboxClaim, runtime *omniav1alpha1.AgentRuntime, now time.Time) Released {
	switch {
	case !Live(claim.Status.Phase, claim.DeletionTimestamp != nil):
		return Released{}
	case claim.Status.BoundAt == nil && claim.Status.Phase != v1alpha1.PhaseBound:
		return Released{Delete: true}
	case Ends(claim):
		return Released{At: &claim.Status.Stop.At, Now: true}
	case claim.Status.ReleaseAt != nil:
		return Released{At: claim.Status.ReleaseAt}
	}
	return Released{At: &metav1.MicroTime{Time: now.Add(ReleaseGrace(claim, runtime)).Truncate(time.Microsecond)}} // as precise as it is stored
}

// WithoutGrace turns a scheduled release into one that is due now, and cannot be cancelled.
func (r Released) WithoutGrace(now time.Time) Released {
	if r.At == nil || r.Now {
		return r
	}
	return Released{At: &StopAt(now, false).At, Now: true}
}

func ReleaseGrace(claim *v1alpha1.SandboxClaim, runtime *omniav1alpha1.AgentRuntime) time.Duration {
	if MountsAnything(&claim.Spec) {
		return runtime.MountReleaseGrace()
	}
	return runtime.ReleaseGrace()
}

// UseIsWritten reports whether a use of a sandbox must be recorded: at most once per half idle timeout, but always if it
// cancels a scheduled release.
func UseIsWritten(lastUsedAt, releaseAt *metav1.MicroTime, idleTimeout time.Duration, now time.Time) bool {
	return releaseAt != nil || lastUsedAt == nil || !now.Before(lastUsedAt.Add(idleTimeout/2))
}
