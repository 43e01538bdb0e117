package scheduling

import (
	"slices"
	"sync"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/types"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/reuse"
)

// The package reuse decides about one pod. This file fits reused pods into phases, the queue and pools.

const (
	// handoverWait is how long a new claim may wait for the Sandbox of an ended one to become free.
	handoverWait = 5 * time.Second
	// shortTask is for how long a pool expects a reusable Sandbox to come back, instead of replacing it.
	shortTask = 30 * time.Second
)

func wasUsed(s *v1alpha1.Sandbox) bool { return s.Spec.Reuses > 0 }

// unblock serves the claims whose pods lack capacity, the oldest first. Otherwise newer claims would keep taking the
// pods that hold it. Such a claim moves to a reused Sandbox that fits, or else one is deleted for it.
func (p Capacity) unblock(bound map[types.UID]*v1alpha1.Sandbox, free *freeList, out *Decision) {
	if !slices.ContainsFunc(free.free, wasUsed) {
		return
	}
	blocked := slices.DeleteFunc(slices.Clone(p.Claims), func(claim *v1alpha1.SandboxClaim) bool {
		state, _ := lifecycle.StateOf(claim)
		s := bound[claim.UID]
		return state != v1alpha1.StateStarting || s == nil || s.Name != claim.Status.SandboxName || !lifecycle.LacksCapacity(s)
	})
	slices.SortFunc(blocked, byAge)
	ending := 0
	for _, s := range p.Sandboxes {
		if p.isEnding(s) && s.Status.Use != nil {
			ending++
		}
	}
	for _, claim := range blocked {
		if placement, moved := move(claim, bound[claim.UID], free); moved {
			out.Placements = append(out.Placements, placement)
		} else if ending > 0 {
			ending--
		} else {
			out.Delete = append(out.Delete, free.dropUsed()...)
		}
	}
}

// move gives a claim a free Sandbox in place of its own, which has no running pod. The next decision deletes that.
func move(claim *v1alpha1.SandboxClaim, own *v1alpha1.Sandbox, free *freeList) (_ Placement, moved bool) {
	want := own.Spec
	want.OperatingMode = ""
	i := slices.IndexFunc(free.free, func(s *v1alpha1.Sandbox) bool {
		return s.Reusable() && (s.Status.Phase == v1alpha1.SandboxReady || s.Unclean()) && Fits(s, &want)
	})
	if i < 0 && claim.Status.BoundAt == nil {
		i = free.findForImage(&want)
	}
	if i < 0 {
		return Placement{}, false
	}
	s := free.takeAt(i)
	if s.Unclean() && claim.Status.BoundAt != nil {
		// It waits as it is, because only with a Sandbox that was Ready can it be suspended again instead of failing.
		ready := v1alpha1.ReadyCondition(claim.Status.Conditions)
		verdict := lifecycle.Verdict{Phase: claim.Status.Phase, Reason: ready.Reason, Message: ready.Message}
		return Placement{Claim: claim, Verdict: verdict, reserves: true}, true
	}
	placement := assign(claim, s, &want)
	placement.Leaves = own
	return placement, true
}

// boundReusable returns the running reusable Sandboxes that are bound and not Settled, each with its claim. That is nil
// if it has ended.
func (p Capacity) boundReusable() (out []Settled) {
	claims := sync.OnceValue(func() map[types.UID]*v1alpha1.SandboxClaim {
		live := map[types.UID]*v1alpha1.SandboxClaim{}
		for _, claim := range p.Claims {
			if _, isLive := lifecycle.StateOf(claim); isLive {
				live[claim.UID] = claim
			}
		}
		return live
	})
	for _, s := range p.Sandboxes {
		orphaned := s.Annotations[v1alpha1.AnnotationKeep] != ""
		if s.Reusable() && s.Spec.ClaimRef != nil && s.DeletionTimestamp == nil && !s.Suspends() && !orphaned {
			out = append(out, Settled{claims()[s.Spec.ClaimRef.UID], s})
		}
	}
	return out
}

// aboutToBeFree returns the reusable Sandboxes whose claims have just ended.
func (p Capacity) aboutToBeFree() *freeList {
	soon := &freeList{now: p.Now}
	for _, one := range p.boundReusable() {
		if one.Claim == nil && one.Sandbox.Status.Phase == v1alpha1.SandboxReady {
			soon.free = append(soon.free, one.Sandbox)
		}
	}
	return soon
}

// awaitsHandover reports whether a claim should wait for one of those instead of getting a new pod. A caller that ends
// one task and starts the next is faster than the controllers.
func (p Capacity) awaitsHandover(placement Placement, soon *freeList) bool {
	isNew := p.Now.Sub(lifecycle.AskedAt(placement.Claim)) < handoverWait
	return placement.Create != nil && isNew && soon.take(placement.Create) != nil
}

// expectedBack returns how many Sandboxes that a pool wants are with claims that may be short, or between two such
// claims, besides those that it has. If it replaced them, each task would still cost a new pod.
func (p Capacity) expectedBack(plan *PoolPlan, has []*v1alpha1.Sandbox) (count int) {
	expect := func(s *v1alpha1.Sandbox, left time.Duration) {
		if left > 0 && s.Reusable() && reuse.Unavailability(s) == nil &&
			(upToDate(s, plan.Wanted) || fitsWithImage(s, plan.Wanted)) {
			count++
			plan.recheckAfter(left)
		}
	}
	for _, pairs := range [][]Settled{p.boundReusable(), p.Settled} {
		for _, one := range pairs {
			left := shortTask
			if one.Claim != nil && one.Claim.Status.BoundAt != nil {
				left -= p.Now.Sub(one.Claim.Status.BoundAt.Time)
			}
			expect(one.Sandbox, left)
		}
	}
	for _, s := range p.Sandboxes {
		if IsFree(s) && !slices.Contains(has, s) { // it has another image, or this decision assigns it
			expect(s, p.lingers(s))
		}
	}
	return count
}

// lingers returns how much longer a free Sandbox stays if no pool wants it.
func (p Capacity) lingers(s *v1alpha1.Sandbox) time.Duration {
	if !wasUsed(s) || usefulnessOf(s, p.Now) > starts {
		return 0
	}
	return reuse.FreedAt(s).Add(reuse.Linger).Sub(p.Now)
}

// linger returns those of some unwanted Sandboxes that are to be deleted now, and notes when the next is due.
func (p Capacity) linger(unwanted []*v1alpha1.Sandbox, out *Decision) []*v1alpha1.Sandbox {
	return slices.DeleteFunc(unwanted, func(s *v1alpha1.Sandbox) bool {
		left := p.lingers(s)
		out.Recheck = lifecycle.Sooner(out.Recheck, left)
		return left > 0
	})
}

// reportReuse copies the conditions about reuse from a pool's Sandboxes.
func (plan *PoolPlan) reportReuse(ready []*v1alpha1.Sandbox) {
	plan.copyCondition(ready, v1alpha1.ConditionReuseUnavailable)
	plan.copyCondition(ready, v1alpha1.ConditionImageChangeUnavailable)
}

func (plan *PoolPlan) copyCondition(ready []*v1alpha1.Sandbox, condition string) {
	for _, s := range ready {
		if found := apimeta.FindStatusCondition(s.Status.Conditions, condition); found != nil {
			copied := *found
			copied.ObservedGeneration = plan.Object.Generation
			apimeta.SetStatusCondition(&plan.Status.Conditions, copied)
			return
		}
	}
	if len(ready) > 0 || plan.Target == 0 { // an exhausted pool knows nothing new
		apimeta.RemoveStatusCondition(&plan.Status.Conditions, condition)
	}
}
