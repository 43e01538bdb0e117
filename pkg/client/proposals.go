package client

import (
	"context"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// Propose is Client.Propose for this sandbox, and never for a later one of the same name.
func (s *Sandbox) Propose(ctx context.Context, how v1alpha1.PromotionOptions,
	opts ...SyncOption) (v1alpha1.SandboxSyncStatus, error) {
	return s.client.Propose(ctx, s.Name, how, append([]SyncOption{WithUID(s.UID)}, opts...)...)
}

// Propose is a Sync that is refused unless the project requires approval. The status names the proposal in ProposedIn,
// which is empty if nothing has changed.
func (c *Client) Propose(ctx context.Context, claim string, how v1alpha1.PromotionOptions,
	opts ...SyncOption) (v1alpha1.SandboxSyncStatus, error) {
	p := promotion{resource: "sandboxclaims", name: claim, action: "propose", generated: c.claims.Propose,
		repeatable: true}
	return c.promote(ctx, p, how, opts)
}

// Review previews what the approval of a proposal would change now. It returns what Sync does.
func (c *Client) Review(ctx context.Context, proposal string, how v1alpha1.PromotionOptions,
	opts ...SyncOption) (v1alpha1.SandboxSyncStatus, error) {
	how.Preview = true
	return c.promote(ctx, promotion{resource: "projectversions", name: proposal, action: "review",
		generated: c.versions.Review}, how, opts)
}

// Approve applies a proposal, or the part that how.Paths names. how.Expect must be the digest of a review. It treats
// errors as Undo does.
func (c *Client) Approve(ctx context.Context, proposal string, how v1alpha1.PromotionOptions,
	opts ...SyncOption) (v1alpha1.SandboxSyncStatus, error) {
	return c.promote(ctx, promotion{resource: "projectversions", name: proposal, action: "approve",
		generated: c.versions.Approve}, how, opts)
}

// Reject declines a proposal, and needs how.Reason. It treats errors as Undo does.
func (c *Client) Reject(ctx context.Context, proposal string, how v1alpha1.PromotionOptions,
	opts ...SyncOption) (v1alpha1.SandboxSyncStatus, error) {
	return c.promote(ctx, promotion{resource: "projectversions", name: proposal, action: "reject",
		generated: c.versions.Reject}, how, opts)
}

// AwaitDecision waits until a proposal, or the latest that has superseded it, is no longer pending, and returns that
// one's status. Only ctx limits the wait.
func (c *Client) AwaitDecision(ctx context.Context, proposal string) (v1alpha1.SandboxSyncStatus, error) {
	delay, retry := callBackoff, retryPolicy{}
	for {
		answer, err := c.versions.Outcome(ctx, proposal, &v1alpha1.SandboxSync{}, metav1.CreateOptions{})
		var pause time.Duration
		switch {
		case err == nil && answer.Status.RetryAfterSeconds == 0:
			return answer.Status, nil
		case err == nil:
			if found := answer.Status.Proposal; found != nil {
				proposal = found.Series // That name is answered even when the version has been deleted.
			}
			pause = time.Duration(answer.Status.RetryAfterSeconds) * time.Second
			delay, retry = callBackoff, retryPolicy{}
		case retry.allows(err, c.Clock.Now()):
			pause = pauseAfter(err, &delay)
		default:
			return v1alpha1.SandboxSyncStatus{}, err
		}
		if err := c.wait(ctx, pause); err != nil {
			return v1alpha1.SandboxSyncStatus{}, err
		}
	}
}
