package claim

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/accounting"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/connections"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/acquirerules"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/claimstatus"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/lookup"
)

// reconcileEnrolment does what lifecycle.Enrolment says. An enrolment takes no capacity, so its Sandbox is created here.
func (r *Reconciler) reconcileEnrolment(ctx context.Context, claim *v1alpha1.SandboxClaim) (reconcile.Result, error) {
	facts, err := r.enrolmentFacts(ctx, claim)
	if err != nil {
		return reconcile.Result{}, err
	}
	step, s, before := facts.Next(), facts.Sandbox, claim.DeepCopy()
	if step.Delete {
		ctx = accounting.WithCause(ctx, accounting.Because(accounting.EnrolmentEnded, "its sign-in is over"))
		return reconcile.Result{}, client.IgnoreNotFound(r.Own.Delete(ctx, claim, client.Preconditions{UID: &claim.UID}))
	}
	if step.Create {
		if s, err = r.createBrowser(ctx, claim, &step); err != nil {
			return reconcile.Result{}, err
		}
	}
	if s != nil && !lifecycle.Terminal(claim.Status.Phase) {
		lifecycle.NameSandbox(claim, s)
		lifecycle.CopyIsolation(claim, s)
	}
	step.Apply(claim, facts.Now)
	if written, err := claimstatus.Write(ctx, r.Clusters, before, claim, nil); err != nil || !written {
		return reconcile.Result{RequeueAfter: setup.Soon}, err
	}
	return reconcile.Result{RequeueAfter: step.After}, nil
}

// enrolmentFacts reads live, because a cache that lags behind would fail the enrolment for good. It reads the session after the Sandbox: a pod that has
// ended stores none any more.
func (r *Reconciler) enrolmentFacts(ctx context.Context, claim *v1alpha1.SandboxClaim) (acquirerules.Enrolment, error) {
	facts, s := acquirerules.Enrolment{Claim: claim, Now: r.Clock.Now()}, &v1alpha1.Sandbox{}
	if lifecycle.Terminal(claim.Status.Phase) {
		return facts, nil
	}
	if err := r.Own.Live.Get(ctx, client.ObjectKey{Namespace: claim.Namespace, Name: hostobjects.Name("", claim.UID)}, s); err == nil {
		facts.Sandbox = s
	} else if !apierrors.IsNotFound(err) {
		return facts, fmt.Errorf("reading the Sandbox of enrolment %s/%s: %w", claim.Namespace, claim.Name, err)
	}
	var connection types.UID
	if facts.Sandbox != nil {
		connection = s.Spec.Egress.Connections[0].UID
	} else if len(claim.OwnerReferences) > 0 {
		connection = claim.OwnerReferences[0].UID
	}
	stored := &v1alpha1.ConnectionSession{}
	key := client.ObjectKey{Namespace: claim.Namespace, Name: connections.SessionName(claim.Spec.Enrolment.Connection, connection, claim.Spec.Enrolment.Subject)}
	if err := r.Own.Live.Get(ctx, key, stored); client.IgnoreNotFound(err) != nil {
		return facts, fmt.Errorf("reading the session of enrolment %s/%s: %w", claim.Namespace, claim.Name, err)
	}
	facts.Stored = stored.Spec.ClaimUID == claim.UID
	return facts, nil
}

// createBrowser creates the Sandbox of an enrolment. If that is refused, it gives nil, and the step says why.
func (r *Reconciler) createBrowser(ctx context.Context, claim *v1alpha1.SandboxClaim, step *acquirerules.EnrolmentStep) (*v1alpha1.Sandbox, error) {
	class, err := lookup.Class(ctx, r.Clusters, claim.Namespace, claim.Spec.ClassRef)
	if err != nil {
		return nil, err
	}
	find, err := r.Connections(ctx, claim.Namespace, claim.Spec.Enrolment.Connection)
	if err != nil {
		return nil, err
	}
	spec, refusal := connections.Enrol(&claim.Spec, class, find, r.Keys().Newest())
	if refusal != nil {
		step.Refuse(refusal.Reason, refusal.Message)
		return nil, nil
	}
	spec.ClaimRef = &v1alpha1.ClaimReference{Kind: v1alpha1.SandboxClaimKind, Name: claim.Name, UID: claim.UID}
	spec.ToolsImage, spec.ShutdownTime = r.ToolsImage, &metav1.Time{Time: acquirerules.EnrolmentDeadline(claim)}
	s := hostobjects.NewSandbox(claim.Namespace, claim.UID, spec)
	switch err := r.Own.Create(ctx, s); {
	case setup.Refused(err):
		*step.Verdict, step.After = lifecycle.NotCreated(err), setup.Soonest(step.After, setup.Recheck)
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("creating the Sandbox of enrolment %s/%s: %w", claim.Namespace, claim.Name, err)
	}
	return s, nil
}
