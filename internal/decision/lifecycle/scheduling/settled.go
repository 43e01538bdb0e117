package scheduling

import (
	"k8s.io/apimachinery/pkg/types"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
)

// Settled is a Bound claim with its running Sandbox. There is nothing to decide about the two: they only count against
// the limits of the runtime and the session.
type Settled struct {
	Claim   *v1alpha1.SandboxClaim
	Sandbox *v1alpha1.Sandbox
}

// SetAsideSettled moves all that it can from Claims and Sandboxes to Settled. That changes no decision, but in a large
// runtime it leaves only a few objects for each further step to look at.
func (p *Capacity) SetAsideSettled() {
	const several = -1
	byClaim := make(map[types.UID]int, len(p.Sandboxes))
	for i, s := range p.Sandboxes {
		if ref := s.Spec.ClaimRef; ref != nil {
			known := len(byClaim)
			byClaim[ref.UID] = i
			if len(byClaim) == known {
				byClaim[ref.UID] = several
			}
		}
	}
	var claims []*v1alpha1.SandboxClaim
	setAside := make([]bool, len(p.Sandboxes))
	p.Settled = make([]Settled, 0, len(p.Claims))
	for _, claim := range p.Claims {
		if i, found := byClaim[claim.UID]; found && i != several && isSettled(claim, p.Sandboxes[i]) {
			p.Settled = append(p.Settled, Settled{claim, p.Sandboxes[i]})
			setAside[i] = true
		} else {
			claims = append(claims, claim)
		}
	}
	var sandboxes []*v1alpha1.Sandbox
	for i, s := range p.Sandboxes {
		if !setAside[i] {
			sandboxes = append(sandboxes, s)
		}
	}
	p.Claims = claims
	p.Sandboxes = sandboxes
}

func isSettled(claim *v1alpha1.SandboxClaim, s *v1alpha1.Sandbox) bool {
	return claim.Status.Phase == v1alpha1.PhaseBound && claim.DeletionTimestamp == nil && !lifecycle.Ends(claim) &&
		claim.Status.SandboxName == s.Name && s.DeletionTimestamp == nil && !s.Suspends()
}

// countSettled adds the settled claims of those sessions in which a claim has yet to be admitted.
func (p Capacity) countSettled(in *lifecycle.SessionCounts, waiting []*v1alpha1.SandboxClaim) {
	asking := map[string]bool{}
	for _, claim := range waiting {
		if !lifecycle.Admitted(claim) {
			asking[claim.Spec.SessionID] = true
		}
	}
	if len(asking) == 0 {
		return
	}
	for _, one := range p.Settled {
		if asking[one.Claim.Spec.SessionID] {
			in.Add(one.Claim)
		}
	}
}
