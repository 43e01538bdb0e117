package claim

import (
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/klog/v2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/accounting"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/acquirerules"
	"github.com/altairalabs/omnia-sandboxes/internal/server/metrics"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

const (
	reasonReaped   = "Reaped"
	reasonReleased = "Released"
)

// expire deletes a claim that has expired. It first reads the claim and its runtime live, because the claim may have been used a moment ago.
func (r *Reconciler) expire(ctx context.Context, cached *v1alpha1.SandboxClaim, s *v1alpha1.Sandbox) (reconcile.Result, error) {
	claim := &v1alpha1.SandboxClaim{}
	if err := r.Own.Live.Get(ctx, client.ObjectKeyFromObject(cached), claim); apierrors.IsNotFound(err) {
		return reconcile.Result{}, nil
	} else if err != nil {
		return reconcile.Result{}, fmt.Errorf("reading claim %s/%s before its deletion: %w", cached.Namespace, cached.Name, err)
	}
	runtime, err := setup.AgentRuntime(ctx, r.Host.Live, runtimeOf(claim))
	if err != nil {
		return reconcile.Result{}, err
	}
	if s == nil || !s.IsFor(claim) { // with a cache that lags behind, a claim that could be suspended would lose its files
		if s, err = sandboxOf(ctx, r.Own.Live, claim); err != nil {
			return reconcile.Result{}, err
		}
	}
	group, err := groupOf(ctx, r.Own.Live, claim)
	if err != nil {
		return reconcile.Result{}, err
	}
	expiry, after := r.due(claim, s, group, runtime)
	if !expiry.Delete {
		return reconcile.Result{RequeueAfter: setup.Soonest(after, setup.Soon)}, nil // it was used meanwhile
	}
	return r.end(ctx, claim, runtime, expiry)
}

// end deletes a claim, unless it has changed since it was read.
func (r *Reconciler) end(ctx context.Context, claim *v1alpha1.SandboxClaim, runtime *omniav1alpha1.AgentRuntime,
	expiry lifecycle.Expiry) (reconcile.Result, error) {
	if wait, err := r.promoteFirst(ctx, claim, runtime, expiry); err != nil || wait > 0 {
		return reconcile.Result{RequeueAfter: wait}, err
	}
	cause := accounting.Because(string(expiry.Cause), "%s", whyExpired(claim, expiry.Cause))
	err := r.Own.Delete(accounting.WithCause(ctx, cause), claim, setup.AsRead(claim))
	switch {
	case apierrors.IsNotFound(err):
		return reconcile.Result{}, nil
	case apierrors.IsConflict(err):
		return reconcile.Result{RequeueAfter: setup.Soon}, nil
	case err != nil:
		return reconcile.Result{}, fmt.Errorf("deleting claim %s/%s: %w", claim.Namespace, claim.Name, err)
	}
	klog.FromContext(ctx).Info("Deleted a claim that had expired", "claim", klog.KObj(claim), "cause", expiry.Cause)
	metrics.Ended.WithLabelValues(string(expiry.Cause)).Inc()
	r.recordExpired(claim, runtime, expiry)
	return reconcile.Result{}, nil
}

// recordExpired records an Event about a claim that has expired, and the same about its runtime, because the claim no longer exists.
func (r *Reconciler) recordExpired(claim *v1alpha1.SandboxClaim, runtime *omniav1alpha1.AgentRuntime, expiry lifecycle.Expiry) {
	event := setup.Event{
		Regarding: setup.Ref(claim), Related: setup.RuntimeRef(runtime),
		Type: corev1.EventTypeNormal, Reason: reasonReaped, Action: setup.ActionDelete,
		Note: fmt.Sprintf("claim %s was deleted, because %s", claim.Name, whyExpired(claim, expiry.Cause)),
	}
	if expiry.WasAskedFor() {
		event.Reason = reasonReleased
	}
	if expiry.Cause == lifecycle.ExpiredUnfit || expiry.Cause == lifecycle.ExpiredUnsaved {
		event.Type = corev1.EventTypeWarning
	}
	r.Events.Record(event)
	event.Regarding, event.Related = event.Related, event.Regarding
	r.Events.Record(event)
}

func whyExpired(claim *v1alpha1.SandboxClaim, cause lifecycle.ExpiryCause) string {
	at := func(t time.Time) string { return t.UTC().Format(time.RFC3339) }
	switch cause {
	case lifecycle.ExpiredRelease:
		return "its conversation has ended and its grace period expired at " + at(claim.Status.ReleaseAt.Time)
	case lifecycle.ExpiredStopped:
		return "its caller asked it to end at " + at(claim.Status.Stop.At.Time)
	case lifecycle.ExpiredGroup:
		return "another member of its group has ended"
	case lifecycle.ExpiredUnfit:
		return "the cluster cannot hold all pods of its group: " + v1alpha1.ReadyCondition(claim.Status.Conditions).Message
	case lifecycle.ExpiredUnsaved:
		return lifecycle.SuspensionFailure(claim)
	default:
		return "nobody has used it since " + at(claim.Status.LastUsedAt.Time)
	}
}

// abandoned says whether the claim must be withdrawn, or suspended again, because no acquire waits for it any more. If an acquire may still wait, it returns when
// its wait lease ends.
func (r *Reconciler) abandoned(claim *v1alpha1.SandboxClaim) (bool, time.Duration) {
	if !acquirerules.Withdrawable(claim) && !lifecycle.WaitsToWake(claim) {
		r.leases.forget(client.ObjectKeyFromObject(claim))
		return false, 0
	}
	now := r.Clock.Now()
	return acquirerules.Withdraw(claim, r.leases.firstSeen(claim, now), now)
}

// withdraw deletes a claim that no acquire waits for, unless it has changed since it was read.
func (r *Reconciler) withdraw(ctx context.Context, claim *v1alpha1.SandboxClaim) error {
	cause := accounting.Because(accounting.Withdrawn, "no caller waited for it any more")
	err := r.Own.Delete(accounting.WithCause(ctx, cause), claim, setup.AsRead(claim))
	switch {
	case apierrors.IsNotFound(err), apierrors.IsConflict(err):
		return nil // a change queues the claim again
	case err != nil:
		return fmt.Errorf("withdrawing claim %s/%s: %w", claim.Namespace, claim.Name, err)
	}
	r.leases.forget(client.ObjectKeyFromObject(claim))
	metrics.Withdrawals.WithLabelValues(leaseExpired).Inc()
	klog.FromContext(ctx).Info("Withdrew a claim that nobody waits for", "claim", klog.KObj(claim))
	return nil
}
