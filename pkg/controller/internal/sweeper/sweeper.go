// Package sweeper deletes the WorkspaceDirectories of sessions that no longer exist. internal/decision/lifecycle decides when that is certain enough. The package
// removes no file: controller/workspace does, once a record is deleted.
package sweeper

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/klog/v2"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

// workers is few, because each question to session-api has side effects there.
const workers = 2

// Reconciler reconciles WorkspaceDirectories.
type Reconciler struct {
	setup.Clusters
	ask func(ctx context.Context, sessionURL, id string) (Answer, error)
	// due has the time of each record's next sweep, by its namespace and name.
	due sync.Map
}

var _ reconcile.Reconciler = &Reconciler{}

// Add adds the controller to the manager.
func Add(to setup.Clusters) error {
	comesOrGoes := predicate.TypedFuncs[*v1alpha1.SandboxClaim]{UpdateFunc: func(event.TypedUpdateEvent[*v1alpha1.SandboxClaim]) bool { return false }}
	err := builder.ControllerManagedBy(to.Manager).Named("sweeper").WithOptions(to.Options(workers)).
		WatchesRawSource(setup.Watch(to.Own.Cache, &v1alpha1.WorkspaceDirectory{}, setup.Itself, nil)).
		WatchesRawSource(setup.Watch(to.Own.Cache, &v1alpha1.SandboxClaim{}, setup.Itself, nil, comesOrGoes)).
		Complete(&Reconciler{Clusters: to, ask: NewSessionAPI().Ask})
	if err != nil {
		return fmt.Errorf("building the sweeper: %w", err)
	}
	return nil
}

// Reconcile notes whether a record's handle has a claim, and sweeps it every hour while it has none.
func (r *Reconciler) Reconcile(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
	key, record := request.NamespacedName, &v1alpha1.WorkspaceDirectory{}
	if err := r.Own.Get(ctx, key, record); err != nil || record.DeletionTimestamp != nil {
		r.due.Delete(key)
		return reconcile.Result{}, client.IgnoreNotFound(err)
	}
	before, status, now := record.DeepCopy(), &record.Status, r.Clock.Now()
	claimed, err := hasClaim(ctx, r.Own, key)
	if err == nil && !claimed && (status.EndedAt == nil || r.untilSweep(record) <= 0) {
		claimed, err = hasClaim(ctx, r.Own.Live, key) // the cache may lag behind
	}
	switch {
	case err != nil:
		return reconcile.Result{}, fmt.Errorf("looking for the claim of WorkspaceDirectory %s: %w", key, err)
	case claimed:
		r.due.Delete(key)
		status.EndedAt, status.HeldAt, status.Missing = nil, nil, nil
		return reconcile.Result{}, r.write(ctx, before, record)
	case status.EndedAt == nil:
		r.due.Delete(key)
		status.EndedAt = &metav1.MicroTime{Time: now}
	case r.untilSweep(record) <= 0:
		if deleted, err := r.sweep(ctx, record); err != nil || deleted {
			return reconcile.Result{}, err
		}
		r.due.Store(key, r.Clock.Now().Add(workspacerules.SweepInterval))
	}
	if err := r.write(ctx, before, record); err != nil {
		return reconcile.Result{}, err
	}
	return reconcile.Result{RequeueAfter: max(r.untilSweep(record), setup.Soon)}, nil
}

func hasClaim(ctx context.Context, from client.Reader, key types.NamespacedName) (bool, error) {
	err := from.Get(ctx, key, &v1alpha1.SandboxClaim{}, client.UnsafeDisableDeepCopy)
	return err == nil, client.IgnoreNotFound(err)
}

// untilSweep is how long it is until a record is swept next. A new leader counts whole hours from each record's end, and so does not ask about all at once.
func (r *Reconciler) untilSweep(record *v1alpha1.WorkspaceDirectory) time.Duration {
	now := r.Clock.Now()
	due, _ := r.due.LoadOrStore(client.ObjectKeyFromObject(record), now.Add(workspacerules.SweepInterval-now.Sub(record.Status.EndedAt.Time)%workspacerules.SweepInterval))
	return due.(time.Time).Sub(now)
}

// sweep deletes the record if its session has gone, and says whether it did. Otherwise it updates the status, and does not write it.
func (r *Reconciler) sweep(ctx context.Context, record *v1alpha1.WorkspaceDirectory) (bool, error) {
	state, err := r.sessionOf(ctx, record)
	if err != nil {
		klog.FromContext(ctx).Error(err, "Asking whether a session exists; its files stay", "workspaceDirectory", klog.KObj(record))
	}
	sweep := workspacerules.Sweep{Session: state, Retention: r.Workspaces.SessionRetention, Now: r.Clock.Now(), StoreSince: r.StoreSince}
	if !sweep.Decide(&record.Status) {
		return false, nil
	}
	// A record that is being deleted holds up its session's next claim, so it stays as long as its files do.
	var versions v1alpha1.ProjectVersionList
	if err := errors.Join(r.Confirm(ctx), r.Own.List(ctx, &versions, client.InNamespace(record.Namespace), client.UnsafeDisableDeepCopy)); err != nil {
		return false, fmt.Errorf("confirming that nothing needs WorkspaceDirectory %s/%s: %w", record.Namespace, record.Name, err)
	}
	if (workspacerules.Files{Versions: setup.Pointers(versions.Items), Now: sweep.Now}).Needed().Has(record.Spec.SessionPath) {
		return false, nil
	}
	switch err := r.Own.Delete(ctx, record, setup.AsRead(record)); {
	case err == nil:
		klog.FromContext(ctx).Info("Deleted the record of a session that has ended", "workspaceDirectory", klog.KObj(record), "session", record.Spec.SessionID)
	case !apierrors.IsNotFound(err) && !apierrors.IsConflict(err): // a conflict is a new claim, which wins
		return false, fmt.Errorf("deleting WorkspaceDirectory %s/%s: %w", record.Namespace, record.Name, err)
	}
	return true, nil
}

var states = map[Answer]workspacerules.SessionState{
	Held: workspacerules.SessionHeld, Unknowable: workspacerules.SessionUnknowable,
	Missing: workspacerules.SessionMissing, Doubtful: workspacerules.SessionDoubtful,
}

// sessionOf asks the session-api of the record's runtime.
func (r *Reconciler) sessionOf(ctx context.Context, record *v1alpha1.WorkspaceDirectory) (workspacerules.SessionState, error) {
	runtime, err := setup.AgentRuntime(ctx, r.Host, types.NamespacedName{Namespace: record.Namespace, Name: record.Spec.AgentRuntimeRef.Name})
	var all omniav1alpha1.WorkspaceList
	if err := errors.Join(err, r.Host.List(ctx, &all, client.UnsafeDisableDeepCopy)); err != nil {
		return workspacerules.SessionUnanswered, err
	}
	workspace, err := all.OwnerOf(record.Namespace)
	if err != nil {
		return workspacerules.SessionUnanswered, err
	}
	if workspace != nil && workspace.Invalid != "" || runtime != nil && runtime.Invalid != "" {
		return workspacerules.SessionUnanswered, errors.New("the AgentRuntime or its Workspace is invalid, so its session-api is not known")
	}
	if workspace.SessionURL(runtime) == "" {
		return workspacerules.SessionUnknowable, nil
	}
	answer, err := r.ask(ctx, workspace.SessionURL(runtime), record.Spec.SessionID)
	return states[answer], err
}

// write writes the record's status if it changed. If the record has changed too, the event of that queues it again.
func (r *Reconciler) write(ctx context.Context, before, record *v1alpha1.WorkspaceDirectory) error {
	if equality.Semantic.DeepEqual(before.Status, record.Status) {
		return nil
	}
	err := r.Own.Patch(ctx, record, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{}))
	if client.IgnoreNotFound(err) != nil && !apierrors.IsConflict(err) {
		return fmt.Errorf("writing the status of WorkspaceDirectory %s/%s: %w", record.Namespace, record.Name, err)
	}
	return nil
}
