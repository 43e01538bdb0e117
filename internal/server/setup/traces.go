package setup

import (
	"context"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/server/spans"
)

// Traceparent identifies the span of the acquire that waits for a claim. It is empty once the claim has been Bound or has ended, and if no
// acquire created it.
func Traceparent(claim *v1alpha1.SandboxClaim) string {
	if claim.Status.BoundAt != nil || lifecycle.Terminal(claim.Status.Phase) || !v1alpha1.WrittenByAcquire(claim.Status.Conditions) {
		return ""
	}
	return claim.Annotations[v1alpha1.AnnotationTraceparent]
}

// JoinClaim starts the span of a claim's reconcile, as a child of the span of the acquire that waits for the claim. It starts none if no
// acquire waits.
func (c Clusters) JoinClaim(ctx context.Context, claim *v1alpha1.SandboxClaim, name string) (context.Context, spans.Span) {
	ctx, span := c.Spans.Join(ctx, Traceparent(claim), name)
	span.Claim(claim.Namespace, claim.Name)
	return ctx, span
}

// JoinSandbox does the same for a Sandbox's reconcile, until the Sandbox has been Ready or has failed.
func (c Clusters) JoinSandbox(ctx context.Context, s *v1alpha1.Sandbox, name string) (context.Context, spans.Span) {
	traceparent := s.Annotations[v1alpha1.AnnotationTraceparent]
	if s.Status.ReadyAt != nil || s.Status.Phase == v1alpha1.SandboxFailed || s.Spec.ClaimRef == nil {
		traceparent = ""
	}
	ctx, span := c.Spans.Join(ctx, traceparent, name)
	if s.Spec.ClaimRef != nil {
		span.Claim(s.Namespace, s.Spec.ClaimRef.Name)
	}
	return ctx, span
}
