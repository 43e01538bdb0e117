package sandboxclaim

import (
	"context"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim/internal/claimmetrics"
)

// Use records that the claim is in use, unless that was recorded a short while ago. It renews lastUsedAt and cancels a
// scheduled release.
func (c *Store) Use(ctx context.Context, claim *sandbox.SandboxClaim,
	idleTimeout time.Duration) (*sandbox.SandboxClaim, error) {
	return c.Touch(ctx, claim, idleTimeout, false)
}

// Touch is like Use, but with keepRelease it leaves a released claim as it is.
func (c *Store) Touch(ctx context.Context, claim *sandbox.SandboxClaim, idleTimeout time.Duration,
	keepRelease bool) (*sandbox.SandboxClaim, error) {

	if err := Usable(claim); err != nil {
		return nil, err
	}
	now := c.Clock.Now()
	due := func(s *sandbox.SandboxClaimStatus) bool {
		return (s.ReleaseAt == nil || !keepRelease) &&
			lifecycle.UseIsWritten(s.LastUsedAt, s.ReleaseAt, idleTimeout, now)
	}
	if !due(&claim.Status) {
		return claim, nil
	}
	cancelled := false
	used, err := c.UpdateStatus(ctx, claim, func(fresh *sandbox.SandboxClaim) (bool, error) {
		if err := Usable(fresh); err != nil {
			return false, err
		}
		cancelled = fresh.Status.ReleaseAt != nil && !keepRelease
		if !due(&fresh.Status) {
			return false, nil
		}
		c.MarkUsed(fresh)
		return true, nil
	})
	if err == nil && cancelled {
		claimmetrics.Releases.WithLabelValues(claimmetrics.CauseCancelled).Inc()
	}
	return used, err
}

// MarkUsed records the time of the write, and not of the call, because another call may have recorded a later use
// meanwhile.
func (c *Store) MarkUsed(claim *sandbox.SandboxClaim) {
	claim.Status.LastUsedAt = &metav1.MicroTime{Time: c.Clock.Now()}
	claim.Status.ReleaseAt, claim.Status.ReleasedAt = nil, nil
}

func LastDisruption(claim *sandbox.SandboxClaim) *sandbox.Disruption {
	return claim.Status.LastDisruption
}

func LastLoss(claim *sandbox.SandboxClaim) *sandbox.Disruption { return claim.Status.LastLoss }

// MarkReported records that a caller was told of the disruption in a field, if that is still the one of this time. at
// may be nil.
func (c *Store) MarkReported(ctx context.Context, claim *sandbox.SandboxClaim,
	field func(*sandbox.SandboxClaim) *sandbox.Disruption, at *metav1.MicroTime) (*sandbox.SandboxClaim, error) {
	due := func(claim *sandbox.SandboxClaim) bool {
		last := (*v1alpha1.Disruption)(field(claim))
		return at != nil && last.Unreported() && last.Same(&v1alpha1.Disruption{At: *at})
	}
	if !due(claim) {
		return claim, nil
	}
	return c.UpdateStatus(ctx, claim, func(fresh *sandbox.SandboxClaim) (bool, error) {
		if !due(fresh) {
			return false, nil
		}
		field(fresh).Reported = true
		return true, nil
	})
}

// TouchInterval is how often long work touches its claim.
func TouchInterval(idleTimeout time.Duration) time.Duration {
	return max(min(30*time.Second, idleTimeout/4), time.Second)
}
