package sandboxclaim

import (
	"context"
	"errors"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apiserver/pkg/audit"
	"k8s.io/apiserver/pkg/endpoints/request"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/delegation"
	"github.com/altairalabs/omnia-sandboxes/registry/refusal"
)

// auditSignedIn is the audit annotation with the pseudonym of the user whose browser session a request is about.
const auditSignedIn = "sandbox.omnia/signed-in-user"

// signedIn verifies the user whose browser session a request is about. An enrolment has no runtime.
func (c *callers) signedIn(ctx context.Context, runtimeName, session string) (delegation.SignedIn, error) {
	asked := delegation.Request{Session: session, Runtime: runtimeName}
	asked.Caller, _ = request.UserFrom(ctx)
	var err error
	if delegation.HasToken(ctx) {
		if asked.Workspace, err = c.workspace(ctx, request.NamespaceValue(ctx)); err != nil {
			return delegation.SignedIn{}, err
		}
	}
	user, err := c.users.SignedIn(ctx, asked)
	switch {
	case errors.Is(err, delegation.ErrKeysUnavailable):
		return user, apierrors.NewServiceUnavailable(err.Error())
	case err != nil:
		return user, refusal.New(v1alpha1.StatusReasonUserNotVerified, "", "a per-user browser session needs a verified user: %v", err)
	}
	audit.AddAuditAnnotation(ctx, auditSignedIn, user.Pseudonym)
	return user, nil
}

// checkSubject keeps people from a claim that has another's browser session. A ServiceAccount that names no user, or whose token for one has expired, may go on using
// the claims of its runtime.
func (c *callers) checkSubject(ctx context.Context, claim *sandbox.SandboxClaim) error {
	i := slices.IndexFunc(claim.Spec.Connections, func(b sandbox.ConnectionBinding) bool { return b.Subject != "" })
	if i < 0 {
		return nil
	}
	user, err := c.signedIn(ctx, runtimeOf(claim), claim.Spec.SessionID)
	if caller, known := request.UserFrom(ctx); err != nil && known && delegation.IsServiceAccount(caller) {
		return nil
	}
	if err == nil && user.Subject != claim.Spec.Connections[i].Subject {
		return refusal.New(v1alpha1.StatusReasonUserNotVerified, claim.Name,
			"claim %s is signed in to Connection %s as another user: acquire with a session of your own", claim.Name, claim.Spec.Connections[i].Connection)
	}
	return err
}
