// Package snapshots has the store take each SandboxSnapshot, deletes those that have expired or lost their name, and
// removes an archive once no claim needs it. It does not restore them: controller/sandboxes does.
//
// Two transfers must never write the same archive. A leader that finds a Running snapshot for which it has no transfer
// therefore fails the snapshot instead of starting again.
package snapshots

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	expiring "k8s.io/apimachinery/pkg/util/cache"
	"k8s.io/klog/v2"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/snapshotrules"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/internal/server/metrics"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/tasks"
)

const (
	workers = 8
	// replacementTime is how long a Failed claim that has gone still keeps its archive. An acquire deletes such a claim
	// just before it creates the replacement.
	replacementTime = 30 * time.Second
	// bySnapshot indexes claims by the IDs of the snapshots that they need, and byName snapshots by their name.
	bySnapshot = "snapshot"
	byName     = "name"

	reasonPathsOmitted = "PathsOmitted"
)

// Reconciler reconciles SandboxSnapshots.
type Reconciler struct {
	setup.Clusters
	transfers tasks.Transfers
	// accounting keeps two snapshots from both getting the last bytes of their namespace.
	accounting sync.Mutex
	// replaced has the UIDs of the snapshots that are kept for replacementTime.
	replaced *expiring.Expiring
}

var _ reconcile.Reconciler = &Reconciler{}

// Add adds the controller to the manager.
func Add(ctx context.Context, to setup.Clusters) error {
	if err := addIndexes(ctx, to); err != nil {
		return fmt.Errorf("indexing claims and snapshots: %w", err)
	}
	r := &Reconciler{Clusters: to, replaced: expiring.NewExpiringWithClock(to.Clock)}
	needsOthers := predicate.TypedFuncs[*v1alpha1.SandboxClaim]{
		UpdateFunc: func(e event.TypedUpdateEvent[*v1alpha1.SandboxClaim]) bool {
			return !slices.Equal(lifecycle.SnapshotsNeededBy(e.ObjectOld), lifecycle.SnapshotsNeededBy(e.ObjectNew))
		},
	}
	err := builder.ControllerManagedBy(to.Manager).Named("snapshots").WithOptions(to.Options(workers)).
		WatchesRawSource(setup.Watch(to.Own.Cache, &v1alpha1.SandboxSnapshot{}, setup.Itself, nil)).
		WatchesRawSource(setup.Watch(to.Own.Cache, &v1alpha1.SandboxClaim{}, r.snapshotsOf, nil, needsOthers)).
		WatchesRawSource(&r.transfers).
		Complete(r)
	if err != nil {
		return fmt.Errorf("building the controller of snapshots: %w", err)
	}
	return to.Manager.Add(gauges.CountedBy(r.collect))
}

func addIndexes(ctx context.Context, to setup.Clusters) error {
	ofClaim := func(o client.Object) []string { return lifecycle.SnapshotsNeededBy(o.(*v1alpha1.SandboxClaim)) }
	ofSnapshot := func(o client.Object) []string { return []string{o.(*v1alpha1.SandboxSnapshot).Spec.Name} }
	return errors.Join(
		to.Own.Cache.IndexField(ctx, &v1alpha1.SandboxClaim{}, bySnapshot, ofClaim),
		to.Own.Cache.IndexField(ctx, &v1alpha1.SandboxSnapshot{}, byName, ofSnapshot))
}

// snapshotsOf returns the requests for the snapshots that a claim has begun or ceased to need.
func (r *Reconciler) snapshotsOf(_ context.Context, claim *v1alpha1.SandboxClaim) (requests []reconcile.Request) {
	if claim.Spec.SnapshotRef != nil && claim.Status.Phase == v1alpha1.PhaseFailed {
		r.replaced.Set(claim.Spec.SnapshotRef.UID, nil, replacementTime)
	}
	for _, id := range lifecycle.SnapshotsNeededBy(claim) {
		requests = append(requests, setup.Named(claim.Namespace, id)...)
	}
	return requests
}

// Reconcile reconciles one snapshot.
func (r *Reconciler) Reconcile(ctx context.Context, request reconcile.Request) (result reconcile.Result, err error) {
	snapshot := &v1alpha1.SandboxSnapshot{}
	switch err = r.Own.Get(ctx, request.NamespacedName, snapshot); {
	case apierrors.IsNotFound(err):
		r.transfers.Forget(request.NamespacedName)
		return result, nil
	case err != nil:
		return result, fmt.Errorf("reading a snapshot: %w", err)
	case snapshot.DeletionTimestamp != nil:
		r.transfers.Forget(request.NamespacedName)
		result, err = r.finalize(ctx, snapshot)
	case snapshot.IsUpload():
		if err = r.account(ctx, snapshot); err == nil {
			result, err = r.retain(ctx, snapshot)
		}
	case snapshot.Status.Phase.Ended():
		r.transfers.Forget(request.NamespacedName)
		result, err = r.retain(ctx, snapshot)
	default:
		err = r.advance(ctx, snapshot)
	}
	if apierrors.IsConflict(err) || apierrors.IsNotFound(err) {
		return reconcile.Result{RequeueAfter: setup.Soon}, nil
	}
	return result, err
}

// advance starts a snapshot's transfer, or reports how that goes.
func (r *Reconciler) advance(ctx context.Context, snapshot *v1alpha1.SandboxSnapshot) error {
	key, before := client.ObjectKeyFromObject(snapshot), snapshot.Status.Phase
	if err := r.account(ctx, snapshot); err != nil {
		return err
	}
	if snapshot.Status.Phase.Ended() {
		metrics.Snapshots.WithLabelValues(snapshot.Status.Reason).Inc()
	}
	switch phase := snapshot.Status.Phase; {
	case phase == v1alpha1.SnapshotRunning && before != phase:
		r.transfers.Run(key, snapshot.UID, r.take(snapshot))
	case phase == v1alpha1.SnapshotReady && snapshot.Status.Message != "":
		r.recordOmitted(snapshot)
	case phase == v1alpha1.SnapshotFailed && before == v1alpha1.SnapshotRunning:
		r.transfers.Forget(key)
		if err := r.removeArchive(ctx, snapshot); err != nil { // its expiry tries again
			klog.FromContext(ctx).Error(err, "The archive of a failed snapshot was not removed", "snapshot", klog.KObj(snapshot))
		}
	}
	return nil
}

// recordOmitted records an Event on the origin's claim, because the snapshot of a fork is deleted at once.
func (r *Reconciler) recordOmitted(snapshot *v1alpha1.SandboxSnapshot) {
	origin := snapshot.Spec.Origin
	claim := metav1.ObjectMeta{Namespace: snapshot.Namespace, Name: origin.ClaimName, UID: origin.ClaimUID}
	r.Events.Record(setup.Event{
		Regarding: setup.Ref(&v1alpha1.SandboxClaim{ObjectMeta: claim}), Type: corev1.EventTypeWarning,
		Reason: reasonPathsOmitted, Action: setup.ActionReconcile, Note: snapshot.Status.Message,
	})
}

func (r *Reconciler) facts(snapshot *v1alpha1.SandboxSnapshot) snapshotrules.SnapshotFacts {
	return snapshotrules.SnapshotFacts{Snapshot: snapshot, Limits: r.Snapshots.SnapshotLimits, Now: r.Clock.Now()}
}

func (r *Reconciler) write(ctx context.Context, snapshot *v1alpha1.SandboxSnapshot, status v1alpha1.SandboxSnapshotStatus) error {
	if equality.Semantic.DeepEqual(snapshot.Status, status) {
		return nil
	}
	patch := client.MergeFromWithOptions(snapshot.DeepCopy(), client.MergeFromWithOptimisticLock{})
	snapshot.Status = status
	return r.Own.Patch(ctx, snapshot, patch)
}

// retain postpones the expiry of a finished snapshot that is in use, and deletes what has expired, or has lost its
// name or its claim.
func (r *Reconciler) retain(ctx context.Context, snapshot *v1alpha1.SandboxSnapshot) (_ reconcile.Result, err error) {
	if snapshot.Spec.Suspension && snapshot.Status.Phase == v1alpha1.SnapshotReady {
		if needed, err := r.isNeeded(ctx, snapshot); needed || err != nil {
			return reconcile.Result{}, err
		}
		return reconcile.Result{}, r.Own.Delete(ctx, snapshot, setup.AsRead(snapshot))
	}
	if err := r.deleteSuperseded(ctx, snapshot); err != nil {
		return reconcile.Result{}, err
	}
	facts := r.facts(snapshot)
	if facts.InUse, err = r.inUse(ctx, snapshot); err != nil {
		return reconcile.Result{}, err
	}
	next := facts.NextStatus()
	expired, after := facts.Expired(next)
	if expired {
		klog.FromContext(ctx).Info("Deleting a snapshot that has expired", "snapshot", klog.KObj(snapshot))
		return reconcile.Result{}, r.Own.Delete(ctx, snapshot, setup.AsRead(snapshot))
	}
	return reconcile.Result{RequeueAfter: after}, r.write(ctx, snapshot, next)
}

func (r *Reconciler) deleteSuperseded(ctx context.Context, snapshot *v1alpha1.SandboxSnapshot) error {
	if snapshot.Spec.Name == "" {
		return nil
	}
	var named v1alpha1.SandboxSnapshotList
	err := r.Own.List(ctx, &named, client.InNamespace(snapshot.Namespace), client.MatchingFields{byName: snapshot.Spec.Name})
	_, superseded := snapshotrules.SplitSuperseded(setup.Pointers(named.Items))
	for _, older := range superseded {
		err = errors.Join(err, client.IgnoreNotFound(r.Own.Delete(ctx, older, client.Preconditions{UID: &older.UID})))
	}
	return err
}

func (r *Reconciler) inUse(ctx context.Context, snapshot *v1alpha1.SandboxSnapshot) (bool, error) {
	var claims v1alpha1.SandboxClaimList
	err := r.Own.List(ctx, &claims, client.InNamespace(snapshot.Namespace),
		client.MatchingFields{bySnapshot: snapshot.Name}, client.Limit(1), client.UnsafeDisableDeepCopy)
	return len(claims.Items) > 0, err
}

// isNeeded reports whether a claim needs the archive of a snapshot that no further claim can start from. The cache may
// still lack the last one that has.
func (r *Reconciler) isNeeded(ctx context.Context, snapshot *v1alpha1.SandboxSnapshot) (bool, error) {
	if snapshot.Status.Phase != v1alpha1.SnapshotReady {
		return false, nil
	}
	if used, err := r.inUse(ctx, snapshot); used || err != nil {
		return used, err
	}
	uses := func(claim v1alpha1.SandboxClaim) bool {
		return slices.Contains(lifecycle.SnapshotsNeededBy(&claim), snapshot.Name)
	}
	if snapshot.Spec.Suspension {
		var origin v1alpha1.SandboxClaim
		key := client.ObjectKey{Namespace: snapshot.Namespace, Name: snapshot.Spec.Origin.ClaimName}
		err := r.Own.Live.Get(ctx, key, &origin)
		return uses(origin), client.IgnoreNotFound(err)
	}
	var claims v1alpha1.SandboxClaimList
	err := r.Own.Live.List(ctx, &claims, client.InNamespace(snapshot.Namespace),
		client.MatchingFields{"spec.agentRuntimeRef.name": snapshot.RuntimeName()})
	return slices.ContainsFunc(claims.Items, uses), err
}

// finalize removes the archive of a snapshot that is being deleted, and then its finalizer.
func (r *Reconciler) finalize(ctx context.Context, snapshot *v1alpha1.SandboxSnapshot) (reconcile.Result, error) {
	if !controllerutil.ContainsFinalizer(snapshot, v1alpha1.FinalizerArchive) {
		return reconcile.Result{}, nil
	}
	if needed, err := r.isNeeded(ctx, snapshot); needed || err != nil {
		return reconcile.Result{}, err // the end of the claim queues the snapshot again
	}
	if _, kept := r.replaced.Get(snapshot.UID); kept {
		return reconcile.Result{RequeueAfter: replacementTime}, nil
	}
	if wait := snapshotrules.UntilArchiveSettles(snapshot, r.Clock.Now()); wait > 0 {
		return reconcile.Result{RequeueAfter: wait}, nil
	}
	err := r.removeArchive(ctx, snapshot)
	unreachable := errors.Is(err, snapshotapi.ErrNoStore) || snapshotapi.CauseOf(err) == snapshotapi.Busy
	if unreachable && snapshotrules.NeverStored(snapshot) {
		err = nil // a store that has never worked must not keep a namespace from being deleted
	}
	if err != nil {
		return reconcile.Result{}, err
	}
	patch := client.MergeFromWithOptions(snapshot.DeepCopy(), client.MergeFromWithOptimisticLock{})
	controllerutil.RemoveFinalizer(snapshot, v1alpha1.FinalizerArchive)
	return reconcile.Result{}, r.Own.Patch(ctx, snapshot, patch)
}

func (r *Reconciler) removeArchive(ctx context.Context, snapshot *v1alpha1.SandboxSnapshot) error {
	store, err := r.SnapshotStore(ctx)
	if err == nil {
		err = store.Delete(ctx, setup.ArchiveOf(snapshot))
	}
	if err != nil {
		return fmt.Errorf("removing the archive of snapshot %s/%s: %w", snapshot.Namespace, snapshot.Name, err)
	}
	return nil
}
