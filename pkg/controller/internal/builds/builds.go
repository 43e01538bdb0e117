// Package builds carries out SandboxBuilds. It acquires a sandbox as any caller would, has its tool server run the
// steps, and creates the snapshots. The steps go on while no server leads. Package stages describes how a build with
// several stages runs.
//
// A build's files are uploaded to the snapshot store before it has a sandbox, because E2B's SDKs name the image only
// afterwards. An upload is a SandboxSnapshot with spec.files, so it shares the limits, expiry and finalizer of
// snapshots.
package builds

import (
	"context"
	"errors"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/keymutex"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/accounting"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/buildrules"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/tasks"
)

const (
	workers = 8
	// renewal is how often a running build acquires its sandbox again, which keeps that in use or in the queue.
	renewal = 5 * time.Second
	// byBuild indexes claims by the ID of the build whose sandbox they are.
	byBuild = "build"
)

// Reconciler reconciles SandboxBuilds.
type Reconciler struct {
	setup.Clusters
	steps tasks.Table[types.UID, snapshotapi.BuildState]
	// namespaces lets only one build of a namespace decide at a time, so that equal ones do the work once.
	namespaces keymutex.KeyMutex
}

var _ reconcile.Reconciler = &Reconciler{}

// Add adds the controller to the manager.
func Add(ctx context.Context, to setup.Clusters) error {
	if err := to.Own.Cache.IndexField(ctx, &v1alpha1.SandboxClaim{}, byBuild, buildOfClaim); err != nil {
		return fmt.Errorf("indexing claims by their builds: %w", err)
	}
	r := &Reconciler{Clusters: to, namespaces: keymutex.NewHashed(16 * workers)}
	ofClaim := func(_ context.Context, claim *v1alpha1.SandboxClaim) []reconcile.Request {
		return setup.Named(claim.Namespace, buildrules.BuildOfSession(claim.Spec.SessionID))
	}
	// Other changes may come from the build's own acquires, and must not cause the next one.
	phaseChanged := predicate.TypedFuncs[*v1alpha1.SandboxClaim]{
		UpdateFunc: func(e event.TypedUpdateEvent[*v1alpha1.SandboxClaim]) bool {
			return e.ObjectOld.Status.Phase != e.ObjectNew.Status.Phase
		},
	}
	err := builder.ControllerManagedBy(to.Manager).Named("builds").WithOptions(to.Options(workers)).
		WatchesRawSource(setup.Watch(to.Own.Cache, &v1alpha1.SandboxBuild{}, r.withFollowers, nil)).
		WatchesRawSource(setup.Watch(to.Own.Cache, &v1alpha1.SandboxClaim{}, ofClaim, nil, phaseChanged)).
		WatchesRawSource(setup.Watch(to.Own.Cache, &v1alpha1.SandboxSnapshot{}, r.awaiting, nil)).
		WatchesRawSource(&r.steps).
		Complete(r)
	if err != nil {
		return fmt.Errorf("building the controller of builds: %w", err)
	}
	return nil
}

func buildOfClaim(claim client.Object) []string {
	if id := buildrules.BuildOfSession(claim.(*v1alpha1.SandboxClaim).Spec.SessionID); id != "" {
		return []string{id}
	}
	return nil
}

func (r *Reconciler) withFollowers(ctx context.Context, build *v1alpha1.SandboxBuild) []reconcile.Request {
	follows := func(other *v1alpha1.SandboxBuild) bool { return other.Status.Follows == build.Name }
	return append(setup.Itself(ctx, build), r.running(ctx, build.Namespace, follows)...)
}

func (r *Reconciler) awaiting(ctx context.Context, snapshot *v1alpha1.SandboxSnapshot) []reconcile.Request {
	if snapshot.Spec.Template == nil {
		return setup.Named(snapshot.Namespace, snapshot.Labels[buildrules.StageOfLabel])
	}
	hasKey := func(build *v1alpha1.SandboxBuild) bool { return build.Status.Key == snapshot.Spec.Template.Key }
	return r.running(ctx, snapshot.Namespace, hasKey)
}

// running returns the requests for some of the running builds of a namespace.
func (r *Reconciler) running(ctx context.Context, namespace string,
	wanted func(*v1alpha1.SandboxBuild) bool) (requests []reconcile.Request) {
	var all v1alpha1.SandboxBuildList
	_ = r.Own.Cache.List(ctx, &all, client.InNamespace(namespace), client.UnsafeDisableDeepCopy) // their renewal follows
	for _, build := range setup.Pointers(all.Items) {
		if build.Status.Phase == v1alpha1.SnapshotRunning && wanted(build) {
			requests = append(requests, setup.Itself(ctx, build)...)
		}
	}
	return requests
}

// Reconcile reconciles one build.
func (r *Reconciler) Reconcile(ctx context.Context, request reconcile.Request) (result reconcile.Result, err error) {
	r.namespaces.LockKey(request.Namespace)
	defer func() { _ = r.namespaces.UnlockKey(request.Namespace) }() // it never fails
	build := &v1alpha1.SandboxBuild{}
	switch err = r.Own.Get(ctx, request.NamespacedName, build); {
	case apierrors.IsNotFound(err):
		err = r.cleanUp(ctx, request)
	case err != nil:
		return result, fmt.Errorf("reading a build: %w", err)
	case build.Status.Phase.Ended() || build.Spec.Recipe == nil:
		if err = r.cleanUp(ctx, request); err == nil {
			result, err = r.expire(ctx, build)
		}
	default:
		result.RequeueAfter = renewal
		if err = r.endSandboxes(ctx, request, buildrules.StageSession(build)); err == nil {
			err = r.advance(ctx, build)
		}
	}
	if apierrors.IsConflict(err) || apierrors.IsNotFound(err) {
		return reconcile.Result{RequeueAfter: setup.Soon}, nil
	}
	if err != nil {
		return reconcile.Result{}, err
	}
	return result, nil
}

// cleanUp deletes the sandbox of a build that is over, and the archives of its stages.
func (r *Reconciler) cleanUp(ctx context.Context, build reconcile.Request) error {
	r.steps.Forget(build.NamespacedName)
	var archives v1alpha1.SandboxSnapshotList
	err := r.Own.List(ctx, &archives, client.InNamespace(build.Namespace),
		client.MatchingLabels{buildrules.StageOfLabel: build.Name})
	for _, archive := range setup.Pointers(archives.Items) {
		if archive.DeletionTimestamp == nil {
			err = errors.Join(err, client.IgnoreNotFound(r.Own.Delete(ctx, archive)))
		}
	}
	return errors.Join(err, r.endSandboxes(ctx, build, ""))
}

func (r *Reconciler) endSandboxes(ctx context.Context, build reconcile.Request, exceptSession string) error {
	cause := accounting.Because(accounting.BuildEnded, "build %s no longer needs it", build.Name)
	var claims v1alpha1.SandboxClaimList
	err := r.Own.List(ctx, &claims, client.InNamespace(build.Namespace), client.MatchingFields{byBuild: build.Name})
	for _, claim := range setup.Pointers(claims.Items) {
		if claim.DeletionTimestamp == nil && claim.Spec.SessionID != exceptSession {
			deleteErr := r.Own.Delete(accounting.WithCause(ctx, cause), claim, client.Preconditions{UID: &claim.UID})
			err = errors.Join(err, client.IgnoreNotFound(deleteErr))
		}
	}
	return err
}

func (r *Reconciler) expire(ctx context.Context, build *v1alpha1.SandboxBuild) (reconcile.Result, error) {
	if build.Status.ExpiresAt == nil {
		return reconcile.Result{}, nil
	}
	if left := build.Status.ExpiresAt.Sub(r.Clock.Now()); left > 0 {
		return reconcile.Result{RequeueAfter: left}, nil
	}
	return reconcile.Result{}, r.Own.Delete(ctx, build, setup.AsRead(build))
}
