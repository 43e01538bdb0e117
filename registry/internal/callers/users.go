package callers

import (
	"context"
	"errors"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apiserver/pkg/audit"
	"k8s.io/apiserver/pkg/endpoints/request"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/refusal"
	"github.com/altairalabs/omnia-sandboxes/internal/server/access"
	"github.com/altairalabs/omnia-sandboxes/internal/server/delegation"
)

// auditSignedIn is the audit annotation with the pseudonym of the user whose browser session a request is about.
const auditSignedIn = "sandbox.omnia/signed-in-user"

// SignedIn verifies the user whose browser session a request is about. An enrolment has no runtime.
func (c *Checker) SignedIn(ctx context.Context, runtimeName, session string) (delegation.SignedIn, error) {
	asked := delegation.Request{Session: session, Runtime: runtimeName}
	asked.Caller, _ = request.UserFrom(ctx)
	var err error
	if delegation.HasToken(ctx) {
		if asked.Workspace, err = c.Workspace(ctx, request.NamespaceValue(ctx)); err != nil {
			return delegation.SignedIn{}, err
		}
	}
	user, err := c.Users.SignedIn(ctx, asked)
	switch {
	case errors.Is(err, delegation.ErrKeysUnavailable):
		return user, apierrors.NewServiceUnavailable(err.Error())
	case err != nil:
		return user, refusal.New(v1alpha1.StatusReasonUserNotVerified, "", "a per-user browser session needs a verified user: %v", err)
	}
	audit.AddAuditAnnotation(ctx, auditSignedIn, user.Pseudonym)
	return user, nil
}

// CheckSubject keeps callers from a claim that has the browser session of another user.
func (c *Checker) CheckSubject(ctx context.Context, claim *sandbox.SandboxClaim) error {
	i := slices.IndexFunc(claim.Spec.Connections, func(b sandbox.ConnectionBinding) bool { return b.Subject != "" })
	if i < 0 {
		return nil
	}
	binding := claim.Spec.Connections[i]
	user, err := c.SignedIn(ctx, RuntimeOf(claim), claim.Spec.SessionID)
	switch {
	case err == nil && user.Subject != binding.Subject:
		return refusal.New(v1alpha1.StatusReasonUserNotVerified, claim.Name,
			"claim %s is signed in to Connection %s as another user: acquire with a session of your own", claim.Name, binding.Connection)
	case err == nil, needsNoUser(ctx, claim):
		return nil
	case access.CallerOf(ctx).Key != nil && !delegation.HasToken(ctx):
		return refusal.New(v1alpha1.StatusReasonUserNotVerified, claim.Name,
			"claim %s is signed in to Connection %s as a user, and was not created with this key: "+
				"send that user's delegation token, or use a key created with --all-users", claim.Name, binding.Connection)
	}
	return err
}

// needsNoUser reports whether the caller may use a claim with a user's browser session without naming that user. A
// ServiceAccount may, so that an agent can go on when its delegation token has expired. A key acts as a ServiceAccount
// too, but people create keys, so it needs more. A grant has passed this check when it was issued.
func needsNoUser(ctx context.Context, claim *sandbox.SandboxClaim) bool {
	if via := access.CallerOf(ctx); via.Key != nil {
		return via.AllUsers || via.Key.UID == claim.Status.KeyUID || via.Grant != nil
	}
	caller, known := request.UserFrom(ctx)
	return known && delegation.IsServiceAccount(caller)
}
