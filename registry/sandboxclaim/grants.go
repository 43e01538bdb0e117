package sandboxclaim

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/callertoken"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/preview"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/refusal"
	"github.com/altairalabs/omnia-sandboxes/internal/server/access"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/callers"
)

// Grants issues the tokens for one sandbox, and the links to its previews.
type Grants struct {
	Sandboxes SandboxReader
	Keys      func() keys.Ring
	Clock     clock.PassiveClock
	Previews  preview.Domain
}

// Seal is the oldest, because a replica may not know one that was just added.
func (g *Grants) Seal() keys.Seal { return g.Keys().Oldest() }

// describe returns a claim's description and its Sandbox, which must have a tool server.
func (g *Grants) describe(ctx context.Context,
	claim *sandbox.SandboxClaim) (*v1alpha1.SandboxInfo, *v1alpha1.Sandbox, error) {
	if claim.Status.SandboxName == "" {
		return nil, nil, CheckBound(claim)
	}
	versioned := Versioned(claim)
	s, err := g.Sandboxes.Of(ctx, versioned)
	if err != nil {
		return nil, nil, err
	}
	if s.Spec.Class.ToolServer == nil {
		return nil, nil, NoToolServer(claim)
	}
	return InfoOf(versioned, s), s, nil
}

// AddToken describes a Bound claim in an acquire's answer, and adds its token if the caller has a credential to put
// into it.
func (g *Grants) AddToken(ctx context.Context, claim *sandbox.SandboxClaim,
	answer *sandbox.SandboxAcquireStatus) error {
	info, _, err := g.describe(ctx, claim)
	if err != nil {
		return err
	}
	answer.Info = InternalInfo(info)
	if credential := access.CallerOf(ctx).Credential; credential != "" {
		grant := callertoken.GrantFor(claim.Namespace, callers.RuntimeOf(claim), info)
		answer.Token = grant.Token(g.Seal(), callertoken.Holder{Credential: credential})
	}
	return nil
}

// RenewalToken returns the renewal token for a request with a token of the host cluster, and nothing for any other.
// Keys and links need none, because their expiry is meant to end open connections too.
func (g *Grants) RenewalToken(ctx context.Context, claim *sandbox.SandboxClaim) string {
	token := access.CallerOf(ctx).Token
	user, known := request.UserFrom(ctx)
	if token == "" || !known {
		return ""
	}
	holder := callertoken.HolderOf(user)
	holder.Credential = token
	grant := callertoken.Grant{
		Namespace: claim.Namespace, Runtime: callers.RuntimeOf(claim), Claim: claim.Name, UID: claim.UID, Renewal: true,
	}
	return grant.Token(g.Seal(), holder)
}

// Link returns a link for the user of the request.
func (g *Grants) Link(ctx context.Context, claim *sandbox.SandboxClaim,
	asked sandbox.PreviewLinkRequest) (*sandbox.PreviewLink, error) {
	info, s, err := g.describe(ctx, claim)
	if err != nil {
		return nil, err
	}
	if own, _ := s.Spec.Class.ToolPort(); own.Port == asked.Port {
		return nil, apierrors.NewBadRequest("spec.link.port is the tool server's port, which cannot be previewed: make your program listen on another port")
	}
	holder := callertoken.Holder{Key: access.CallerOf(ctx).Key}
	if user, known := request.UserFrom(ctx); known && holder.Key == nil {
		holder = callertoken.HolderOf(user)
	}
	grant := callertoken.GrantFor(claim.Namespace, callers.RuntimeOf(claim), info).
		Link(v1alpha1.PreviewLinkRequest(asked), g.Clock.Now())
	token := grant.Token(g.Seal(), holder)
	return &sandbox.PreviewLink{
		Token: token, URL: g.Previews.Link(preview.Target{UID: claim.UID, Port: asked.Port}, token),
		ExpiresAt: metav1.Unix(grant.Expires, 0),
	}, nil
}

// NoToolServer is the error for a request that needs a tool server, which the claim's class lacks.
func NoToolServer(claim *sandbox.SandboxClaim) error {
	return refusal.New(v1alpha1.StatusReasonNoToolServer, claim.Name,
		"class %s has no toolServer, which commands, files, variables and previews need: add it to the class",
		claim.Spec.ClassRef.Name)
}
