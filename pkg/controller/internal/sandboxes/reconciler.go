// Package sandboxes creates, repairs and deletes the objects of each Sandbox in the host cluster, and replaces a pod
// that is lost. internal/decision/hostobjects builds the objects, and internal/decision/lifecycle decides in which phase the Sandbox is. The
// package does not decide which claims get a Sandbox (the capacity controller does), and sends no write to a claim.
//
// steps.go lists the steps that keep a Sandbox running, in order. Each is a type in a package below internal, with its
// own caches and background tasks, and so are suspension and removal. The Reconciler writes the status after the last
// step, and when a step calls Work.Checkpoint.
package sandboxes

import (
	"context"
	"errors"
	"fmt"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	expiring "k8s.io/apimachinery/pkg/util/cache"
	utilerrors "k8s.io/apimachinery/pkg/util/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/internal/server/spans"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/proxies"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/cleaning"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/hosts"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/network"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/pods"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/readiness"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/removal"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/restore"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/rosters"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/services"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/step"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/suspension"
)

// Findings are what probes have found out about the cluster.
type Findings = step.Findings

// Reconciler reconciles Sandboxes.
type Reconciler struct {
	setup.Clusters
	steps []listedStep
	// deleted has a deletedClaim for each claim that was deleted within deletionTTL.
	deleted *expiring.Expiring

	network    *network.Step
	pods       *pods.Step
	services   *services.Step
	readiness  *readiness.Step
	cleaning   *cleaning.Step
	hosts      *hosts.Step
	rosters    *rosters.Step
	restore    *restore.Step
	suspension *suspension.Step
	removal    *removal.Step
}

var _ reconcile.Reconciler = &Reconciler{}

func newReconciler(to setup.Clusters, egress *proxies.Reconciler, found *Findings) *Reconciler {
	r := &Reconciler{Clusters: to, deleted: expiring.NewExpiringWithClock(to.Clock)}
	c := &r.Clusters
	r.network = network.New(c, egress, found)
	r.pods = pods.New(c, r.network, found)
	r.services = &services.Step{Clusters: c}
	r.readiness = readiness.New(c)
	r.cleaning = cleaning.New(c, egress)
	r.hosts = &hosts.Step{AskProxy: egress.ConfirmHosts}
	r.rosters = &rosters.Step{Clusters: c}
	r.restore = &restore.Step{Clusters: c, Pods: r.pods}
	r.suspension = &suspension.Step{Clusters: c}
	r.removal = &removal.Step{Clusters: c}
	r.steps = r.listSteps()
	return r
}

// Reconcile reconciles one Sandbox.
func (r *Reconciler) Reconcile(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
	s := &v1alpha1.Sandbox{}
	err := r.Own.Get(ctx, request.NamespacedName, s)
	if apierrors.IsNotFound(err) {
		r.cancelTasks(request.NamespacedName)
		return reconcile.Result{}, r.removal.RemoveLeftovers(ctx, request.NamespacedName)
	}
	if err != nil {
		return reconcile.Result{}, fmt.Errorf("reading a Sandbox: %w", err)
	}
	w := &step.Work{Sandbox: s, Stored: s.DeepCopy(), Clock: r.Clock}
	w.Checkpoint = func(ctx context.Context) error { return r.writeStatus(ctx, w) }
	switch err := r.advance(ctx, w); {
	case errors.Is(err, step.ErrChanged):
		return reconcile.Result{RequeueAfter: setup.Soon}, nil // usually the event of the change comes sooner
	case err != nil:
		return reconcile.Result{}, err
	}
	return reconcile.Result{RequeueAfter: w.RequeueAfter}, nil
}

// advance removes, releases, suspends or runs the Sandbox.
func (r *Reconciler) advance(ctx context.Context, w *step.Work) error {
	s := w.Sandbox
	if s.DeletionTimestamp != nil {
		r.cancelTasks(w.Key())
		r.pods.ResetBackoff(s)
		return r.removal.Finalize(ctx, w)
	}
	owner, ended, err := r.findOwner(ctx, w)
	switch {
	case err != nil:
		return err
	case ended:
		w.RequeueAfter = 0 // there is no owner to check again
		return r.release(ctx, w, owner)
	case s.Suspends():
		return r.suspend(ctx, w)
	case awaitsOthers(w):
		w.RequeueAfter = 0 // their write queues it
		return nil
	}
	return r.keepRunning(ctx, w)
}

// awaitsOthers reports whether the Sandbox must be left as it is until another controller writes to it.
func awaitsOthers(w *step.Work) bool {
	status := w.Sandbox.Status
	// It is deleted once its claim is Failed too, by its pool, or by its session.
	finished := status.Phase == v1alpha1.SandboxFailed || status.Exit != nil
	// Its operatingMode follows. Until then, its pod must not get its own snapshot.
	saved := w.Claim.Saved && w.Claim.Suspended && status.Restarts != nil
	return finished || saved
}

func (r *Reconciler) cancelTasks(key client.ObjectKey) {
	r.cleaning.Orders.Forget(key)
	r.hosts.Confirmations.Forget(key)
	r.rosters.Deliveries.Forget(key)
	r.restore.Restores.Forget(key)
}

// release deletes or frees a Sandbox whose claim or session no longer needs it.
func (r *Reconciler) release(ctx context.Context, w *step.Work, owner client.Object) error {
	if !w.Sandbox.Reusable() {
		return r.removal.Delete(ctx, w.Sandbox)
	}
	r.pods.ResetBackoff(w.Sandbox)
	r.restore.Restores.Forget(w.Key())
	return r.cleaning.Recycle(ctx, w, owner)
}

func (r *Reconciler) suspend(ctx context.Context, w *step.Work) error {
	r.hosts.Confirmations.Forget(w.Key())
	if err := r.suspension.Advance(ctx, w); err != nil {
		return err
	}
	return r.writeStatus(ctx, w)
}

// keepRunning gives the Sandbox its objects, and writes its status.
func (r *Reconciler) keepRunning(ctx context.Context, w *step.Work) (err error) {
	s := w.Sandbox
	w.Resumes = s.Status.Phase == v1alpha1.SandboxSuspended
	if w.Resumes {
		w.SetPhase(lifecycle.Assess(lifecycle.Observed{}))
	}
	ctx, span := r.JoinSandbox(ctx, s, spans.ReconcileSandbox)
	defer func() {
		span.Stands(string(s.UID), string(s.Status.Phase), v1alpha1.ReadyCondition(s.Status.Conditions).Reason)
		span.End(utilerrors.FilterOut(err, func(err error) bool { return errors.Is(err, step.ErrChanged) }))
	}()
	if err := r.runSteps(ctx, w); err != nil {
		return err
	}
	if err := r.writeStatus(ctx, w); err != nil {
		return err
	}
	r.hosts.SeekConfirmation(w.Stored)
	return nil
}

// writeStatus writes the status if it has changed.
func (r *Reconciler) writeStatus(ctx context.Context, w *step.Work) (err error) {
	next := w.Sandbox.Status
	if next.Phase == v1alpha1.SandboxPending {
		next.NodeName = w.Stored.Status.NodeName // not worth a write of its own
	}
	if equality.Semantic.DeepEqual(w.Stored.Status, next) {
		return nil
	}
	ctx, span := spans.Start(ctx, spans.WriteStatus)
	defer func() { span.End(err) }()
	if err := r.Own.Status().Patch(ctx, w.Sandbox, step.LockedPatch(w.Stored)); err != nil {
		return fmt.Errorf("writing the status of Sandbox %s: %w", w.Key(), step.AsChanged(err))
	}
	w.Sandbox.DeepCopyInto(w.Stored)
	return nil
}
