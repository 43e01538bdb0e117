package claim

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/setup"
	"github.com/altairalabs/omnia-sandboxes/pkg/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/pkg/metrics"
)

const reasonNotPromoted = "NotPromoted"

// promoteFirst has a claim's work promoted before what is due for it, and returns for how much longer that is waited for; zero if it is not. The
// promotion is found by the deadline that it precedes, so a new leader starts no second one, and a claim that was used meanwhile gets another.
func (r *Reconciler) promoteFirst(ctx context.Context, claim *v1alpha1.SandboxClaim, runtime *omniav1alpha1.AgentRuntime, expiry lifecycle.Expiry) (time.Duration, error) {
	if !expiry.Due() || claim.Spec.TargetPath == "" || !lifecycle.Admitted(claim) {
		r.refusedSince.Delete(client.ObjectKeyFromObject(claim))
		return 0, nil
	}
	s := &v1alpha1.Sandbox{} // read live, because a cache that lags behind would cost the work
	if err := r.Own.Live.Get(ctx, client.ObjectKey{Namespace: claim.Namespace, Name: claim.Status.SandboxName}, s); err != nil {
		return 0, client.IgnoreNotFound(err)
	}
	spec, promoted := lifecycle.BeforeEnd(claim, s, runtime, expiry)
	if !promoted {
		return 0, nil
	}
	var versions v1alpha1.ProjectVersionList
	if err := r.Own.List(ctx, &versions, client.InNamespace(claim.Namespace), client.UnsafeDisableDeepCopy); err != nil {
		return 0, fmt.Errorf("listing the ProjectVersions of namespace %s: %w", claim.Namespace, err)
	}
	i := slices.IndexFunc(versions.Items, func(v v1alpha1.ProjectVersion) bool {
		return spec.Due.Equal(v.Spec.Due) && v.Spec.ClaimRef.UID == claim.UID
	})
	switch {
	case i < 0:
		return r.startPromotion(ctx, claim, runtime, lifecycle.NextVersion(claim.Namespace, spec, versions.Items, r.Clock.Now()))
	case versions.Items[i].Status.Phase.Ended():
		return 0, nil
	}
	return max(lifecycle.PromotionWait-r.Clock.Since(versions.Items[i].Status.QueuedAt.Time), 0), nil
}

func (r *Reconciler) startPromotion(ctx context.Context, claim *v1alpha1.SandboxClaim, runtime *omniav1alpha1.AgentRuntime, version *v1alpha1.ProjectVersion) (time.Duration, error) {
	switch err := r.Own.Create(ctx, version); {
	case err == nil:
		return lifecycle.PromotionWait, nil
	case apierrors.IsAlreadyExists(err): // another promotion has taken its number
		return setup.Soon, nil
	case r.refusedFor(claim) >= lifecycle.PromotionWait: // "a failure never blocks the reap"
		metrics.Promotions.WithLabelValues(string(version.Spec.Cause), string(v1alpha1.PromotionFailed)).Inc()
		r.Events.Tell(setup.Event{
			Regarding: setup.RuntimeRef(runtime), Related: setup.Ref(claim), Type: corev1.EventTypeWarning, Reason: reasonNotPromoted, Action: setup.ActionDelete,
			Note: fmt.Sprintf("claim %s ends or is suspended, and its work is not promoted: %v", claim.Name, err),
		})
		return 0, nil
	default:
		return 0, fmt.Errorf("promoting the work of claim %s/%s before its end: %w", claim.Namespace, claim.Name, err)
	}
}

// refusedFor counts from the first refusal, and not from the claim's deadline: after an outage, a single refusal would otherwise cost the work.
func (r *Reconciler) refusedFor(claim *v1alpha1.SandboxClaim) time.Duration {
	since, _ := r.refusedSince.LoadOrStore(client.ObjectKeyFromObject(claim), r.Clock.Now())
	return r.Clock.Since(since.(time.Time))
}

// waitingToEnd returns the request for the claim whose end has waited for this promotion.
func waitingToEnd(_ context.Context, version *v1alpha1.ProjectVersion) []reconcile.Request {
	if version.Spec.Due == nil || !version.Status.Phase.Ended() {
		return nil
	}
	return setup.Named(version.Namespace, version.Spec.ClaimRef.Name)
}
