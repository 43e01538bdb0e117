package scheduling

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/types"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/groups"
)

// queuedGroup is a group in which some members need a Sandbox.
type queuedGroup struct {
	all     lifecycle.Group
	waiting []*v1alpha1.SandboxClaim
	// decided has the Placement of each waiting member, once it has been the group's turn.
	decided map[types.UID]Placement
}

// queueGroups finds the groups of the waiting claims that have no Sandbox, and returns them by the UIDs of those
// claims. In the new queue, a group's members follow its first one. A group that already holds capacity goes to the
// front, because a leader may have died while it admitted the members.
func (p Capacity) queueGroups(waiting []*v1alpha1.SandboxClaim,
	bound map[types.UID]*v1alpha1.Sandbox) ([]*v1alpha1.SandboxClaim, map[types.UID]*queuedGroup) {
	bySession, byClaim := map[string]*queuedGroup{}, map[types.UID]*queuedGroup{}
	for _, claim := range waiting {
		if claim.Group() != nil && bound[claim.UID] == nil {
			g := cmp.Or(bySession[claim.Spec.SessionID], &queuedGroup{})
			g.waiting = append(g.waiting, claim)
			bySession[claim.Spec.SessionID] = g
			byClaim[claim.UID] = g
		}
	}
	if len(byClaim) == 0 {
		return waiting, nil
	}
	all := slices.Clone(p.Claims)
	for _, one := range p.Settled {
		all = append(all, one.Claim)
	}
	for _, member := range lifecycle.GroupOf(all) {
		if g := bySession[member.Spec.SessionID]; g != nil {
			g.all = append(g.all, member)
		}
	}

	var front, rest []*v1alpha1.SandboxClaim
	for _, claim := range waiting {
		switch g := byClaim[claim.UID]; {
		case g == nil:
			rest = append(rest, claim)
		case claim != g.waiting[0]:
		case len(g.waiting) < len(g.all):
			front = append(front, g.waiting...)
		default:
			rest = append(rest, g.waiting...)
		}
	}
	return append(front, rest...), byClaim
}

// decideMember is decide for a member of a group. Either all waiting members get a Sandbox, or none does.
func (p Capacity) decideMember(claim *v1alpha1.SandboxClaim, g *queuedGroup, session *lifecycle.SessionCounts, available int) Placement {
	if g.decided == nil {
		g.decided = p.decideGroup(g, session, available)
	}
	return g.decided[claim.UID]
}

func (p Capacity) decideGroup(g *queuedGroup, session *lifecycle.SessionCounts, available int) map[types.UID]Placement {
	group := g.waiting[0].Group()
	decided := map[types.UID]Placement{}
	var eligible []Placement
	missing := g.all.Missing(group)
	for _, claim := range g.waiting {
		placement := p.decide(claim, session, &freeList{}, math.MaxInt)
		if placement.Create != nil {
			eligible = append(eligible, placement)
			continue
		}
		decided[claim.UID] = placement
		missing = append(missing, groups.NameOf(claim))
	}
	for _, placement := range eligible {
		claim := placement.Claim
		switch why := lifecycle.GroupTooLarge(group, p.Runtime); {
		case why != "": // the limit has been lowered, and the group would block the queue for ever
			placement = Placement{Claim: claim, Verdict: lifecycle.Failed(v1alpha1.ReasonSettingNotPermitted, why)}
		case len(missing) > 0:
			message := "its group waits for the claims of " + strings.Join(missing, ", ")
			placement = Placement{Claim: claim, Verdict: lifecycle.Queued(v1alpha1.ReasonWaitingForGroup, message)}
		case available < len(eligible):
			placement = Placement{Claim: claim, Verdict: waitsFor(lifecycle.LimitConcurrent, claim, p.Runtime)}
		default:
			placement.Create.Group = groups.MembershipOf(claim)
			placement.Create.Group.UID = g.all.Uid()
		}
		decided[claim.UID] = placement
	}
	return decided
}

// waitsBehindGroup explains why a claim waits although the runtime may have free capacity. The group may be another
// caller's, so the message has neither its session nor its size.
func waitsBehindGroup(claim *v1alpha1.SandboxClaim, runtime *omniav1alpha1.AgentRuntime) lifecycle.Verdict {
	message := fmt.Sprintf("waiting behind a group in the queue of AgentRuntime %s/%s, which keeps free capacity for "+
		"that group until all its members fit in the spec.sandbox.maxConcurrent of %d",
		claim.Namespace, claim.RuntimeName(), runtime.MaxConcurrent())
	return lifecycle.Queued(v1alpha1.ReasonCeilingReached, message+groupNeeds(claim))
}

// groupNeeds returns the sentence that ends the message of a member that waits for capacity; empty for other claims.
func groupNeeds(claim *v1alpha1.SandboxClaim) string {
	if claim.Group() == nil {
		return ""
	}
	return fmt.Sprintf(". Its group needs capacity for %d at once", len(claim.Group().Members))
}

// WaitsWithGroup reports whether a queued claim is in a group or behind one. Its runtime may then have free capacity.
func WaitsWithGroup(claim *v1alpha1.SandboxClaim, ofRuntime []v1alpha1.SandboxClaim) bool {
	return claim.Group() != nil || slices.ContainsFunc(ofRuntime, func(other v1alpha1.SandboxClaim) bool {
		return other.Group() != nil && lifecycle.WaitsForCapacity(&other) && comesBefore(&other, claim) < 0
	})
}
