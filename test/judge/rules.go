package judge

import (
	"slices"
	"time"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

const (
	// Lag is how long a server may go by what was changed, and an event be on its way.
	Lag = 5 * time.Second
	// Look is when to look again where no event tells.
	Look = 100 * time.Millisecond
)

// checkState holds one state of a claim against the one before it, which is nil for a new claim.
func (e *Events) checkState(before, now *Claim) {
	if before == nil {
		e.checkNew(now)
		return
	}
	was, is := before.Status, now.Status
	tookFree := e.Reuse && was.Phase == "" && is.Phase == v1alpha1.PhaseBound
	// With reuse, the successor of a lost Sandbox has another name, and is bound before the claim names it.
	namesLost := e.Reuse && was.SandboxName == is.SandboxName && e.sandboxes[is.SandboxName] == nil
	switch {
	case before.UID != now.UID:
		e.Break(Doubled, now.Name, "claim %s became another without going", now.Name)
	case !was.QueuedAt.Equal(is.QueuedAt), was.Replaces != is.Replaces:
		e.Break(Wrong, now.Name, "claim %s lost its place: %s", now.Name, now)
	case before.Admitted() && !now.Admitted():
		e.Break(Wrong, now.Name, "claim %s is no longer admitted", now.Name)
	case was.BoundAt != nil && !was.BoundAt.Equal(is.BoundAt):
		e.Break(Wrong, now.Name, "claim %s was first Bound twice: %s", now.Name, now)
	case is.Phase == v1alpha1.PhaseBound && !now.Admitted():
		e.Break(Wrong, now.Name, "claim %s is Bound to no Sandbox", now.Name)
	case now.Admitted() && now.BoundTo != nil && is.SandboxName != now.BoundTo.Name && !namesLost:
		e.Break(Wrong, now.Name, "claim %s names Sandbox %s and has %s", now.Name, is.SandboxName, now.BoundTo.Name)
	case was.Phase != is.Phase && is.Phase == v1alpha1.PhaseQueued && now.BoundTo != nil:
		e.Break(Wrong, now.Name, "claim %s waits for a place and has one: %s", now.Name, now)
	case !slices.Contains(steps[was.Phase], is.Phase) && !tookFree:
		e.Break(Wrong, now.Name, "claim %s stepped from %q to %q", now.Name, was.Phase, is.Phase)
	case is.Phase != "" && is.LastUsedAt == nil:
		e.Break(Wrong, now.Name, "claim %s has a phase and was never used", now.Name)
	case was.LastUsedAt != nil && is.LastUsedAt.Before(was.LastUsedAt):
		e.Break(Wrong, now.Name, "claim %s was used earlier than before: %s", now.Name, now)
	case is.LastUsedAt != nil && is.LastUsedAt.After(e.Clock.Now()):
		e.Break(Wrong, now.Name, "claim %s is used in the future: %s", now.Name, now)
	}
}

// steps are the phases that may follow on each. A claim whose Sandbox was deleted may have to wait for a place again, and the next one may be
// ready before the claim tells of it.
var steps = map[v1alpha1.Phase][]v1alpha1.Phase{
	"":                      {"", v1alpha1.PhaseQueued, v1alpha1.PhasePending, v1alpha1.PhaseFailed},
	v1alpha1.PhaseQueued:    {v1alpha1.PhaseQueued, v1alpha1.PhasePending, v1alpha1.PhaseBound, v1alpha1.PhaseFailed},
	v1alpha1.PhasePending:   {v1alpha1.PhasePending, v1alpha1.PhaseBound, v1alpha1.PhaseFailed, v1alpha1.PhaseQueued},
	v1alpha1.PhaseBound:     {v1alpha1.PhaseBound, v1alpha1.PhasePending, v1alpha1.PhaseQueued},
	v1alpha1.PhaseFailed:    {v1alpha1.PhaseFailed},
	v1alpha1.PhaseCompleted: {},
}

// checkNew: one handle has one claim of acquire's, and acquire creates none for which its session has no room; a claim begins with
// its place in the queue and nothing else.
func (e *Events) checkNew(now *Claim) {
	tookFree := e.Reuse && now.Status.Phase == v1alpha1.PhaseBound
	if !tookFree && (now.Status.Phase != "" || now.Admitted()) || now.Status.QueuedAt == nil {
		e.Break(Wrong, now.Name, "claim %s began with a status: %s", now.Name, now)
	}
	instances := 1
	for _, other := range e.claims {
		switch {
		case other == now || !now.ByAcquire() || !other.ByAcquire() || other.Key().session() != now.Key().session():
		case other.Key() == now.Key():
			e.Break(Doubled, now.Name, "one handle has two claims: %s and %s", other, now)
		case other.Live() && other.Sandbox() == now.Sandbox():
			instances++
		}
	}
	if most := now.Spec.MaxInstances; now.ByAcquire() && most != nil && instances > int(*most) {
		e.Break(Wrong, now.Name, "claim %s was acquired as instance %d of at most %d", now.Name, instances, *most)
	}
	if uid := now.Status.Replaces; uid != "" {
		if failed := e.all[uid]; failed == nil || failed.Status.Phase != v1alpha1.PhaseFailed || failed.Name != now.Name {
			e.Break(Wrong, now.Name, "claim %s replaces what did not fail: %s", now.Name, now)
		}
	}
}

// checkSandbox: a claim has one Sandbox, a runtime and a session have no more than they may, and the oldest claim gets a place first.
func (e *Events) checkSandbox(now *v1alpha1.Sandbox, revision int64) {
	claim := e.all[claimOf(now).UID]
	if claim == nil {
		e.Break(Wrong, now.Name, "Sandbox %s was created for no claim that there ever was", now.Name)
		return
	}
	if went, gone := e.gone[claim.UID]; gone && time.Since(went) > Lag {
		e.Break(Leaked, now.Name, "Sandbox %s was created for a claim that had gone: %s", now.Name, claim)
	}
	held := 0
	for _, s := range e.sandboxes {
		// A handover adds no pod, so it need not wait for the removal of surplus ones.
		surplus := now.Spec.Reuses > 0 && (s.Spec.ClaimRef == nil || s.DeletionTimestamp != nil)
		if s.RuntimeName() == now.RuntimeName() && !surplus {
			held++
		}
		if s != now && claimOf(s).UID == claim.UID {
			e.Break(Doubled, claim.Name, "claim %s has two Sandboxes: %s and %s", claim.Name, s.Name, now.Name)
		}
	}
	older := 0
	for _, c := range e.claims {
		// The leader had seen what it decided by, and so all that was written before.
		known := c.created <= claim.decided && c.free > 0 && c.free <= claim.decided
		if c.UID != claim.UID && c.RuntimeName() == now.RuntimeName() && c.Waits() && !e.hopeless(c) && known && ByTurn(c, claim) < 0 {
			older++
		}
	}
	if most := e.Limits(now.RuntimeName()).MostConcurrent; held > most {
		e.Break(Wrong, claim.Name, "claim %s got Sandbox number %d of at most %d", claim.Name, held, most)
	} else if held+older > most {
		e.Break(Wrong, claim.Name, "claim %s got Sandbox number %d of at most %d before %d that are older: %s", claim.Name, held, most, older, claim)
	}
	if !claim.Admitted() || claim.created == revision { // a session's limits do not apply to a replacement
		e.checkSession(claim)
	}
}

func (e *Events) hopeless(c *Claim) bool { return e.Hopeless != nil && e.Hopeless(c) }

// checkSession: a claim gets its first sandbox only if its session's limits allow it.
func (e *Events) checkSession(claim *Claim) {
	ofSession, ofSandbox := 1, 1
	for _, c := range e.claims {
		if c.UID == claim.UID || c.Key().session() != claim.Key().session() || !c.Live() || c.Waits() && !c.Admitted() {
			continue
		}
		ofSession++
		if c.Sandbox() == claim.Sandbox() {
			ofSandbox++
		}
	}
	if most := e.Limits(claim.RuntimeName()).MostPerSession; ofSession > most {
		e.Break(Wrong, claim.Name, "claim %s got a Sandbox as number %d of its session, which may have %d", claim.Name, ofSession, most)
	}
	if most := claim.Spec.MaxInstances; most != nil && ofSandbox > int(*most) {
		e.Break(Wrong, claim.Name, "claim %s got a Sandbox as instance %d of at most %d", claim.Name, ofSandbox, *most)
	}
}

// checkLimit notes for each claim that waits since when its session's limits allow it.
func (e *Events) checkLimit(revision int64) {
	perSession := map[string]int{}
	instances := map[string]int{} // by session and sandbox
	hold := func(c *Claim) {
		session := c.Key().session()
		perSession[session]++
		instances[session+"/"+c.Sandbox()]++
	}
	var waiting []*Claim
	for _, c := range e.claims {
		switch {
		case !c.Live():
		case c.Waits() && !c.Admitted():
			waiting = append(waiting, c)
		default: // one that has lost its sandbox keeps its place in its session
			hold(c)
			if c.free == 0 {
				c.free = revision
			}
		}
	}
	slices.SortFunc(waiting, ByTurn)
	for _, c := range waiting {
		session := c.Key().session()
		full := perSession[session] >= e.Limits(c.RuntimeName()).LeastPerSession ||
			c.Spec.MaxInstances != nil && instances[session+"/"+c.Sandbox()] >= int(*c.Spec.MaxInstances)
		switch {
		case full:
			c.free = 0
			continue
		case c.free == 0:
			c.free = revision
		}
		hold(c)
	}
}
