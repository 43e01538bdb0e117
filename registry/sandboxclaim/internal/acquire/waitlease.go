package acquire

import (
	"context"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/klog/v2"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/accounting"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/acquirerules"
	"github.com/altairalabs/omnia-sandboxes/internal/server/metrics"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim/internal/claimmetrics"
)

// withdrawalTimeout limits how long the server cleans up after a caller who has hung up.
const withdrawalTimeout = 5 * time.Second

// record writes once to a claim that is not Bound that this call waits for it, and that it is in use, which cancels a scheduled release. A release
// that is scheduled later is not cancelled, because the conversation ended after this call began. It wakes a claim that is suspended.
func (a *acquisition) record(ctx context.Context, claim *sandbox.SandboxClaim) (*sandbox.SandboxClaim, error) {
	if a.req.dryRun || a.history.recorded == claim.UID {
		return claim, nil
	}
	suspended := lifecycle.IsSuspended(sandboxclaim.Versioned(claim))
	if suspended {
		if err := a.waiters.Backlog.Admit(claim.Namespace, a.req.key.runtime, a.terms.owner); err != nil {
			return nil, err
		}
	}
	now := a.clock.Now()
	current := (*v1alpha1.WaitLease)(claim.Status.Wait)
	asksAgain := a.req.waitSeconds > 0 || current != nil // a claim that was created by hand gets no lease from a caller who does not wait
	waits := a.history.waiting || asksAgain && acquirerules.WaitEndsSoon(current, a.req.leaseSeconds(), now)
	_, longer := acquirerules.ExtendWait(current, a.req.leaseSeconds(), now)
	if suspended || waits && longer || claim.Status.ReleaseAt != nil {
		cancelled := false
		updated, err := a.claims.UpdateStatus(ctx, claim, func(fresh *sandbox.SandboxClaim) (bool, error) {
			if err := sandboxclaim.Usable(fresh); err != nil {
				return false, err
			}
			lease, longer := acquirerules.ExtendWait((*v1alpha1.WaitLease)(fresh.Status.Wait), a.req.leaseSeconds(), now)
			versioned := sandboxclaim.Versioned(fresh)
			woken := !a.req.keepSuspended && lifecycle.Wake(versioned, a.clock.Now())
			if woken {
				a.req.lifetime.Set(&versioned.Status)
			}
			if a.req.keepWaiting {
				acquirerules.KeepWaiting(versioned, now)
			}
			sandboxclaim.CopyStatus(versioned, fresh)
			longer = longer && (waits || woken)
			if longer {
				a.history.lease = (*sandbox.WaitLease)(&lease)
				fresh.Status.Wait = a.history.lease
			}
			if cancelled = fresh.Status.ReleaseAt != nil; cancelled {
				a.claims.MarkUsed(fresh)
			}
			return woken || longer || cancelled, nil
		})
		if err != nil {
			return nil, err
		}
		if cancelled {
			claimmetrics.Releases.WithLabelValues(claimmetrics.CauseCancelled).Inc()
		}
		claim = updated
	}
	claim, err := a.claims.ChangeLifetime(ctx, claim, a.req.lifetime.Extend)
	if err != nil {
		return nil, err
	}
	a.history.recorded = claim.UID
	return claim, nil
}

// withdraw deletes the claim of a caller who has hung up, if the claim never got a sandbox and nobody else waits for it: then its lease is still the
// one that this call wrote. A caller who keeps waiting is expected back.
func (a *acquisition) withdraw(ctx context.Context) {
	if a.history.lease == nil || a.req.keepWaiting {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), withdrawalTimeout)
	defer cancel()
	log := klog.FromContext(ctx).WithValues("claim", klog.KRef(a.req.namespace, a.req.name))
	claim, err := a.claims.Get(ctx, a.req.name)
	if err != nil {
		if !apierrors.IsNotFound(err) {
			log.Error(err, "Reading a claim whose caller hung up")
		}
		return
	}
	lease := claim.Status.Wait
	if lease == nil || !lease.RenewTime.Equal(&a.history.lease.RenewTime) ||
		!acquirerules.Withdrawable(sandboxclaim.Versioned(claim)) {
		return
	}
	err = a.claims.Delete(ctx, claim, accounting.Because(accounting.Withdrawn, "its caller hung up while it was queued"))
	switch {
	case err == nil:
		metrics.Withdrawals.WithLabelValues(claimmetrics.CauseHungUp).Inc()
	case !apierrors.IsNotFound(err) && !apierrors.IsConflict(err):
		log.Error(err, "Withdrawing a claim whose caller hung up")
	}
}
