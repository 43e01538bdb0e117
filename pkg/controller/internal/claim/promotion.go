package claim

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
	"github.com/altairalabs/omnia-sandboxes/internal/server/metrics"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

const reasonNotPromoted = "NotPromoted"

// promoteFirst has a claim's work promoted before what is due for it, and returns for how much longer that is waited for; zero if it is not. The
// promotion is found by the deadline that it precedes, so a new leader starts no second one, and a claim that was used meanwhile gets another.
//
// Before it lets a claim end, it also creates the Final promotion, which waits for the end of the pod. So that is never lost with a leader, and
// a claim that a person deletes has none.
func (r *Reconciler) promoteFirst(ctx context.Context, claim *v1alpha1.SandboxClaim, runtime *omniav1alpha1.AgentRuntime, expiry lifecycle.Expiry) (time.Duration, error) {
	if claim.Spec.TargetPath == "" || !lifecycle.Admitted(claim) {
		return 0, nil
	}
	var versions v1alpha1.ProjectVersionList
	if err := r.Own.List(ctx, &versions, client.InNamespace(claim.Namespace), client.UnsafeDisableDeepCopy); err != nil {
		return 0, fmt.Errorf("listing the ProjectVersions of namespace %s: %w", claim.Namespace, err)
	}
	final := slices.IndexFunc(versions.Items, func(v v1alpha1.ProjectVersion) bool { return workspacerules.IsFinalFor(&v, claim) })
	if !expiry.Due() {
		r.refusedSince.Delete(client.ObjectKeyFromObject(claim))
		if final < 0 {
			return 0, nil
		}
		return 0, r.withdrawFinal(ctx, claim, &versions.Items[final])
	}
	s := &v1alpha1.Sandbox{} // read live, because a cache that lags behind would cost the work
	if err := r.Own.Live.Get(ctx, client.ObjectKey{Namespace: claim.Namespace, Name: claim.Status.SandboxName}, s); err != nil {
		return 0, client.IgnoreNotFound(err)
	}
	spec, promoted := workspacerules.BeforeEnd(claim, s, runtime, expiry)
	if !promoted {
		return 0, nil
	}
	i := slices.IndexFunc(versions.Items, func(v v1alpha1.ProjectVersion) bool {
		return spec.Due.Equal(v.Spec.Due) && v.Spec.ClaimRef.UID == claim.UID && v.Spec.Cause != v1alpha1.CauseFinal
	})
	if i < 0 {
		return r.startPromotion(ctx, claim, runtime, workspacerules.NextVersion(claim.Namespace, spec, versions.Items, r.Clock.Now()), workspacerules.PromotionWait)
	}
	before := &versions.Items[i]
	if wait := workspacerules.PromotionWait - r.Clock.Since(before.Status.QueuedAt.Time); wait > 0 && !before.Status.Phase.Ended() {
		return wait, nil
	}
	if spec, follows := workspacerules.AfterEnd(before, s, expiry); follows && final < 0 {
		return r.startPromotion(ctx, claim, runtime, workspacerules.NextVersion(claim.Namespace, spec, versions.Items, r.Clock.Now()), 0)
	}
	return 0, nil
}

// withdrawFinal deletes the Final promotion of a claim that was used just before its end. It reads the claim live, because the cache may not show
// that end yet.
func (r *Reconciler) withdrawFinal(ctx context.Context, cached *v1alpha1.SandboxClaim, final *v1alpha1.ProjectVersion) error {
	claim := &v1alpha1.SandboxClaim{}
	err := r.Own.Live.Get(ctx, client.ObjectKeyFromObject(cached), claim)
	if err != nil || claim.ResourceVersion != cached.ResourceVersion || lifecycle.Terminal(claim.Status.Phase) {
		return client.IgnoreNotFound(err)
	}
	version := final.DeepCopy()
	controllerutil.RemoveFinalizer(version, v1alpha1.FinalizerFiles) // it has never run, so it has no directory
	err = r.Own.Patch(ctx, version, client.MergeFromWithOptions(final, client.MergeFromWithOptimisticLock{}))
	if err == nil {
		err = r.Own.Delete(ctx, version, setup.AsRead(version))
	}
	if client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("withdrawing ProjectVersion %s/%s, whose claim goes on: %w", version.Namespace, version.Name, err)
	}
	return nil
}

// startPromotion creates a version, and returns wait once it has.
func (r *Reconciler) startPromotion(ctx context.Context, claim *v1alpha1.SandboxClaim, runtime *omniav1alpha1.AgentRuntime,
	version *v1alpha1.ProjectVersion, wait time.Duration) (time.Duration, error) {
	switch err := r.Own.Create(ctx, version); {
	case err == nil:
		return wait, nil
	case apierrors.IsAlreadyExists(err): // another promotion has taken its number
		return setup.Soon, nil
	case r.refusedFor(claim) >= workspacerules.PromotionWait && !r.mayNeedApproval(ctx, claim):
		// "a failure never blocks the reap"
		metrics.Promotions.WithLabelValues(string(version.Spec.Cause), string(v1alpha1.PromotionFailed)).Inc()
		r.Events.Record(setup.Event{
			Regarding: setup.RuntimeRef(runtime), Related: setup.Ref(claim), Type: corev1.EventTypeWarning, Reason: reasonNotPromoted, Action: setup.ActionDelete,
			Note: fmt.Sprintf("claim %s is ending or being suspended, and its work is not promoted: %v", claim.Name, err),
		})
		return 0, nil
	default:
		return 0, fmt.Errorf("promoting the work of claim %s/%s before its end: %w", claim.Namespace, claim.Name, err)
	}
}

// mayNeedApproval reports whether the claim's work may have to become a proposal. The claim then stays until it can.
func (r *Reconciler) mayNeedApproval(ctx context.Context, claim *v1alpha1.SandboxClaim) bool {
	projects, err := r.Projects(ctx, claim.Namespace)
	return err != nil || projects.RulesFor(claim.Spec.TargetPath).Guard != nil
}

// refusedFor counts from the first refusal, and not from the claim's deadline: after an outage, a single refusal would otherwise cost the work.
func (r *Reconciler) refusedFor(claim *v1alpha1.SandboxClaim) time.Duration {
	since, _ := r.refusedSince.LoadOrStore(client.ObjectKeyFromObject(claim), r.Clock.Now())
	return r.Clock.Since(since.(time.Time))
}

// waitingToEnd returns the request for the claim whose end has waited for this promotion, or that may have to withdraw it.
func waitingToEnd(_ context.Context, version *v1alpha1.ProjectVersion) []reconcile.Request {
	if version.Spec.Due == nil || !version.Status.Phase.Ended() && version.Status.Reason != v1alpha1.ReasonWaitingForPod {
		return nil
	}
	return setup.Named(version.Namespace, version.Spec.ClaimRef.Name)
}
