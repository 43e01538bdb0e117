package acquire

import (
	"context"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/endpoints/request"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/accounting"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/acquirerules"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/reuse"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/jsonlog"
	"github.com/altairalabs/omnia-sandboxes/internal/server/access"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/callers"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim/internal/claimmetrics"
)

// addPodTimeout is how long a slow host cluster may delay an answer.
const addPodTimeout = time.Second

// offerReuse tells the gateway how long it may reuse an answer. Nobody else may, because their reviews are remembered for longer.
func (a *acquisition) offerReuse(ctx context.Context, claim *sandbox.SandboxClaim, waited time.Duration,
	answer *sandbox.SandboxAcquireStatus) {
	if !access.IsByGateway(ctx) || a.req.dryRun {
		return
	}
	versioned := sandboxclaim.Versioned(claim)
	// Many requests with a sandbox's token carry no notice, so they cannot wait for one.
	if a.req.issueToken || access.CallerOf(ctx).Grant != nil {
		versioned.Status.LastDisruption = nil
	}
	reusable := acquirerules.ReusableFor(versioned, a.terms.owner, a.clock.Now())
	if reusable == 0 {
		return
	}
	// The gateway counts from when it sent the request, so a wait would use up the time.
	if waited >= time.Second && a.history.recorded == claim.UID && a.isStillAllowed(ctx) {
		reusable += waited
	}
	answer.ReusableForSeconds = int32(reusable / time.Second)
	answer.AnsweredAt = &metav1.MicroTime{Time: a.clock.Now()}
}

// isStillAllowed repeats the checks of the caller's credential and rights.
func (a *acquisition) isStillAllowed(ctx context.Context) bool {
	if a.currentUser == nil {
		return false
	}
	caller := a.currentUser(ctx)
	if caller == nil {
		return false
	}
	owner, err := a.callers.Authorize(request.WithUser(ctx, caller), a.req.namespace, a.req.key.runtime)
	return err == nil && callers.CheckEnabled(owner) == nil
}

// nameCaller tells the gateway whose request it has forwarded.
func nameCaller(ctx context.Context, answer *sandbox.SandboxAcquireStatus) {
	user, known := request.UserFrom(ctx)
	if !known || !access.IsByGateway(ctx) {
		return
	}
	answer.Caller = jsonlog.Clip(user.GetName(), accounting.MaxName)
	if key := access.CallerOf(ctx).Key; key != nil {
		answer.CallerKey = key.Name
	}
}

// addPod saves the gateway the touch that precedes its first connection to a pod. If the pod is not found in time, the
// gateway makes that touch after all, and learns why.
func (a *acquisition) addPod(ctx context.Context, claim *sandbox.SandboxClaim, answer *sandbox.SandboxAcquireStatus) {
	if isNew := a.history.recorded == claim.UID; !isNew || !access.IsByGateway(ctx) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, addPodTimeout)
	defer cancel()
	s, addresses, err := sandboxclaim.PodAddresses(ctx, a.pods, claim)
	if err != nil {
		return
	}
	answer.PodAddresses = addresses
	answer.UseID = reuse.ID(s.Status.Use, a.keys)
	if port, found := s.Spec.Class.ToolPort(); found {
		answer.ToolPort = port.Name
	}
}

// usedAfterRelease reports whether a release of the claim preceded the use that the call reports.
func (a *acquisition) usedAfterRelease(claim *sandbox.SandboxClaim) bool {
	return !a.releaseAfterUse(claim).Equal(claim.Status.ReleaseAt)
}

func (a *acquisition) releaseAfterUse(claim *sandbox.SandboxClaim) *metav1.MicroTime {
	return acquirerules.ReleaseAfterUse(sandboxclaim.Versioned(claim), a.terms.owner, a.req.usedAt.Time)
}

// renew records the use that the call reports. A release that was asked for after that use stays.
func (a *acquisition) renew(ctx context.Context, claim *sandbox.SandboxClaim) (*sandbox.SandboxClaim, error) {
	if !a.usedAfterRelease(claim) {
		return a.claims.Touch(ctx, claim, a.terms.owner.IdleTimeout(), true)
	}
	cancelled := false
	renewed, err := a.claims.UpdateStatus(ctx, claim, func(fresh *sandbox.SandboxClaim) (bool, error) {
		if err := sandboxclaim.Usable(fresh); err != nil {
			return false, err
		}
		releaseAt := a.releaseAfterUse(fresh)
		cancelled = releaseAt == nil && fresh.Status.ReleaseAt != nil
		if cancelled {
			a.claims.MarkUsed(fresh)
		}
		fresh.Status.ReleaseAt = releaseAt
		return true, nil
	})
	if err == nil && cancelled {
		claimmetrics.Releases.WithLabelValues(claimmetrics.CauseCancelled).Inc()
	}
	return renewed, err
}
