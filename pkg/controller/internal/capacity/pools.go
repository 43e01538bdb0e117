package capacity

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/uuid"
	"k8s.io/klog/v2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/connections"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/scheduling"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/reuse"
	"github.com/altairalabs/omnia-sandboxes/internal/server/metrics"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

// pools reads the runtime's pools, and what their sandboxes are. It adds their classes to capacity. It also returns after how long an arrival no longer
// counts; zero if that changes no pool.
func (r *Reconciler) pools(ctx context.Context, key types.NamespacedName, capacity *scheduling.Capacity) ([]scheduling.Pool, time.Duration, error) {
	var pools v1alpha1.SandboxPoolList
	if err := r.Own.List(ctx, &pools, client.InNamespace(key.Namespace), client.MatchingFields{setup.ByRuntime: key.Name}, client.UnsafeDisableDeepCopy); err != nil {
		return nil, 0, fmt.Errorf("listing the pools of AgentRuntime %s: %w", key, err)
	}
	items := livePools(&pools)
	if len(items) == 0 {
		r.arrivals.forget(key)
		return nil, 0, nil
	}
	registry, err := setup.ToolRegistry(ctx, r.Host, capacity.Runtime)
	if err != nil {
		return nil, 0, err
	}
	var counts map[string]int
	var next time.Duration
	if slices.ContainsFunc(items, followsDemand) {
		counts, next = r.arrivals.count(key, capacity, r.Clock.Now())
	}
	out := make([]scheduling.Pool, len(items))
	for i, pool := range items {
		if ref, declared := scheduling.PoolClass(pool, registry); declared {
			if err := r.readClass(ctx, key.Namespace, ref, capacity.Classes); err != nil {
				return nil, 0, err
			}
		}
		out[i] = scheduling.PoolOf(pool, capacity.Runtime, registry, capacity.Classes)
		out[i].Arrivals = counts[pool.Spec.Sandbox]
	}
	return out, next, nil
}

func livePools(list *v1alpha1.SandboxPoolList) []*v1alpha1.SandboxPool {
	return slices.DeleteFunc(setup.Pointers(list.Items), func(pool *v1alpha1.SandboxPool) bool { return pool.DeletionTimestamp != nil })
}

func followsDemand(pool *v1alpha1.SandboxPool) bool { return pool.Spec.MaxReplicas != nil }

// createBatch is how many Sandboxes one reconcile creates for a pool. Claims that arrive meanwhile wait for the next one.
const createBatch = 20

// applyPool carries out the decision about a pool.
func (r *Reconciler) applyPool(ctx context.Context, p *pass, plan *scheduling.PoolPlan) error {
	r.targets.set(plan.Object.UID, plan.Target)
	for _, s := range plan.Delete {
		if err := r.deleteFree(ctx, p, s); err != nil {
			return err
		}
	}
	created := 0
	for ; created < plan.Create; created++ {
		if created == createBatch || r.yields(p, &p.tidied) {
			p.unfinished.Store(true)
			break
		}
		s := hostobjects.NewSandbox(plan.Object.Namespace, uuid.NewUUID(), plan.Wanted)
		s.Spec.PoolName = plan.Object.Name
		err := r.create(ctx, s)
		if setup.Refused(err) {
			plan.NotCreated(err)
			break
		}
		if err != nil {
			return fmt.Errorf("creating a Sandbox for pool %s/%s: %w", plan.Object.Namespace, plan.Object.Name, err)
		}
		p.tidied.Add(1)
	}
	plan.Status.Replicas -= int32(plan.Create - created)
	return r.writePool(ctx, p, plan)
}

// deleteFree deletes a free Sandbox, unless it has changed since it was read: an acquire may have it by now.
func (r *Reconciler) deleteFree(ctx context.Context, p *pass, s *v1alpha1.Sandbox) error {
	if r.yields(p, &p.tidied) {
		return nil
	}
	if ref := s.Spec.ClaimRef; ref != nil && s.Reusable() { // the cache may not show yet that the claim has moved here
		claim := &v1alpha1.SandboxClaim{}
		err := r.Own.Live.Get(ctx, client.ObjectKey{Namespace: s.Namespace, Name: ref.Name}, claim)
		if client.IgnoreNotFound(err) != nil || claim.Status.SandboxName == s.Name {
			p.unfinished.Store(true)
			return err
		}
	}
	err := r.Own.Delete(ctx, s.DeepCopy(), setup.AsRead(s))
	switch {
	case apierrors.IsNotFound(err), apierrors.IsConflict(err):
		p.unfinished.Store(true)
	case err != nil:
		return fmt.Errorf("deleting free Sandbox %s/%s: %w", s.Namespace, s.Name, err)
	default:
		p.tidied.Add(1)
		klog.FromContext(ctx).V(2).Info("Deleted a free Sandbox", "sandbox", klog.KObj(s), "pool", s.Spec.PoolName)
		if s.Spec.Reuses > 0 && scheduling.IsFree(s) {
			metrics.DiscardedPods.WithLabelValues(string(reuse.Unused)).Inc()
		}
	}
	return nil
}

// needsPerson are the reasons of a pool that a person may have to resolve.
var needsPerson = sets.New(v1alpha1.ReasonBackOff, v1alpha1.ReasonAgentRuntimeNotFound, v1alpha1.ReasonSandboxesDisabled, v1alpha1.ReasonUnknownSandbox,
	v1alpha1.ReasonClassNotFound, v1alpha1.ReasonNotPoolable, v1alpha1.ReasonPoolExists, v1alpha1.ReasonPodRefused,
	v1alpha1.ReasonWaitingForStorage, v1alpha1.ReasonNoWorkspaceStorage, v1alpha1.ReasonAgentNotFound, v1alpha1.ReasonTierNotFound,
	v1alpha1.ReasonSovereigntyViolation, v1alpha1.ReasonTemplateNotBootstrapCapable, v1alpha1.ReasonAttestationFailed,
	v1alpha1.ReasonVolumeNotAllowed)

// writePool writes the pool's status if it changed, and records an Event when the pool begins to need a person.
func (r *Reconciler) writePool(ctx context.Context, p *pass, plan *scheduling.PoolPlan) error {
	before, after, ready := plan.Object, plan.Object.DeepCopy(), plan.Ready
	after.Status = plan.NewStatus(r.Clock.Now())
	if equality.Semantic.DeepEqual(before.Status, after.Status) {
		return nil
	}
	err := r.Own.Status().Patch(ctx, after, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{}))
	switch {
	case apierrors.IsNotFound(err), apierrors.IsConflict(err):
		p.unfinished.Store(true)
		return nil
	case err != nil:
		return fmt.Errorf("writing the status of SandboxPool %s/%s: %w", before.Namespace, before.Name, err)
	}
	if (needsPerson.Has(ready.Reason) || connections.IsRefusal(ready.Reason)) && ready.Reason != v1alpha1.ReadyCondition(before.Status.Conditions).Reason {
		r.Events.Record(setup.Event{Regarding: setup.Ref(before), Related: setup.RuntimeRef(p.runtime), Type: corev1.EventTypeWarning,
			Reason: ready.Reason, Action: setup.ActionReconcile, Note: ready.Message})
	}
	return nil
}
