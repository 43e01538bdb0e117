// Package claim copies the status of each Sandbox to its SandboxClaim, and deletes or suspends claims that have expired, after their work was promoted. It also leads
// enrolments to their end. It does not decide which claims of a runtime get a Sandbox (the capacity controller does), and never writes to the host cluster (controller/sandboxes does).
//
// When the snapshot of a suspension fails, the controller reports that directly to the tool server, because the
// snapshot store may be down. status.suspension stays until that call has succeeded, so a new leader repeats it.
package claim

import (
	"context"
	"fmt"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/acquirerules"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/format1"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/internal/server/spans"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/claimstatus"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/tasks"
)

const (
	// atOnce is the delay of a requeue for a claim that has expired during its reconcile.
	atOnce = time.Millisecond
	// cacheSkew is how much later than its Sandbox a claim usually shows the transaction that has changed both.
	cacheSkew = 50 * time.Millisecond
)

// Reconciler reconciles SandboxClaims.
type Reconciler struct {
	setup.Clusters
	leases leases
	// refusedSince has the time since when the promotion before a claim's end cannot be created, by the claim's namespace and name.
	refusedSince sync.Map
	// reports has the calls to tool servers whose suspension has failed.
	reports tasks.Table[failureReport, tasks.None]
}

var _ reconcile.Reconciler = &Reconciler{}

// Reconcile reconciles one claim.
func (r *Reconciler) Reconcile(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
	started := r.Clock.Now()
	result, err := r.reconcile(ctx, request)
	observeReconcile(r.Clock.Since(started), err)
	return result, err
}

func (r *Reconciler) reconcile(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
	claim := &v1alpha1.SandboxClaim{}
	err := r.Own.Get(ctx, request.NamespacedName, claim)
	switch {
	case apierrors.IsNotFound(err):
		r.refusedSince.Delete(request.NamespacedName)
		r.reports.Forget(request.NamespacedName)
		r.leases.forget(request.NamespacedName)
		return reconcile.Result{}, nil
	case err != nil:
		return reconcile.Result{}, fmt.Errorf("reading a claim: %w", err)
	case claim.DeletionTimestamp != nil:
		r.leases.forget(request.NamespacedName)
		return reconcile.Result{}, r.finalize(ctx, claim)
	case format1.NeedsMigration(claim):
		return reconcile.Result{}, r.migrate(ctx, claim)
	case claim.Spec.Enrolment != nil:
		return r.reconcileEnrolment(ctx, claim)
	}
	if abandoned, _ := r.abandoned(claim); abandoned && acquirerules.Withdrawable(claim) {
		return reconcile.Result{}, r.withdraw(ctx, claim)
	}
	runtime, err := setup.AgentRuntime(ctx, r.Host, runtimeOf(claim))
	if err != nil {
		return reconcile.Result{}, err
	}
	claim, s, err := r.withSandbox(ctx, claim)
	if err != nil {
		return reconcile.Result{}, client.IgnoreNotFound(err)
	}
	group, err := groupOf(ctx, r.Own, claim)
	if err != nil {
		return reconcile.Result{}, err
	}
	expiry, _ := r.due(claim, s, group, runtime)
	if expiry.WasAskedFor() && claim.Spec.TargetPath == "" && len(group) == 0 {
		// It depends on the claim alone, which the delete checks.
		return r.end(ctx, claim, runtime, expiry)
	}
	if expiry.Delete {
		return r.expire(ctx, claim, s)
	}
	if after, err := r.promoteFirst(ctx, claim, runtime, expiry); err != nil || after > 0 {
		return reconcile.Result{RequeueAfter: after}, err
	}
	return r.update(ctx, claim, s, group, runtime, expiry)
}

// update writes the status of a claim that stays, and then suspends its Sandbox if the claim is being suspended.
func (r *Reconciler) update(ctx context.Context, claim *v1alpha1.SandboxClaim, s *v1alpha1.Sandbox,
	group lifecycle.Group, runtime *omniav1alpha1.AgentRuntime,
	expiry lifecycle.Expiry) (_ reconcile.Result, err error) {
	ctx, span := r.JoinClaim(ctx, claim, spans.Reconcile)
	defer func() {
		span.Stands(string(claim.UID), string(claim.Status.Phase), v1alpha1.ReadyCondition(claim.Status.Conditions).Reason)
		span.End(err)
	}()
	before := claim.DeepCopy()
	if expiry.Cause == lifecycle.ExpiredPending && s != nil {
		events := r.PodEvents(ctx, s.Namespace, client.MatchingFields{"involvedObject.name": s.Status.PodName})
		expiry = expiry.Quoting(lifecycle.EventsOfUse(s, events))
	}
	r.follow(claim, s, expiry)
	saveAfter, err := r.save(ctx, claim, s)
	if err != nil {
		return reconcile.Result{}, err
	}
	if expiry.Save { // Its snapshot is created once this has been written.
		lifecycle.BeginSuspension(claim, true, r.Clock.Now())
	}
	claim.Status.RetainedUntil = r.retention().End(claim)
	resealAfter := r.reseal(claim)
	written, err := claimstatus.Write(ctx, r.Clusters, before, claim, runtime)
	if err != nil {
		return reconcile.Result{}, err
	}
	if !written {
		return reconcile.Result{RequeueAfter: setup.Soon}, nil
	}
	observeExpiry(claim.Namespace, &before.Status, &claim.Status, expiry)
	if err := r.suspend(ctx, claim, s); err != nil {
		return reconcile.Result{}, err
	}
	next, after := r.due(claim, s, group, runtime)
	if abandoned, _ := r.abandoned(claim); abandoned && acquirerules.Withdrawable(claim) || next.Due() || next.Stop != nil {
		return reconcile.Result{RequeueAfter: atOnce}, nil
	}
	return reconcile.Result{RequeueAfter: setup.Soonest(after, resealAfter, saveAfter)}, nil
}

func runtimeOf(claim *v1alpha1.SandboxClaim) types.NamespacedName {
	return types.NamespacedName{Namespace: claim.Namespace, Name: claim.RuntimeName()}
}

// withSandbox returns a claim and its Sandbox. One transaction makes the two Bound and Ready, and each has a cache of its own. If only one of them
// shows it, the other is read again.
func (r *Reconciler) withSandbox(ctx context.Context, claim *v1alpha1.SandboxClaim) (*v1alpha1.SandboxClaim, *v1alpha1.Sandbox, error) {
	s, err := sandboxOf(ctx, r.Own, claim)
	switch {
	case s == nil && claim.Status.Suspension == nil:
	case s == nil, claim.Status.Phase == v1alpha1.PhaseBound && s.Status.ReadyAt == nil:
		s, err = sandboxOf(ctx, r.Own.Live, claim)
	case lifecycle.BoundWith(claim, s):
		var later *v1alpha1.SandboxClaim
		later, err = r.laterState(ctx, claim)
		if err == nil && s.IsFor(later) && later.Status.Phase == v1alpha1.PhaseBound {
			claim = later
		}
	}
	return claim, s, err
}

// laterState returns a claim whose change is probably on its way to the cache. It reads live only if that does not
// arrive within cacheSkew.
func (r *Reconciler) laterState(ctx context.Context, claim *v1alpha1.SandboxClaim) (*v1alpha1.SandboxClaim, error) {
	key := client.ObjectKeyFromObject(claim)
	cached := &v1alpha1.SandboxClaim{}
	changed := func(ctx context.Context) (bool, error) {
		err := r.Own.Get(ctx, key, cached)
		return cached.Status.Phase != claim.Status.Phase, err
	}
	if wait.PollUntilContextTimeout(ctx, setup.CachePoll, cacheSkew, false, changed) == nil {
		return cached, nil
	}
	live := &v1alpha1.SandboxClaim{}
	return live, r.Own.Live.Get(ctx, key, live)
}

// sandboxOf reads the Sandbox that the claim is bound to. It returns nil if there is none: the capacity controller then writes the claim's status.
func sandboxOf(ctx context.Context, from client.Reader, claim *v1alpha1.SandboxClaim) (*v1alpha1.Sandbox, error) {
	if claim.Status.SandboxName == "" {
		return nil, nil
	}
	s := &v1alpha1.Sandbox{}
	err := from.Get(ctx, client.ObjectKey{Namespace: claim.Namespace, Name: claim.Status.SandboxName}, s, client.UnsafeDisableDeepCopy)
	if apierrors.IsNotFound(err) || err == nil && (!s.IsFor(claim) || lifecycle.OnlyFilesLeft(s)) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("reading the Sandbox of claim %s/%s: %w", claim.Namespace, claim.Name, err)
	}
	return s, nil
}

// follow copies the Sandbox's status to the claim's, or marks the claim as Failed or suspended if that is due.
func (r *Reconciler) follow(claim *v1alpha1.SandboxClaim, s *v1alpha1.Sandbox, expiry lifecycle.Expiry) {
	now := metav1.MicroTime{Time: r.Clock.Now()}
	if s != nil {
		lifecycle.NoteDisruption(claim, s, now.Time)
		lifecycle.NoteHosts(claim, s)
		lifecycle.NoteAllocation(claim, s) // its pod may be a new one, or a release before 0.6.0 may have bound it
	}
	if expiry.Stop != nil {
		claim.Status.Stop = expiry.Stop
	}
	switch {
	case lifecycle.Terminal(claim.Status.Phase):
	case expiry.Suspend != nil:
		lifecycle.SetStatus(claim, *expiry.Suspend, now)
	case !lifecycle.Follows(claim, s):
	case s != nil:
		lifecycle.CopyIsolation(claim, s)
		lifecycle.SetStatus(claim, expiry.Instead(claim.Status.Phase, lifecycle.FollowFor(claim, s)), now)
	case expiry.Failed != nil:
		lifecycle.SetStatus(claim, *expiry.Failed, now)
	}
}

// finalize carries out the propagationPolicy with which the claim was deleted, and then removes its finalizer.
func (r *Reconciler) finalize(ctx context.Context, claim *v1alpha1.SandboxClaim) error {
	orphan := controllerutil.ContainsFinalizer(claim, v1alpha1.FinalizerOrphan)
	if !orphan && !controllerutil.ContainsFinalizer(claim, v1alpha1.FinalizerForeground) {
		return nil
	}
	s, err := sandboxOf(ctx, r.Own, claim)
	if err != nil {
		return err
	}
	if !orphan && s != nil {
		return nil // the event of the Sandbox's end queues the claim again
	}
	if s != nil {
		marked := s.DeepCopy()
		metav1.SetMetaDataAnnotation(&marked.ObjectMeta, v1alpha1.AnnotationKeep, claim.Name)
		if err := r.Own.Patch(ctx, marked, client.MergeFrom(s)); client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("marking Sandbox %s/%s to stay: %w", s.Namespace, s.Name, err)
		}
	}
	before := claim.DeepCopy()
	controllerutil.RemoveFinalizer(claim, v1alpha1.FinalizerOrphan)
	controllerutil.RemoveFinalizer(claim, v1alpha1.FinalizerForeground)
	patch := client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{})
	if err := r.Own.Patch(ctx, claim, patch); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("removing the finalizer of claim %s/%s: %w", claim.Namespace, claim.Name, err)
	}
	return nil
}
