package apiserver

import (
	"context"

	"k8s.io/apiserver/pkg/audit"
	"k8s.io/apiserver/pkg/authentication/authenticator"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/pkg/callertoken"
	"github.com/altairalabs/omnia-sandboxes/pkg/keys"
	"github.com/altairalabs/omnia-sandboxes/registry/access"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxkey"
)

// auditKey is the audit annotation that names the SandboxKey of a request.
const auditKey = "sandbox.omnia/key"

// keyVerifier is the registry of SandboxKeys.
type keyVerifier interface {
	Verify(ctx context.Context, text string) (*sandboxkey.Verified, error)
	VerifyRef(ctx context.Context, namespace string, ref callertoken.KeyRef) (*sandboxkey.Verified, error)
}

// credentials verifies what callers show at the gateway. Config.New sets ring and keys, which do not exist yet when authentication is configured.
type credentials struct {
	tokens authenticator.Token // of the host cluster
	clock  clock.PassiveClock
	ring   func() keys.Ring
	keys   keyVerifier
}

// authenticate returns the user of a credential, or nil if it is not valid. It records in caller what the credential is confined to.
func (c *credentials) authenticate(ctx context.Context, credential string, caller *access.Caller) (user.Info, error) {
	if _, isGrant := callertoken.ReadGrant(credential); !isGrant {
		caller.Credential = credential
		return c.ofOwn(ctx, credential, caller)
	}
	grant, holder, err := callertoken.OpenGrant(c.ring(), credential, c.clock.Now())
	if err != nil {
		return nil, nil //nolint:nilerr // an error would mean that the credential could not be checked
	}
	caller.Grant = &grant
	caller.Namespace, caller.Runtime = grant.Namespace, grant.Runtime
	switch {
	case holder.Key != nil:
		verified, err := c.keys.VerifyRef(ctx, grant.Namespace, *holder.Key)
		return userOfKey(ctx, verified, caller), err
	case holder.Credential == "":
		return &user.DefaultInfo{Name: holder.User, Groups: holder.Groups}, nil
	}
	return c.ofOwn(ctx, holder.Credential, caller)
}

// ofOwn verifies a key, or a token of the host cluster.
func (c *credentials) ofOwn(ctx context.Context, credential string, caller *access.Caller) (user.Info, error) {
	if key, isKey := callertoken.ReadKey(credential); isKey {
		caller.Namespace, caller.Runtime = key.Namespace, key.Runtime
		verified, err := c.keys.Verify(ctx, credential)
		return userOfKey(ctx, verified, caller), err
	}
	reviewed, ok, err := c.tokens.AuthenticateToken(ctx, credential)
	if err != nil || !ok {
		return nil, err
	}
	return reviewed.User, nil
}

func userOfKey(ctx context.Context, verified *sandboxkey.Verified, caller *access.Caller) user.Info {
	if verified == nil {
		return nil
	}
	audit.AddAuditAnnotation(ctx, auditKey, verified.Ref.Name)
	caller.Key = &verified.Ref
	return verified.User
}
