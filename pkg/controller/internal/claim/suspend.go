package claim

import (
	"context"
	"fmt"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

// due says what is due for a claim, or after how long to ask again. Its Sandbox may be nil.
func (r *Reconciler) due(claim *v1alpha1.SandboxClaim, s *v1alpha1.Sandbox, group lifecycle.Group,
	runtime *omniav1alpha1.AgentRuntime) (lifecycle.Expiry, time.Duration) {
	abandoned, leaseEnds := r.abandoned(claim)
	if claim.Group() != nil {
		expiry, after := group.Expire(claim, s, runtime, r.Clock.Now())
		return expiry, setup.Soonest(leaseEnds, after)
	}
	sleep := lifecycle.SuspensionPolicy{Sandbox: s, Abandoned: abandoned, Retention: r.retention()}
	expiry, after := sleep.Expire(claim, runtime, r.Clock.Now())
	return expiry, setup.Soonest(leaseEnds, after)
}

func (r *Reconciler) retention() lifecycle.Retention {
	return lifecycle.Retention{Duration: r.Workspaces.RetentionOfSuspensions(), StoreSince: r.StoreSince}
}

// suspend suspends the Sandbox of a claim that is being suspended. It reads the claim live, after the Sandbox was read: the claim may have been woken
// since the cache saw it.
func (r *Reconciler) suspend(ctx context.Context, cached *v1alpha1.SandboxClaim, before *v1alpha1.Sandbox) error {
	if before == nil || before.Suspends() || !lifecycle.WantsNoPod(cached) {
		return nil
	}
	claim := &v1alpha1.SandboxClaim{}
	err := r.Own.Live.Get(ctx, client.ObjectKeyFromObject(cached), claim)
	if err == nil && before.IsFor(claim) && lifecycle.WantsNoPod(claim) {
		s := before.DeepCopy()
		s.Spec.OperatingMode = v1alpha1.OperatingSuspended
		err = r.Own.Patch(ctx, s, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{}))
	}
	if client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("suspending the Sandbox of claim %s/%s: %w", cached.Namespace, cached.Name, err)
	}
	return nil
}
