package capacity

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/klog/v2"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/agentsession"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/scheduling"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/lookup"
)

// addAgentPools adds the controller of the pools of Agents. They compete with nothing, because their Sandboxes take no capacity. The controller of sessions binds
// them.
func (r *Reconciler) addAgentPools() error {
	own, ofAgent := r.Own.Cache, func(_ context.Context, object client.Object) []reconcile.Request {
		return setup.Named(object.GetNamespace(), object.(interface{ AgentName() string }).AgentName())
	}
	ofSandbox := func(ctx context.Context, s *v1alpha1.Sandbox) []reconcile.Request { return ofAgent(ctx, s) }
	controller := builder.ControllerManagedBy(r.Manager).Named("agent-pools").WithOptions(r.Options(workers)).
		WatchesRawSource(setup.Watch[client.Object](own, &v1alpha1.SandboxPool{}, ofAgent, nil, predicate.GenerationChangedPredicate{})).
		WatchesRawSource(setup.Watch(own, &v1alpha1.Sandbox{}, ofSandbox, nil, affectsCapacity(), predicate.Not(setup.Taken()))).
		WatchesRawSource(setup.WatchBatched(own, &v1alpha1.Sandbox{}, ofSandbox, setup.TakenDelay, setup.Taken())).
		WatchesRawSource(setup.WatchBatched[client.Object](own, &v1alpha1.AgentSession{}, ofAgent, setup.TakenDelay, specChanged[client.Object]())).
		WatchesRawSource(setup.Watch[client.Object](own, &v1alpha1.Agent{}, setup.Itself, nil, specChanged[client.Object]()))
	for _, kind := range []client.Object{&v1alpha1.TrustTier{}, &v1alpha1.SovereigntyPolicy{}, &v1alpha1.AgentRevocation{}} {
		controller.WatchesRawSource(setup.Watch(own, kind, r.agentsWithPools, nil, specChanged[client.Object]()))
	}
	return controller.Complete(reconcile.Func(r.reconcileAgent))
}

func (r *Reconciler) agentsWithPools(ctx context.Context, _ client.Object) (out []reconcile.Request) {
	var pools v1alpha1.SandboxPoolList
	if err := r.Own.List(ctx, &pools, client.UnsafeDisableDeepCopy, client.DisableReadYourWritesConsistency); err != nil {
		klog.FromContext(ctx).Error(err, "Listing the SandboxPools that an event may affect")
	}
	for i := range pools.Items {
		out = append(out, setup.Named(pools.Items[i].Namespace, pools.Items[i].AgentName())...)
	}
	return out
}

func (r *Reconciler) reconcileAgent(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
	p, err := r.decideForAgent(ctx, request.NamespacedName)
	if err != nil {
		return reconcile.Result{}, err
	}
	return r.carryOut(ctx, p)
}

// agentFacts is what decides about the pools of an Agent.
type agentFacts struct {
	pools       []*v1alpha1.SandboxPool
	sandboxes   []*v1alpha1.Sandbox
	governance  agentsession.Governance
	revocations []v1alpha1.AgentRevocation
	storage     workspacerules.Storage
	// arrivals is how many sessions arrived within lifecycle.PoolWindow, and firstLeaves after how long the first of them no longer counts.
	arrivals    int
	firstLeaves time.Duration
}

func (r *Reconciler) decideForAgent(ctx context.Context, agent types.NamespacedName) (*pass, error) {
	facts, err := r.gatherForAgent(ctx, agent)
	if err != nil {
		return nil, err
	}
	p := &pass{Decision: r.agentCapacity(agent.Namespace, facts).DecidePools(), requeueAfter: facts.firstLeaves}
	if p.CreateVolume != nil {
		facts.storage = lookup.CreateVolume(ctx, r.Clusters, p.CreateVolume)
		p.Decision = r.agentCapacity(agent.Namespace, facts).DecidePools()
	}
	if slices.ContainsFunc(p.Pools, func(plan scheduling.PoolPlan) bool { return plan.Reason == v1alpha1.ReasonNoWorkspaceStorage }) {
		p.requeueAfter = setup.Recheck
	}
	return p, nil
}

func (r *Reconciler) agentCapacity(namespace string, facts *agentFacts) scheduling.Capacity {
	capacity := scheduling.Capacity{Sandboxes: facts.sandboxes, Storage: facts.storage, Now: r.Clock.Now(), StoreSince: r.StoreSince}
	for _, object := range facts.pools {
		pool := r.Setting(namespace, facts.storage).PoolOf(object, facts.governance, facts.revocations)
		pool.Arrivals = facts.arrivals
		capacity.Pools = append(capacity.Pools, pool)
	}
	return capacity
}

func (r *Reconciler) gatherForAgent(ctx context.Context, agent types.NamespacedName) (_ *agentFacts, err error) {
	pools, sandboxes, ofAgent := &v1alpha1.SandboxPoolList{}, &v1alpha1.SandboxList{}, setup.OfAgent(agent)
	err = errors.Join(r.cacheSync.Wait(ctx, r.Own, &v1alpha1.Sandbox{}), r.Own.List(ctx, pools, ofAgent...), r.Own.List(ctx, sandboxes, ofAgent...))
	if err != nil {
		return nil, fmt.Errorf("listing the pools and the Sandboxes of Agent %s: %w", agent, err)
	}
	facts := &agentFacts{pools: livePools(pools), sandboxes: setup.Pointers(sandboxes.Items)}
	if facts.governance, err = r.Governance(ctx, r.Own, agent); err != nil {
		return nil, err
	}
	if facts.revocations, err = r.Revocations(ctx); err != nil {
		return nil, err
	}
	if slices.ContainsFunc(facts.pools, followsDemand) {
		if facts.arrivals, facts.firstLeaves, err = r.sessionsArrived(ctx, agent); err != nil {
			return nil, err
		}
	}
	if len(facts.pools) > 0 && facts.governance.NeedsVolume() {
		facts.storage, err = lookup.Volume(ctx, r.Clusters, agent.Namespace)
	}
	return facts, err
}

// sessionsArrived counts an Agent's sessions of the last lifecycle.PoolWindow, and returns after how long the first no longer counts. Nothing need be
// remembered, because sessions that have ended are kept.
func (r *Reconciler) sessionsArrived(ctx context.Context, agent types.NamespacedName) (count int, next time.Duration, err error) {
	var sessions v1alpha1.AgentSessionList
	if err := r.Own.List(ctx, &sessions, client.InNamespace(agent.Namespace), client.UnsafeDisableDeepCopy); err != nil {
		return 0, 0, fmt.Errorf("listing the sessions of Agent %s: %w", agent, err)
	}
	for _, s := range setup.Pointers(sessions.Items) {
		if left := scheduling.PoolWindow - r.Clock.Since(s.Status.QueuedAt.Time); left > 0 && s.AgentName() == agent.Name {
			count, next = count+1, setup.Soonest(next, left)
		}
	}
	return count, next, nil
}
