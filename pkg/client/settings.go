package client

import (
	"context"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// cleanupTimeout limits the release of a claim that Acquire does not return.
const cleanupTimeout = 10 * time.Second

// unconfirmedSetting returns the name of a setting that the server may have ignored, or "". A server that does not know
// noNetwork still enforces requireNoEgress, so with that the sandbox has no network either way.
func unconfirmedSetting(asked, confirmed *v1alpha1.SandboxSettings) string {
	if asked == nil {
		return ""
	}
	required := *asked
	required.NoNetwork = asked.NoNetwork && !asked.RequireNoEgress
	return v1alpha1.UnconfirmedSetting(&required, confirmed)
}

// refuseUnconfirmed returns the error for an answer that lacks a setting. It releases the claim only if this Acquire
// created it, because any other may be in use.
func (c *Client) refuseUnconfirmed(ctx context.Context, spec v1alpha1.SandboxAcquireSpec,
	answer v1alpha1.SandboxAcquireStatus, createdUID types.UID) error {
	refused := &UnconfirmedError{Claim: answer.ClaimName, Setting: unconfirmedSetting(spec.Settings, answer.Settings)}
	if answer.Created || answer.ClaimUID == createdUID {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
		defer cancel()
		refused.ReleaseErr = c.sandbox(spec, answer).ReleaseNow(ctx)
	}
	return refused
}
