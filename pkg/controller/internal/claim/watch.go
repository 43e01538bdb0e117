package claim

import (
	"context"
	"fmt"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/klog/v2"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/format1"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

// workers is how many claims are reconciled at once.
const workers = 16

// Add adds the controller to the manager.
func Add(to setup.Clusters) error {
	r := &Reconciler{Clusters: to}
	// The context only matters for a cache that has started.
	err := to.Own.Cache.IndexField(context.Background(), &v1alpha1.SandboxClaim{}, bySession, sessionOfMember)
	if err != nil {
		return fmt.Errorf("indexing the members of groups: %w", err)
	}
	err = builder.ControllerManagedBy(to.Manager).Named("sandboxclaim").WithOptions(to.Options(workers)).
		WatchesRawSource(setup.Watch(to.Own.Cache, &v1alpha1.SandboxClaim{}, r.withGroup, waitedForFirst)).
		WatchesRawSource(setup.Watch(to.Own.Cache, &v1alpha1.Sandbox{}, boundClaim, readyFirst, affectsClaim())).
		WatchesRawSource(setup.Watch(to.Own.Cache, &v1alpha1.ProjectVersion{}, waitingToEnd, nil)).
		WatchesRawSource(setup.Watch(to.Own.Cache, &v1alpha1.SandboxSnapshot{}, waitingToSuspend, nil)).
		WatchesRawSource(&r.reports).
		WatchesRawSource(setup.WatchRuntimes(to.Host.Cache, r.claimsOf)).
		Complete(r)
	if err != nil {
		return fmt.Errorf("building the controller of claims: %w", err)
	}
	return to.Manager.Add(gauges.CountedBy(r.collect))
}

// waitedForFirst makes a new leader begin with the claims that an acquire may wait for.
func waitedForFirst(claim *v1alpha1.SandboxClaim, listed bool) int {
	settled := claim.Status.Phase == v1alpha1.PhaseBound || lifecycle.IsSuspended(claim) || lifecycle.Terminal(claim.Status.Phase)
	if listed && settled && claim.DeletionTimestamp == nil && !format1.NeedsMigration(claim) {
		return setup.LowPriority
	}
	return setup.NormalPriority
}

func boundClaim(_ context.Context, s *v1alpha1.Sandbox) []reconcile.Request {
	if s.Spec.ClaimRef == nil || s.Spec.Agent != nil {
		return nil
	}
	return setup.Named(s.Namespace, s.Spec.ClaimRef.Name)
}

func readyFirst(s *v1alpha1.Sandbox, listed bool) int {
	switch {
	case listed:
		return setup.LowPriority
	case s.Status.Phase == v1alpha1.SandboxReady:
		return setup.HighPriority
	}
	return setup.NormalPriority
}

// affectsClaim passes changes of a Sandbox's status, its deletion, and its binding, which the cache of claims may have shown first. A new Sandbox changes
// nothing for its claim, unless the watch was interrupted and the Sandbox already has another status.
func affectsClaim() predicate.TypedPredicate[*v1alpha1.Sandbox] {
	return predicate.TypedFuncs[*v1alpha1.Sandbox]{
		CreateFunc: func(e event.TypedCreateEvent[*v1alpha1.Sandbox]) bool {
			return e.IsInInitialList || v1alpha1.ReadyCondition(e.Object.Status.Conditions).Reason != v1alpha1.ReasonCreating
		},
		UpdateFunc: func(e event.TypedUpdateEvent[*v1alpha1.Sandbox]) bool {
			before, after := e.ObjectOld, e.ObjectNew
			return after.DeletionTimestamp != nil || !ptr.Equal(before.Spec.ClaimRef, after.Spec.ClaimRef) || !equality.Semantic.DeepEqual(before.Status, after.Status)
		},
	}
}

// claimsOf returns the requests for all claims of a runtime.
func (r *Reconciler) claimsOf(ctx context.Context, runtime *omniav1alpha1.AgentRuntime) []reconcile.Request {
	var claims v1alpha1.SandboxClaimList
	if err := r.Own.List(ctx, &claims, client.InNamespace(runtime.Namespace), client.MatchingFields{setup.ByRuntime: runtime.Name},
		client.UnsafeDisableDeepCopy, client.DisableReadYourWritesConsistency); err != nil {
		klog.FromContext(ctx).Error(err, "Finding the claims of an AgentRuntime that changed", "agentRuntime", klog.KObj(runtime))
		return nil
	}
	return setup.Each(claims.Items)
}
