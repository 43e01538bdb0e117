package acquire

import (
	"context"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/server/metrics"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim/internal/claimmetrics"
)

// FreeSandboxes has the free Sandboxes (the Free of registry/sandbox).
type FreeSandboxes interface {
	Any(namespace, runtime, sandbox string) bool
	Take(namespace string, want *v1alpha1.SandboxSpec) *v1alpha1.Sandbox
	Return(*v1alpha1.Sandbox)
	Bind(context.Context, *v1alpha1.Sandbox, sandbox.ClaimReference) error
}

// PoolFinder says whether a SandboxPool is for a sandbox of an AgentRuntime.
type PoolFinder func(ctx context.Context, runtime, sandbox string) bool

// maxTaken is how many free Sandboxes an acquire tries that others get first. Then it goes on as if there were none.
const maxTaken = 8

// search finds free Sandboxes for a new claim.
type search struct {
	*acquisition
	claim  *v1alpha1.SandboxClaim
	tried  int
	result string
}

func (a *acquisition) searchFree(fresh *sandbox.SandboxClaim) *search {
	return &search{acquisition: a, claim: sandboxclaim.Versioned(fresh), result: claimmetrics.ResultNoPool}
}

// next gives a free Sandbox with the spec that the claim would get; nil if there is none, or no spec.
func (s *search) next(want *v1alpha1.SandboxSpec) *v1alpha1.Sandbox {
	name := lifecycle.SandboxOf(s.claim.Spec.Handle)
	switch {
	case s.req.dryRun, s.claim.Spec.TargetPath != "", s.claim.Group() != nil:
		return nil
	case s.tried == maxTaken:
		s.result = claimmetrics.ResultTaken
		return nil
	case !s.free.Any(s.claim.Namespace, s.req.key.runtime, name):
		s.result = claimmetrics.ResultEmpty
		return nil
	}
	s.tried, s.result = s.tried+1, claimmetrics.ResultOutdated
	if want == nil {
		return nil
	}
	return s.free.Take(s.claim.Namespace, want)
}

// count counts the result, once the claim is created.
func (s *search) count(ctx context.Context, created *sandbox.SandboxClaim, found bool) {
	switch {
	case s.req.dryRun:
		return
	case found:
		s.result = claimmetrics.ResultHit
		metrics.ObserveBound(&v1alpha1.SandboxClaimStatus{}, &sandboxclaim.Versioned(created).Status)
	case !s.pools(ctx, s.req.key.runtime, lifecycle.SandboxOf(s.claim.Spec.Handle)):
		s.result = claimmetrics.ResultNoPool
	}
	claimmetrics.FreeSearches.WithLabelValues(s.result).Inc()
}
