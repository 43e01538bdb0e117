package sandboxclaim

import (
	"context"
	"slices"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/callers"
)

// GroupIn returns the group among the claims of a session.
func GroupIn(session *sandbox.SandboxClaimList) lifecycle.Group {
	var all []*v1alpha1.SandboxClaim
	for i := range session.Items {
		all = append(all, Versioned(&session.Items[i]))
	}
	return lifecycle.GroupOf(all)
}

// isMember reports whether a claim is in a group, and is not ending.
func isMember(claim sandbox.SandboxClaim) bool {
	return claim.Spec.Settings != nil && claim.Spec.Settings.Group != nil && Usable(&claim) == nil
}

// WithWholeGroup adds the other members to some claims of one session, if one of them is in a group.
func (c *Store) WithWholeGroup(ctx context.Context, some []sandbox.SandboxClaim) ([]sandbox.SandboxClaim, error) {
	i := slices.IndexFunc(some, isMember)
	if i < 0 {
		return some, nil
	}
	session, err := c.BySession(ctx, callers.RuntimeOf(&some[i]), some[i].Spec.SessionID, txn.FromStore)
	if err != nil {
		return nil, err
	}
	some = slices.DeleteFunc(some, isMember)
	for _, claim := range session.Items {
		if isMember(claim) {
			some = append(some, claim)
		}
	}
	return some, nil
}

// ShareLifetime gives a claim's whole group the times that a touch has set on the claim.
func (c *Store) ShareLifetime(ctx context.Context, claim *sandbox.SandboxClaim, lifetime lifecycle.Lifetime) error {
	if lifetime == (lifecycle.Lifetime{}) || !isMember(*claim) {
		return nil
	}
	members, err := c.WithWholeGroup(ctx, []sandbox.SandboxClaim{*claim})
	for i := range members {
		if _, err := c.ChangeLifetime(ctx, &members[i], lifetime.Set); err != nil {
			return err
		}
	}
	return err
}
