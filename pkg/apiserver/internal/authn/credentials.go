// Package authn finds the user of a caller's credential: a token of the host cluster, a key, or a sandbox's grant.
package authn

import (
	"context"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/audit"
	"k8s.io/apiserver/pkg/authentication/authenticator"
	"k8s.io/apiserver/pkg/authentication/serviceaccount"
	tokencache "k8s.io/apiserver/pkg/authentication/token/cache"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	"k8s.io/apiserver/pkg/endpoints/filters"
	"k8s.io/apiserver/pkg/endpoints/request"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/callertoken"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/renewals"
	"github.com/altairalabs/omnia-sandboxes/internal/server/access"
	"github.com/altairalabs/omnia-sandboxes/internal/server/delegation"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxkey"
)

// auditKey is the audit annotation that names the SandboxKey of a request.
const auditKey = "sandbox.omnia/key"

// KeyVerifier is the registry of SandboxKeys.
type KeyVerifier interface {
	Verify(ctx context.Context, text string) (*sandboxkey.Verified, error)
	VerifyRef(ctx context.Context, namespace string, ref callertoken.KeyRef) (*sandboxkey.Verified, error)
}

// Credentials verifies what callers show at the gateway. Config.New sets ring and keys, which do not exist yet when authentication is configured.
type Credentials struct {
	Tokens   authenticator.Token // of the host cluster
	Accounts authenticator.Token // of findAccounts
	Clock    clock.PassiveClock
	Ring     func() keys.Ring
	Keys     KeyVerifier
}

// Authenticate returns the user of a credential, or nil if it is not valid. It records in caller what the credential is confined to.
func (c *Credentials) Authenticate(ctx context.Context, credential string, caller *access.Caller) (user.Info, error) {
	if _, isGrant := callertoken.ReadGrant(credential); !isGrant {
		caller.Credential = credential
		return c.ofOwn(ctx, credential, caller)
	}
	grant, holder, err := callertoken.OpenGrant(c.Ring(), credential, c.Clock.Now())
	if err != nil {
		return nil, nil //nolint:nilerr // an error would mean that the credential could not be checked
	}
	caller.Grant = &grant
	caller.Namespace, caller.Runtime = grant.Namespace, grant.Runtime
	switch {
	case holder.Key != nil:
		verified, err := c.Keys.VerifyRef(ctx, grant.Namespace, *holder.Key)
		return userOfKey(ctx, verified, caller), err
	case holder.Credential == "", grant.Renewal && holder.Outlived(c.Clock.Now()):
		return c.ofRecorded(ctx, holder)
	}
	return c.ofOwn(ctx, holder.Credential, caller)
}

// Reauthorizer returns a function that authenticates and authorizes a request with the caller's own token or key again.
// It returns the user, or nil if the request would be refused now, or that is unknown.
func (c *Credentials) Reauthorizer(rights authorizer.Authorizer) func(context.Context) user.Info {
	return func(ctx context.Context) user.Info {
		credential := access.CallerOf(ctx).Credential
		if credential == "" {
			return nil
		}
		who, err := c.ofOwn(ctx, credential, &access.Caller{})
		if err != nil || who == nil {
			return nil
		}
		asked, err := filters.GetAuthorizerAttributes(request.WithUser(ctx, who))
		if err != nil {
			return nil
		}
		if decision, _, _ := rights.Authorize(ctx, asked); decision != authorizer.DecisionAllow {
			return nil
		}
		return who
	}
}

// Revoked reports whether the key or token with which a request came through the gateway has been revoked since. As
// for a stream, the mere expiry of a token does not count.
func (c *Credentials) Revoked(ctx context.Context) (bool, error) {
	caller := access.CallerOf(ctx)
	if caller.Key != nil {
		verified, err := c.Keys.VerifyRef(ctx, caller.Namespace, *caller.Key)
		return verified == nil, err
	}
	who, known := request.UserFrom(ctx)
	if !known || caller.Token == "" {
		return false, nil
	}
	holder := callertoken.HolderOf(who)
	holder.Credential = caller.Token
	if holder.Outlived(c.Clock.Now()) {
		current, err := c.ofRecorded(ctx, holder)
		return current == nil, err
	}
	_, valid, err := c.Tokens.AuthenticateToken(ctx, caller.Token)
	return !valid, err
}

// ofRecorded returns the user that a grant records, unless that is a ServiceAccount that has been deleted since. Its
// RoleBindings name it and stay, so authorization would not notice. The cluster has no record of other users.
func (c *Credentials) ofRecorded(ctx context.Context, holder callertoken.Holder) (user.Info, error) {
	recorded := &user.DefaultInfo{Name: holder.User, UID: holder.UID, Groups: holder.Groups}
	if !delegation.IsServiceAccount(recorded) {
		return recorded, nil
	}
	current, exists, err := c.Accounts.AuthenticateToken(ctx, holder.User)
	if err != nil || !exists || holder.UID != "" && holder.UID != current.User.GetUID() {
		return nil, err
	}
	return recorded, nil
}

// FindAccounts looks up ServiceAccounts by their user names. It has the form of an authenticator so that it can use
// the same kind of cache as the reviews of tokens.
func FindAccounts(host corev1client.ServiceAccountsGetter) authenticator.Token {
	find := func(ctx context.Context, username string) (*authenticator.Response, bool, error) {
		namespace, name, err := serviceaccount.SplitUsername(username)
		if err != nil {
			return nil, false, nil //nolint:nilerr // no ServiceAccount can have this name
		}
		account, err := host.ServiceAccounts(namespace).Get(ctx, name, metav1.GetOptions{})
		if err != nil || account.DeletionTimestamp != nil {
			return nil, false, client.IgnoreNotFound(err)
		}
		return &authenticator.Response{User: serviceaccount.UserInfo(namespace, name, string(account.UID))}, true, nil
	}
	return tokencache.New(authenticator.TokenFunc(find), false, renewals.MaxReviewAge, renewals.MaxReviewAge)
}

// ofOwn verifies a key, or a token of the host cluster.
func (c *Credentials) ofOwn(ctx context.Context, credential string, caller *access.Caller) (user.Info, error) {
	if key, isKey := callertoken.ReadKey(credential); isKey {
		caller.Namespace, caller.Runtime = key.Namespace, key.Runtime
		verified, err := c.Keys.Verify(ctx, credential)
		return userOfKey(ctx, verified, caller), err
	}
	reviewed, ok, err := c.Tokens.AuthenticateToken(ctx, credential)
	if err != nil || !ok {
		return nil, err
	}
	caller.Token = credential
	return reviewed.User, nil
}

func userOfKey(ctx context.Context, verified *sandboxkey.Verified, caller *access.Caller) user.Info {
	if verified == nil {
		return nil
	}
	audit.AddAuditAnnotation(ctx, auditKey, verified.Ref.Name)
	caller.Key = &verified.Ref
	caller.AllUsers = verified.AllUsers
	return verified.User
}
