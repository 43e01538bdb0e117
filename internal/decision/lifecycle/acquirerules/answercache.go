package acquirerules

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/renewals"
)

// ReusableFor returns how long the gateway may call a claim's sandbox without asking again, in whole seconds. The report of those calls must
// arrive before the claim is idle, and before the grace of a release ends. It may cancel the release of the session's other claims too, so the
// shorter of the two graces counts. A call after endAt must ask again, because the pod is stopping by then.
func ReusableFor(claim *v1alpha1.SandboxClaim, runtime *omniav1alpha1.AgentRuntime, now time.Time) time.Duration {
	status := &claim.Status
	if status.Phase != v1alpha1.PhaseBound || status.ReleaseAt != nil || status.Stop != nil || status.Suspension != nil ||
		status.LastDisruption.Unreported() {
		return 0
	}
	reusable := min(renewals.MaxReuse, runtime.IdleTimeout()/4, runtime.ReleaseGrace()/2, runtime.MountReleaseGrace()/2)
	if status.EndAt != nil {
		reusable = min(reusable, max(0, status.EndAt.Sub(now)))
	}
	return reusable.Truncate(time.Second)
}

// ReleaseAfterUse returns the releaseAt that a claim would have if a use at this time had been recorded at once; nil if it would have none.
func ReleaseAfterUse(claim *v1alpha1.SandboxClaim, runtime *omniav1alpha1.AgentRuntime, usedAt time.Time) *metav1.MicroTime {
	status, grace := &claim.Status, lifecycle.ReleaseGrace(claim, runtime)
	if status.ReleaseAt == nil {
		return nil
	}
	first := status.ReleaseAt.Add(-grace)
	last := first
	if status.ReleasedAt != nil { // an earlier version of the server does not record it
		last = status.ReleasedAt.Time
	}
	switch {
	case usedAt.After(last):
		return nil
	case usedAt.After(first): // the use cancelled the first release, so the last one began a new grace
		return &metav1.MicroTime{Time: last.Add(grace)}
	}
	return status.ReleaseAt
}
