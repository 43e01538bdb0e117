package sandboxclaim

import (
	"context"
	"fmt"
	"math"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/accounting"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/refusal"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim/internal/claimmetrics"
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

// SuspensionFailure returns an error if the claim's last suspension has failed.
func SuspensionFailure(claim *sandbox.SandboxClaim) error {
	if why := lifecycle.SuspensionFailure(Versioned(claim)); why != "" {
		return refusal.New(v1alpha1.StatusReasonSuspensionFailed, claim.Name, "sandbox %s: %s", claim.Name, why)
	}
	return nil
}

// IsSuspended reports whether a claim is suspended, or about to be.
func IsSuspended(claim *sandbox.SandboxClaim) bool {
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

// Release deletes a claim whose conversation has ended, or schedules its deletion. It gives nil if there is nothing to
// do. If the claim has changed meanwhile, it decides again, because the claim may have become Bound.
func (c *Store) Release(ctx context.Context, claim *sandbox.SandboxClaim, owner *omniav1alpha1.AgentRuntime,
	how ReleaseOptions) (*sandbox.ReleasedClaim, error) {
	for uid := claim.UID; claim.UID == uid; {
		now := c.Clock.Now()
		due := lifecycle.Release(Versioned(claim), owner, now)
		if how.Now {
			due = due.WithoutGrace(now)
		}
		if due == (lifecycle.Released{}) {
			return nil, nil
		}
		done := &sandbox.ReleasedClaim{Name: claim.Name, UID: uid, ReleaseAt: due.At, Deleted: due.Delete}
		if how.DryRun || lifecycle.Ends(Versioned(claim)) {
			return done, nil
		}
		err := c.carryOut(ctx, claim, due, now)
		if err == nil {
			return done, nil
		}
		if apierrors.IsConflict(err) {
			claim, err = c.Get(ctx, claim.Name)
		}
		if apierrors.IsNotFound(err) {
			return nil, nil
		}
		if err != nil {
			return nil, fmt.Errorf("releasing claim %s: %w", done.Name, err)
		}
	}
	return nil, nil // the name now belongs to a new claim
}

// carryOut writes what was decided. It gives a conflict if the claim has changed since.
func (c *Store) carryOut(ctx context.Context, claim *sandbox.SandboxClaim, due lifecycle.Released,
	now time.Time) error {
	switch {
	case due.Delete:
		cause := accounting.Because(accounting.Released, "it was released before it had a sandbox")
		if err := c.Delete(ctx, claim, cause); err != nil {
			return err
		}
		claimmetrics.Releases.WithLabelValues(claimmetrics.CauseAtOnce).Inc()
	default: // A repeated release is written too, because a use between the two may not have been reported yet.
		_, err := c.UpdateStatus(ctx, claim, func(fresh *sandbox.SandboxClaim) (bool, error) {
			if fresh.ResourceVersion != claim.ResourceVersion {
				return false, ChangedMeanwhile(claim.Name)
			}
			if due.Now {
				fresh.Status.Stop = &sandbox.Stop{At: *due.At}
				return true, nil
			}
			fresh.Status.ReleaseAt = due.At
			fresh.Status.ReleasedAt = &metav1.MicroTime{Time: now}
			return true, nil
		})
		if err != nil {
			return err
		}
		if claim.Status.ReleaseAt == nil {
			claimmetrics.Releases.WithLabelValues(claimmetrics.CauseScheduled).Inc()
		}
	}
	return nil
}

// CancelRelease cancels a scheduled release of a claim. It gives nil if the claim has ended.
func (c *Store) CancelRelease(ctx context.Context, claim *sandbox.SandboxClaim,
	dryRun bool) (*sandbox.ReleasedClaim, error) {
	err := Usable(claim)
	if err == nil && claim.Status.ReleaseAt != nil && !dryRun {
		// With this idle timeout, it writes only if there still is a release to cancel.
		_, err = c.Use(ctx, claim, math.MaxInt64)
	}
	switch {
	case apierrors.IsNotFound(err), apierrors.IsConflict(err):
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("cancelling the release of claim %s: %w", claim.Name, err)
	}
	return &sandbox.ReleasedClaim{Name: claim.Name, UID: claim.UID}, nil
}

// ReleaseOptions modify a release.
type ReleaseOptions struct {
	Now    bool // without grace
	DryRun bool
}
