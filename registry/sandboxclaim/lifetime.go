package sandboxclaim

import (
	"context"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/registry/refusal"
)

// changeLifetime writes what change does to the status of a claim that runs or starts. It writes nothing if change returns false.
func (c *claims) changeLifetime(ctx context.Context, claim *sandbox.SandboxClaim,
	change func(*v1alpha1.SandboxClaimStatus) bool) (*sandbox.SandboxClaim, error) {
	if !change(&versionedClaim(claim).Status) {
		return claim, nil
	}
	return c.updateStatus(ctx, claim, func(fresh *sandbox.SandboxClaim) (bool, error) {
		if err := awake(fresh); err != nil {
			return false, err
		}
		versioned := versionedClaim(fresh)
		changed := change(&versioned.Status)
		copyStatus(versioned, fresh)
		return changed, nil
	})
}

// confirmResume records that a caller has been given a sandbox that was resumed. From then on it ends like any other.
func (c *claims) confirmResume(ctx context.Context, claim *sandbox.SandboxClaim) error {
	_, err := c.changeLifetime(ctx, claim, func(status *v1alpha1.SandboxClaimStatus) bool {
		if !status.AwaitingCaller || status.Phase != v1alpha1.PhaseBound {
			return false
		}
		status.AwaitingCaller = false
		return true
	})
	return err
}

// suspend asks controller/claim to suspend a sandbox. It is no error if the sandbox is suspended already.
func (r *TouchREST) suspend(ctx context.Context, claim *sandbox.SandboxClaim, dryRun bool) (*sandbox.SandboxClaim, error) {
	if err := usable(claim); err != nil || isSuspended(claim) {
		return claim, err
	}
	if claim.Status.BoundAt == nil || claim.Status.SandboxName == "" {
		return nil, refusal.New(v1alpha1.StatusReasonNotBound, claim.Name, "claim %s has no sandbox to suspend yet: acquire it and wait, or release it", claim.Name)
	}
	s, err := r.grants.sandboxes(ctx, claim.Status.SandboxName)
	if err != nil {
		return nil, err
	}
	if reason, why := lifecycle.SuspensionRefusal(&s.Spec); reason != "" {
		return nil, refusal.New(reason, claim.Name, "sandbox %s cannot be suspended, because %s", claim.Name, why)
	}
	if !dryRun {
		claim, err = r.claims.updateStatus(ctx, claim, func(fresh *sandbox.SandboxClaim) (bool, error) {
			if err := usable(fresh); err != nil || isSuspended(fresh) {
				return false, err
			}
			versioned := versionedClaim(fresh)
			changed := lifecycle.RequestSuspension(versioned, &s.Spec.Class, r.claims.clock.Now())
			copyStatus(versioned, fresh)
			return changed, nil
		})
		if err != nil {
			return nil, err
		}
	}
	return claim, suspensionFailure(claim)
}

// suspensionFailure returns an error if the claim's last suspension has failed.
func suspensionFailure(claim *sandbox.SandboxClaim) error {
	if why := lifecycle.SuspensionFailure(versionedClaim(claim)); why != "" {
		return refusal.New(v1alpha1.StatusReasonSuspensionFailed, claim.Name, "sandbox %s: %s", claim.Name, why)
	}
	return nil
}

// isSuspended reports whether a claim is suspended, or about to be.
func isSuspended(claim *sandbox.SandboxClaim) bool {
	state, _ := lifecycle.StateOf(versionedClaim(claim))
	return state == v1alpha1.StateSuspended
}
