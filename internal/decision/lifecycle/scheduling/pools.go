package scheduling

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/connections"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/kstatus"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/sandboxspec"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/mounts"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/reuse"
)

const (
	// PoolWindow is for how long a new claim counts towards the size of a pool with maxReplicas.
	PoolWindow = time.Minute

	// refillPause is for how long a pool that was full waits before it creates Sandboxes for those that claims have taken. Many claims may come at once,
	// and would be answered later if the cluster were busy with new sandboxes. The time that it counts from is stored in whole seconds.
	refillPause = 2 * time.Second

	// stallTimeout is for how long a pool may be unable to fill before it is Stalled. Helm gives up on a Stalled object
	// at once, and creates a pool before its ToolRegistry.
	stallTimeout = time.Minute

	firstPoolPause   = 10 * time.Second
	longestPoolPause = 5 * time.Minute
)

// Pool is a SandboxPool, and what is known about the sandbox that it is for.
type Pool struct {
	Object *v1alpha1.SandboxPool
	// Class and Request are what Decide resolves to Wanted. Class is nil for a pool that is refused, and for an Agent's.
	Class   *v1alpha1.SandboxClassSpec
	Request sandboxspec.Request
	// Wanted is the spec of its Sandboxes. It stays nil if the pool can have none: then Reason and Message say why.
	Wanted          *v1alpha1.SandboxSpec
	Reason, Message string
	// Arrivals is how many claims for the sandbox were created within PoolWindow. Only a pool with maxReplicas needs it.
	Arrivals int
}

// PoolPlan is the decision about a pool.
type PoolPlan struct {
	Pool
	// Target is how many Sandboxes should be free.
	Target int
	// Create is how many Sandboxes are to be created now.
	Create int
	// Delete are the Sandboxes that are to be deleted now.
	Delete []*v1alpha1.Sandbox
	// Status is the new status, in which Ready is to replace the condition of its type.
	Status v1alpha1.SandboxPoolStatus
	Ready  metav1.Condition
	// Recheck is after how long to decide again, even if nothing changes; zero if there is no need.
	Recheck time.Duration

	pauses bool // it waits before it creates Sandboxes for those that claims have taken
}

// PoolClass returns the class of a pool's sandbox; false if the registry is nil or does not declare that sandbox.
func PoolClass(pool *v1alpha1.SandboxPool, registry *omniav1alpha1.ToolRegistry) (v1alpha1.ClassReference, bool) {
	if registry == nil {
		return v1alpha1.ClassReference{}, false
	}
	declared, found := registry.Sandbox(pool.Spec.Sandbox)
	return sandboxspec.ClassOf(declared), found
}

// PoolOf finds out which Sandboxes a pool has. registry is the ToolRegistry of the runtime; it and the runtime are nil if there is none.
func PoolOf(pool *v1alpha1.SandboxPool, runtime *omniav1alpha1.AgentRuntime, registry *omniav1alpha1.ToolRegistry, classes Classes) Pool {
	cannot := func(reason, format string, args ...any) Pool {
		return Pool{Object: pool, Reason: reason, Message: fmt.Sprintf(format, args...)}
	}
	owner := pool.Namespace + "/" + pool.RuntimeName()
	switch {
	case runtime == nil:
		return cannot(v1alpha1.ReasonAgentRuntimeNotFound, "AgentRuntime %s does not exist: create it", owner)
	case runtime.Invalid != "":
		return cannot(v1alpha1.ReasonInvalidConfiguration, "%s", runtime.Invalid)
	case !runtime.SandboxesEnabled():
		return cannot(v1alpha1.ReasonSandboxesDisabled, "AgentRuntime %s may not have sandboxes: set its spec.sandbox.enabled to true", owner)
	case registry == nil:
		return cannot(v1alpha1.ReasonUnknownSandbox, "%s", RegistryMissing(runtime))
	case registry.Invalid != "":
		return cannot(v1alpha1.ReasonInvalidConfiguration, "%s", registry.Invalid)
	}
	declared, found := registry.Sandbox(pool.Spec.Sandbox)
	if !found {
		return cannot(v1alpha1.ReasonUnknownSandbox, "ToolRegistry %s/%s does not declare sandbox %s: add it to its spec.sandboxes",
			registry.Namespace, registry.Name, pool.Spec.Sandbox)
	}
	ref := sandboxspec.ClassOf(declared)
	class := classes[ref]
	switch {
	case class == nil:
		return cannot(v1alpha1.ReasonClassNotFound, "%s", sandboxspec.ClassMissing(ref, pool.Namespace))
	case declared.TargetPath != "", !mounts.Plain(declared).Scratch():
		return cannot(v1alpha1.ReasonNotPoolable, "sandbox %s has a targetPath or the session's workspace, "+
			"so it must be created for a specific claim and cannot be pooled: delete the pool", pool.Spec.Sandbox)
	case lifecycle.HasWorkspace(class) && !lifecycle.PermitsMount(class, v1alpha1.MountRoleScratch):
		return cannot(v1alpha1.ReasonNotPoolable,
			"class %s does not offer the scratch mount, which pooled sandboxes need: add it to the class's spec.mounts", ref.Name)
	}
	return Pool{Object: pool, Class: class, Request: sandboxspec.Request{
		Namespace: pool.Namespace,
		Runtime:   &pool.Spec.AgentRuntimeRef, Sandbox: declared.Name, ClassRef: ref,
		Mount:       v1alpha1.SandboxMount{Role: v1alpha1.MountRoleScratch},
		Connections: connections.Resolve(class, runtime, declared),
	}}
}

// DecidePools decides about the pools of an Agent, whose specs are complete. It needs neither a runtime nor claims.
func (p Capacity) DecidePools() Decision {
	free := newFreeList(p.Sandboxes, p.Now)
	maybeUsed := free.remove(p.maybeUsed)
	pools := p.planPools(free, math.MaxInt32, math.MaxInt32)
	out := Decision{Pools: pools, Delete: append(maybeUsed, free.free...)}
	out.CreateVolume = p.missingVolume(out)
	return out
}

// Fitting gives the best free Sandbox that a session may get in place of a new one with this spec; nil if there is none.
func (p Capacity) Fitting(want *v1alpha1.SandboxSpec) *v1alpha1.Sandbox {
	free := newFreeList(p.Sandboxes, p.Now)
	free.remove(p.maybeUsed)
	return free.take(want)
}

func (p Capacity) maybeUsed(s *v1alpha1.Sandbox) bool {
	return s.CreationTimestamp.Time.Before(p.StoreSince)
}

// planPools decides about all pools of the runtime. available is how many Sandboxes may be created now, and
// availableSoon is how many may be created once the Sandboxes that are being deleted have gone.
func (p Capacity) planPools(free *freeList, available, availableSoon int) []PoolPlan {
	pools := slices.Clone(p.Pools)
	slices.SortFunc(pools, func(a, b Pool) int {
		return cmp.Or(a.Object.CreationTimestamp.Compare(b.Object.CreationTimestamp.Time), cmp.Compare(a.Object.Name, b.Object.Name))
	})
	oldest := map[string]string{} // the name of each sandbox's oldest pool
	held := make([][]*v1alpha1.Sandbox, len(pools))
	for i := range pools {
		pool := &pools[i]
		if pool.Class != nil {
			wanted, verdict := p.resolve(pool.Class, pool.Request)
			if verdict.Reason == string(v1alpha1.StatusReasonUserNotVerified) {
				verdict = lifecycle.Failed(v1alpha1.ReasonNotPoolable,
					"the sandbox has a perUser Connection, so it must be created for a specific user and cannot be pooled: delete the pool")
			}
			pool.Wanted, pool.Reason, pool.Message = wanted, verdict.Reason, verdict.Message
		}
		sandbox := pool.Object.Spec.Sandbox
		if other := oldest[sandbox]; other != "" {
			pool.Wanted, pool.Reason = nil, v1alpha1.ReasonPoolExists
			pool.Message = fmt.Sprintf("SandboxPool %s is for the same sandbox: delete one of the two", other)
		} else {
			oldest[sandbox] = pool.Object.Name
		}
		held[i] = free.remove(func(s *v1alpha1.Sandbox) bool {
			return s.Spec.PoolName == pool.Object.Name || wasUsed(s) && pool.Wanted != nil && upToDate(s, pool.Wanted)
		})
	}
	limits := p.poolLimits(pools, held, availableSoon)
	plans := make([]PoolPlan, 0, len(pools))
	for i, pool := range pools {
		plan := p.planPool(pool, held[i], available, limits[i])
		if pool.Reason == v1alpha1.ReasonWaitingForStorage {
			plan.recheckAfter(firstPoolPause) // no event tells when a quota allows the volume
		}
		available -= plan.Create
		plans = append(plans, plan)
	}
	return plans
}

// poolContents is the free Sandboxes of a pool, the most useful first.
type poolContents struct {
	ready, starting []*v1alpha1.Sandbox // with the spec that the pool wants
	failed          []*v1alpha1.Sandbox // with that spec too
	outdated        []*v1alpha1.Sandbox // Ready, but with another spec, because the class, a Connection, the ToolRegistry or the tools image has changed
	unwanted        []*v1alpha1.Sandbox // with another spec, and not Ready
}

// planPool gives a pool as many Sandboxes as it wants, up to limit.
func (p Capacity) planPool(pool Pool, free []*v1alpha1.Sandbox, available, limit int) PoolPlan {
	plan := PoolPlan{Pool: pool, Target: pool.target(), Status: *pool.Object.Status.DeepCopy()}
	has := p.sortContents(pool, free)
	failures := &plan.Status.Failures
	if len(has.ready)+len(has.unwanted) > 0 {
		*failures = 0 // the cause is gone, or may be
	}
	plan.Delete = has.unwanted
	usable := append(slices.Clone(has.ready), has.starting...)
	size := min(plan.Target, limit)
	missing := size - len(usable)
	if missing <= 0 {
		plan.Delete = append(plan.Delete, has.failed...)
		plan.Delete = append(plan.Delete, usable[size:]...) // the newest
	} else {
		plan.retryFailed(has.failed, p.Now)
	}
	create := missing
	switch {
	case missing <= 0, len(has.failed) > 0, slices.ContainsFunc(has.starting, p.holdsUpPool):
		create = 0
	case *failures > 0, !p.hasWorked(pool.Wanted, time.Time{}): // so a class that cannot work costs one Sandbox at a time
		create = max(1-len(has.starting), 0)
	}
	if create > 0 && pool.Wanted.Class.Reuse {
		lasting := max(missing-p.expectedBack(&plan, usable), 0)
		plan.pauses = create > lasting
		create = min(create, lasting)
	}
	if wait := pool.refillsAfter(p.Now); create > 0 && available > 0 && wait > 0 {
		create, plan.pauses = 0, true
		plan.recheckAfter(wait)
	}
	plan.Create = min(create, max(available, 0))
	// An outdated Sandbox stays until its successor is Ready, so that a change of the class can be taken back. It goes
	// sooner if the successor needs its capacity.
	spare := min(max(size-len(has.ready)-(create-plan.Create), 0), len(has.outdated))
	plan.Delete = append(plan.Delete, has.outdated[spare:]...)
	for _, s := range has.starting {
		plan.recheckAfter(reuse.FreedAt(s).Add(freeStartTimeout).Sub(p.Now))
	}
	has.ready = has.ready[:min(len(has.ready), limit)] // the others are being deleted
	plan.report(p, has, len(free), create > plan.Create || size < plan.Target)
	plan.reportReuse(has.ready)
	return plan
}

func (p Capacity) sortContents(pool Pool, free []*v1alpha1.Sandbox) poolContents {
	var out poolContents
	for _, s := range free {
		into := &out.starting
		switch of := usefulnessOf(s, p.Now); {
		case pool.Wanted == nil || !upToDate(s, pool.Wanted):
			into = &out.unwanted
			if of == usable {
				into = &out.outdated
			}
		case of == useless:
			into = &out.failed
		case of == usable:
			into = &out.ready
		}
		*into = append(*into, s)
	}
	return out
}

// target is how many Sandboxes should be free.
func (p Pool) target() int {
	spec := &p.Object.Spec
	least := int(ptr.Deref(spec.Replicas, 0))
	switch {
	case p.Wanted == nil:
		return 0
	case spec.MaxReplicas == nil:
		return least
	}
	return max(min(p.Arrivals, int(*spec.MaxReplicas)), least)
}

// refillsAfter is how long a pool that lacks Sandboxes must still wait before it creates some.
func (p Pool) refillsAfter(now time.Time) time.Duration {
	ready := v1alpha1.ReadyCondition(p.Object.Status.Conditions)
	switch {
	case ready.ObservedGeneration != p.Object.Generation: // somebody has scaled it
		return 0
	case ready.Reason == v1alpha1.ReasonPoolFull:
		return refillPause
	case ready.Reason == v1alpha1.ReasonRefilling:
		return min(ready.LastTransitionTime.Add(refillPause).Sub(now), refillPause) // the clocks of two leaders may differ
	}
	return 0
}

func (p Capacity) isStuck(s *v1alpha1.Sandbox) bool { return usefulnessOf(s, p.Now) == stuck }

// holdsUpPool says whether a Sandbox does not start, and others would not either. If another has started since, the cause may be one node.
func (p Capacity) holdsUpPool(s *v1alpha1.Sandbox) bool {
	return p.isStuck(s) && !p.hasWorked(&s.Spec, s.CreationTimestamp.Time)
}

// hasWorked says whether a Sandbox of the runtime with this spec became Ready after this time.
func (p Capacity) hasWorked(spec *v1alpha1.SandboxSpec, since time.Time) bool {
	worked := func(s *v1alpha1.Sandbox) bool {
		return s.Status.ReadyAt != nil && s.Status.ReadyAt.After(since) && upToDate(s, spec)
	}
	return slices.ContainsFunc(p.Sandboxes, worked) ||
		slices.ContainsFunc(p.Settled, func(one Settled) bool { return worked(one.Sandbox) })
}

// retryFailed deletes failed Sandboxes after a pause that grows with each, so that another can be created.
func (plan *PoolPlan) retryFailed(failed []*v1alpha1.Sandbox, now time.Time) {
	pause := longestPoolPause
	if before := plan.Status.Failures; before < 5 { // 10 s × 2⁵ is more than the longest
		pause = firstPoolPause << before
	}
	retried := false
	for _, s := range failed {
		left := v1alpha1.ReadyCondition(s.Status.Conditions).LastTransitionTime.Add(pause).Sub(now)
		if left <= 0 {
			plan.Delete, retried = append(plan.Delete, s), true
		} else {
			plan.recheckAfter(left)
		}
	}
	if retried {
		plan.Status.Failures++
	}
}

func (plan *PoolPlan) recheckAfter(left time.Duration) {
	plan.Recheck = lifecycle.Sooner(plan.Recheck, left)
}

// report sets the plan's status to what exists once the plan is carried out.
func (plan *PoolPlan) report(p Capacity, has poolContents, free int, full bool) {
	status, ready, condition := &plan.Status, len(has.ready), &plan.Ready
	status.Replicas = int32(free - len(plan.Delete) + plan.Create)
	status.ReadyReplicas = int32(min(ready, plan.Target))
	*condition = metav1.Condition{Type: v1alpha1.ConditionReady, Status: metav1.ConditionFalse, ObservedGeneration: plan.Object.Generation}
	stands := fmt.Sprintf("%d of %d Sandboxes stand free", status.ReadyReplicas, plan.Target)
	inTheWay := slices.IndexFunc(has.starting, p.isStuck)
	switch {
	case plan.Wanted == nil:
		condition.Reason, condition.Message = plan.Reason, plan.Message
	case ready >= plan.Target:
		condition.Status, condition.Reason, condition.Message = metav1.ConditionTrue, v1alpha1.ReasonPoolFull, stands
	case len(has.failed) > 0:
		condition.Reason, condition.Message = v1alpha1.ReasonBackOff, fmt.Sprintf("%s: %s; the pool will try again after a delay", stands, whyNot(has.failed[0]))
	case inTheWay >= 0:
		condition.Reason, condition.Message = v1alpha1.ReasonBackOff, fmt.Sprintf("%s: %s", stands, whyNot(has.starting[inTheWay]))
	case full:
		condition.Reason = v1alpha1.ReasonCeilingReached
		condition.Message = fmt.Sprintf(
			"%s, and AgentRuntime %s/%s has no capacity for more: raise its spec.sandbox.maxConcurrent of %d, or wait until sandboxes end",
			stands, plan.Object.Namespace, plan.Object.RuntimeName(), p.Runtime.MaxConcurrent())
	case plan.pauses:
		condition.Reason, condition.Message = v1alpha1.ReasonRefilling, stands+": claims have taken the others, and new ones are created in a moment"
	default:
		condition.Reason, condition.Message = v1alpha1.ReasonFilling, stands+": the others are being created"
	}
	condition.Message = lifecycle.ClipMessage(condition.Message)
}

// NewStatus returns the pool's status, once the plan has been carried out.
func (plan *PoolPlan) NewStatus(now time.Time) v1alpha1.SandboxPoolStatus {
	status, ready := *plan.Status.DeepCopy(), plan.Ready
	status.ObservedGeneration = plan.Object.Generation
	ready.LastTransitionTime = metav1.Time{Time: now} // which only counts if the condition's status changes
	left := stallTimeout
	if before := v1alpha1.ReadyCondition(status.Conditions); before.Status == metav1.ConditionFalse {
		left = before.LastTransitionTime.Add(stallTimeout).Sub(now)
	}
	progresses := []string{v1alpha1.ReasonPoolFull, v1alpha1.ReasonFilling, v1alpha1.ReasonRefilling}
	blocked := !slices.Contains(progresses, ready.Reason)
	if blocked {
		plan.recheckAfter(left)
	}
	kstatus.SetReady(&status.Conditions, ready, blocked && left <= 0)
	return status
}

// NotCreated reports that the API server refused to create a Sandbox of the pool.
func (plan *PoolPlan) NotCreated(refusal error) {
	plan.recheckAfter(firstPoolPause) // no event tells when the cause has gone
	plan.Ready.Status, plan.Ready.Reason = metav1.ConditionFalse, v1alpha1.ReasonPodRefused
	plan.Ready.Message = lifecycle.ClipMessage("a Sandbox cannot be created: " + refusal.Error())
}

// whyNot quotes why a Sandbox does not start.
func whyNot(s *v1alpha1.Sandbox) string {
	ready := v1alpha1.ReadyCondition(s.Status.Conditions)
	return fmt.Sprintf("Sandbox %s: %s: %s", s.Name, ready.Reason, ready.Message)
}
