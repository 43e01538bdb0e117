package sandboxclaim

import (
	"context"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/refusal"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/callers"
)

// ChangeLifetime writes what change does to the status of a claim that runs or starts. It writes nothing if change
// returns false.
func (c *Store) ChangeLifetime(ctx context.Context, claim *sandbox.SandboxClaim,
	change func(*v1alpha1.SandboxClaimStatus) bool) (*sandbox.SandboxClaim, error) {
	if !change(&Versioned(claim).Status) {
		return claim, nil
	}
	return c.UpdateStatus(ctx, claim, func(fresh *sandbox.SandboxClaim) (bool, error) {
		if err := Awake(fresh); err != nil {
			return false, err
		}
		versioned := Versioned(fresh)
		changed := change(&versioned.Status)
		CopyStatus(versioned, fresh)
		return changed, nil
	})
}

// ConfirmResume records that a caller has been given a sandbox that was resumed. From then on it ends like any other.
func (c *Store) ConfirmResume(ctx context.Context, claim *sandbox.SandboxClaim) error {
	_, err := c.ChangeLifetime(ctx, claim, func(status *v1alpha1.SandboxClaimStatus) bool {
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
	if err := Usable(claim); err != nil || isSuspended(claim) {
		return claim, err
	}
	if claim.Status.BoundAt == nil || claim.Status.SandboxName == "" {
		return nil, refusal.New(v1alpha1.StatusReasonNotBound, claim.Name, "claim %s has no sandbox to suspend yet: acquire it and wait, or release it", claim.Name)
	}
	s, err := r.grants.Sandboxes.Of(ctx, Versioned(claim))
	if err != nil {
		return nil, err
	}
	if reason, why := lifecycle.SuspensionRefusal(&s.Spec); reason != "" {
		return nil, refusal.New(reason, claim.Name, "sandbox %s cannot be suspended, because %s", claim.Name, why)
	}
	if claim.Status.Suspension == nil { // a repeated request only waits for the snapshot
		if err := r.claims.Waiters.Backlog.AdmitSuspension(claim.Namespace, callers.RuntimeOf(claim)); err != nil {
			return nil, err
		}
	}
	if !dryRun {
		claim, err = r.claims.UpdateStatus(ctx, claim, func(fresh *sandbox.SandboxClaim) (bool, error) {
			if err := Usable(fresh); err != nil || isSuspended(fresh) {
				return false, err
			}
			versioned := Versioned(fresh)
			changed := lifecycle.RequestSuspension(versioned, &s.Spec.Class, r.claims.Clock.Now())
			CopyStatus(versioned, fresh)
			return changed, nil
		})
		if err != nil {
			return nil, err
		}
	}
	if lifecycle.Retrying(Versioned(claim), r.claims.Clock.Now()) { // the last failure is not this request's
		return claim, nil
	}
	return claim, suspensionFailure(claim)
}

// suspensionFailure returns an error if the claim's last suspension has failed.
func suspensionFailure(claim *sandbox.SandboxClaim) error {
	if why := lifecycle.SuspensionFailure(Versioned(claim)); why != "" {
		return refusal.New(v1alpha1.StatusReasonSuspensionFailed, claim.Name, "sandbox %s: %s", claim.Name, why)
	}
	return nil
}

// isSuspended reports whether a claim is suspended, or about to be.
func isSuspended(claim *sandbox.SandboxClaim) bool {
	state, _ := lifecycle.StateOf(Versioned(claim))
	return state == v1alpha1.StateSuspended
}

// clockSkew is how far a caller's clock may be ahead, so that it can ask for the longest keepUntil.
const clockSkew = time.Minute

// CheckKeepUntil refuses a time that is too far ahead.
func CheckKeepUntil(kind, name string, keepUntil *metav1.Time, now time.Time, limit time.Duration) error {
	if keepUntil == nil || keepUntil.Sub(now) <= limit+clockSkew {
		return nil
	}
	return apierrors.NewInvalid(sandbox.Kind(kind), name,
		field.ErrorList{field.Invalid(field.NewPath("spec", "keepUntil"), keepUntil.UTC().Format(time.RFC3339),
			fmt.Sprintf("may be at most %s ahead (the server's --max-keep): ask for less, and extend it later", limit))})
}
