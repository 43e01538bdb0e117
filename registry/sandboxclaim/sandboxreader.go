package sandboxclaim

import (
	"context"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// SandboxFinder reads a Sandbox of the namespace of ctx.
type SandboxFinder func(ctx context.Context, name string) (*v1alpha1.Sandbox, error)

// SandboxReader reads Sandboxes for callers that need only the class to be up to date.
type SandboxReader struct {
	Cached, Stored SandboxFinder
}

// Of returns the Sandbox that a claim names. Binding a reusable one can change its image, so the cached copy is used
// only if it shows this claim. The result may still belong to another claim, if this one has just ended.
func (r SandboxReader) Of(ctx context.Context, claim *v1alpha1.SandboxClaim) (*v1alpha1.Sandbox, error) {
	s, err := r.Cached(ctx, claim.Status.SandboxName)
	if err == nil && s.Reusable() && !s.IsFor(claim) {
		return r.Stored(ctx, claim.Status.SandboxName)
	}
	return s, err
}
