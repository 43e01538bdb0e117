package capacity

import (
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	expiring "k8s.io/apimachinery/pkg/util/cache"
	"k8s.io/klog/v2"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/scheduling"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

// workers is how many runtimes are reconciled at once.
const workers = 8

// Add adds the controller to the manager.
func Add(ctx context.Context, to setup.Clusters) error {
	if err := setup.Fill(ctx, to.Host.Cache, &omniav1alpha1.ToolRegistry{}, &omniav1alpha1.Workspace{}, &corev1.PersistentVolumeClaim{}); err != nil {
		return err
	}
	r := &Reconciler{Clusters: to, nodeImages: expiring.NewExpiringWithClock(to.Clock)}
	err := builder.ControllerManagedBy(to.Manager).Named("places").WithOptions(to.Options(workers)).
		WatchesRawSource(setup.Watch(to.Own.Cache, &v1alpha1.SandboxClaim{}, runtimeOfClaim, waitingFirst,
			invalidating(&r.pairs, competes()), predicate.Not(boundFromStart()))).
		WatchesRawSource(setup.Watch(to.Own.Cache, &v1alpha1.Sandbox{}, runtimeOfSandbox, nil,
			invalidating(&r.pairs, affectsCapacity()), predicate.Not(setup.Taken()))).
		WatchesRawSource(setup.WatchBatched(to.Own.Cache, &v1alpha1.SandboxClaim{}, runtimeOfClaim, setup.TakenDelay,
			invalidating(&r.pairs, boundFromStart()))).
		WatchesRawSource(setup.WatchBatched(to.Own.Cache, &v1alpha1.Sandbox{}, runtimeOfSandbox, setup.TakenDelay,
			invalidating(&r.pairs, setup.Taken()))).
		WatchesRawSource(setup.WatchRuntimes(to.Host.Cache, setup.Itself)).
		WatchesRawSource(setup.Watch(to.Own.Cache, &v1alpha1.SandboxPool{}, runtimeOfPool, nil, predicate.TypedGenerationChangedPredicate[*v1alpha1.SandboxPool]{})).
		WatchesRawSource(setup.Watch(to.Own.Cache, &v1alpha1.SandboxClass{}, withPools[*v1alpha1.SandboxClass](r), nil, specChanged[*v1alpha1.SandboxClass]())).
		WatchesRawSource(setup.Watch(to.Own.Cache, &v1alpha1.ClusterSandboxClass{}, withPools[*v1alpha1.ClusterSandboxClass](r), nil, specChanged[*v1alpha1.ClusterSandboxClass]())).
		WatchesRawSource(setup.Watch(to.Own.Cache, &v1alpha1.Connection{}, withPools[*v1alpha1.Connection](r), nil, specChanged[*v1alpha1.Connection]())).
		WatchesRawSource(setup.Watch(to.Own.Cache, &v1alpha1.ConnectionSession{}, withPools[*v1alpha1.ConnectionSession](r), nil)).
		WatchesRawSource(setup.WatchCRD(to.Host.Cache, &omniav1alpha1.ToolRegistry{}, withPools[*omniav1alpha1.ToolRegistry](r), specChanged[*omniav1alpha1.ToolRegistry]())).
		WatchesRawSource(setup.Watch(to.Host.Cache, setup.Namespace(), withPools[*metav1.PartialObjectMetadata](r), nil, labelsChanged())).
		WatchesRawSource(setup.WatchCRD(to.Host.Cache, &omniav1alpha1.Workspace{}, r.ofWorkspace, specChanged[*omniav1alpha1.Workspace]())).
		WatchesRawSource(setup.Watch(to.Host.Cache, &corev1.PersistentVolumeClaim{}, r.onVolume, nil)).
		Complete(r)
	if err := errors.Join(err, r.addAgentPools()); err != nil {
		return fmt.Errorf("building the controller of places: %w", err)
	}
	return to.Manager.Add(gauges.CountedBy(r.collect))
}

// runtimeOfClaim returns no request for an enrolment, which takes no capacity.
func runtimeOfClaim(_ context.Context, claim *v1alpha1.SandboxClaim) []reconcile.Request {
	return setup.Named(claim.Namespace, claim.RuntimeName())
}

func runtimeOfSandbox(_ context.Context, s *v1alpha1.Sandbox) []reconcile.Request {
	return setup.Named(s.Namespace, s.RuntimeName())
}

// waitingFirst makes a new leader begin with the runtimes that have claims without a Sandbox.
func waitingFirst(claim *v1alpha1.SandboxClaim, listed bool) int {
	if listed && lifecycle.Admitted(claim) && !lifecycle.WaitsToWake(claim) {
		return setup.LowPriority
	}
	return setup.NormalPriority
}

// competes passes a claim if it is new, has ended, is suspended or resumed, fails to be suspended, was replaced by another of its
// name, or if somebody has removed the Sandbox's name from its status.
func competes() predicate.TypedPredicate[*v1alpha1.SandboxClaim] {
	live := func(c *v1alpha1.SandboxClaim) bool { return lifecycle.Live(c.Status.Phase, c.DeletionTimestamp != nil) }
	return predicate.TypedFuncs[*v1alpha1.SandboxClaim]{
		UpdateFunc: func(e event.TypedUpdateEvent[*v1alpha1.SandboxClaim]) bool {
			return live(e.ObjectOld) != live(e.ObjectNew) || e.ObjectOld.UID != e.ObjectNew.UID || lifecycle.Admitted(e.ObjectOld) && !lifecycle.Admitted(e.ObjectNew) ||
				lifecycle.IsSuspended(e.ObjectOld) != lifecycle.IsSuspended(e.ObjectNew) || lifecycle.Resuming(e.ObjectNew) ||
				lifecycle.Overdue(e.ObjectOld) != lifecycle.Overdue(e.ObjectNew)
		},
	}
}

// affectsCapacity passes a Sandbox whose pod has gone: its capacity is free, and its claim may need another Sandbox. It also passes a Sandbox of a pool
// that changes what is free, and those that a new leader finds free: their pool may have been deleted while nobody led.
func affectsCapacity() predicate.TypedPredicate[*v1alpha1.Sandbox] {
	return predicate.TypedFuncs[*v1alpha1.Sandbox]{
		CreateFunc: func(e event.TypedCreateEvent[*v1alpha1.Sandbox]) bool {
			return e.IsInInitialList && scheduling.IsFree(e.Object)
		},
		UpdateFunc: func(e event.TypedUpdateEvent[*v1alpha1.Sandbox]) bool {
			before, after := e.ObjectOld, e.ObjectNew
			if before.UID != after.UID || lifecycle.OnlyFilesLeft(before) != lifecycle.OnlyFilesLeft(after) || after.AtRest() {
				return true
			}
			if before.Spec.Reuses != after.Spec.Reuses ||
				after.Guarded() && (scheduling.IsFree(after) || lifecycle.LacksCapacity(after)) {
				return true
			}
			return scheduling.IsFree(before) && (!scheduling.IsFree(after) || before.Status.Phase != after.Status.Phase ||
				v1alpha1.ReadyCondition(before.Status.Conditions).Reason != v1alpha1.ReadyCondition(after.Status.Conditions).Reason)
		},
	}
}

// boundFromStart passes only new claims that have their Sandbox already.
func boundFromStart() predicate.TypedPredicate[*v1alpha1.SandboxClaim] {
	only := predicate.NewTypedPredicateFuncs(func(*v1alpha1.SandboxClaim) bool { return false })
	only.CreateFunc = func(e event.TypedCreateEvent[*v1alpha1.SandboxClaim]) bool {
		return !e.IsInInitialList && lifecycle.Admitted(e.Object)
	}
	return only
}

func runtimeOfPool(_ context.Context, pool *v1alpha1.SandboxPool) []reconcile.Request {
	return setup.Named(pool.Namespace, pool.RuntimeName())
}

// withPools returns the requests for the AgentRuntimes that have pools in the object's namespace, or in all if it has none, because the object may say what
// their Sandboxes are.
func withPools[T client.Object](r *Reconciler) func(context.Context, T) []reconcile.Request {
	return func(ctx context.Context, object T) []reconcile.Request {
		namespace := object.GetNamespace()
		if _, isNamespace := client.Object(object).(*metav1.PartialObjectMetadata); isNamespace {
			namespace = object.GetName()
		}
		return r.poolsIn(ctx, namespace)
	}
}

func (r *Reconciler) poolsIn(ctx context.Context, namespace string) []reconcile.Request {
	var pools v1alpha1.SandboxPoolList
	if err := r.Own.List(ctx, &pools, client.InNamespace(namespace), client.UnsafeDisableDeepCopy, client.DisableReadYourWritesConsistency); err != nil {
		klog.FromContext(ctx).Error(err, "Listing the SandboxPools that an event may affect", "namespace", namespace)
		return nil
	}
	var out []reconcile.Request
	for i := range pools.Items {
		out = append(out, runtimeOfPool(ctx, &pools.Items[i])...)
	}
	return out
}

func (r *Reconciler) ofWorkspace(ctx context.Context, workspace *omniav1alpha1.Workspace) []reconcile.Request {
	return r.needingStorage(ctx, workspace.Spec.Namespace.Name)
}

// onVolume is called for both states of a claim that has changed, and so also when it has lost its label.
func (r *Reconciler) onVolume(ctx context.Context, volume *corev1.PersistentVolumeClaim) []reconcile.Request {
	if volume.Name != workspacerules.VolumeName(volume.Namespace) && volume.Labels[v1alpha1.LabelMount] == "" {
		return nil
	}
	return r.needingStorage(ctx, volume.Namespace)
}

// needingStorage returns the requests for the AgentRuntimes of a namespace that have pools, or claims without a Sandbox.
func (r *Reconciler) needingStorage(ctx context.Context, namespace string) []reconcile.Request {
	var claims v1alpha1.SandboxClaimList
	if err := r.Own.List(ctx, &claims, client.InNamespace(namespace), client.UnsafeDisableDeepCopy, client.DisableReadYourWritesConsistency); err != nil {
		klog.FromContext(ctx).Error(err, "Listing the claims that may wait for a volume", "namespace", namespace)
	}
	out := r.poolsIn(ctx, namespace)
	for i := range claims.Items {
		if !lifecycle.Admitted(&claims.Items[i]) {
			out = append(out, runtimeOfClaim(ctx, &claims.Items[i])...)
		}
	}
	return out
}

// specChanged passes objects that are new, have another spec, or were deleted. Those that exist when the controller starts come with the pools.
func specChanged[T client.Object]() predicate.TypedPredicate[T] {
	return predicate.TypedFuncs[T]{
		CreateFunc: func(e event.TypedCreateEvent[T]) bool { return !e.IsInInitialList },
		UpdateFunc: predicate.TypedGenerationChangedPredicate[T]{}.Update,
	}
}

// labelsChanged passes Namespaces whose labels change, which the namespaceSelector of a class goes by.
func labelsChanged() predicate.TypedPredicate[*metav1.PartialObjectMetadata] {
	return predicate.TypedFuncs[*metav1.PartialObjectMetadata]{
		CreateFunc: func(event.TypedCreateEvent[*metav1.PartialObjectMetadata]) bool { return false },
		UpdateFunc: predicate.TypedLabelChangedPredicate[*metav1.PartialObjectMetadata]{}.Update,
		DeleteFunc: func(event.TypedDeleteEvent[*metav1.PartialObjectMetadata]) bool { return false },
	}
}
