package scheduling

import (
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
)

// wake decides about a claim whose Sandbox is at rest, and is asked for. It never fails the claim, because the files would end with it.
func (p Capacity) wake(claim *v1alpha1.SandboxClaim, s *v1alpha1.Sandbox, free *freeList, available int) Placement {
	if p.Runtime == nil || !p.Runtime.SandboxesEnabled() {
		return Placement{Claim: claim, Verdict: lifecycle.SuspendedVerdict("first set spec.sandbox.enabled of its AgentRuntime to true")}
	}
	if placement, moved := move(claim, s, free); moved {
		return placement
	}
	if available <= 0 {
		return Placement{Claim: claim, Verdict: waitsFor(lifecycle.LimitConcurrent, claim, p.Runtime)}
	}
	return Placement{Claim: claim, Verdict: lifecycle.Creating(), Sandbox: s, Wake: true}
}

// needsCapacity reports whether a claim needs capacity for the Sandbox that it has.
func needsCapacity(claim *v1alpha1.SandboxClaim, s *v1alpha1.Sandbox) bool {
	return s.AtRest() && s.DeletionTimestamp == nil && !lifecycle.IsSuspended(claim)
}
