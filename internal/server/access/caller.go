package access

import (
	"context"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/callertoken"
)

// Caller is what the credential of a request through the gateway says beyond its user. Authentication fills it in. It is not part of the user,
// because the host cluster would then be asked about the rights of each sandbox's token anew.
type Caller struct {
	// Credential is the caller's own token or key. It is empty with a Grant.
	Credential string
	// Token is the token of the host cluster that was reviewed, if any. It may come from within a Grant.
	Token string
	// Namespace and Runtime confine the request to one AgentRuntime. They are set for a key and for a grant.
	Namespace, Runtime string
	// Key is set if the credential is a key.
	Key *callertoken.KeyRef
	// AllUsers is the key's spec.allUsers.
	AllUsers bool
	// Grant confines the request to one claim.
	Grant *callertoken.Grant
	// Unverified is set if the credential could be neither accepted nor refused. The request is not served then.
	Unverified bool
}

// MayActFor reports whether the credential leaves this AgentRuntime open. The user's rights must still be checked.
func (c *Caller) MayActFor(namespace, runtime string) bool {
	return c.Runtime == "" || c.Namespace == namespace && c.Runtime == runtime
}

type callerKey struct{}

// ByGateway marks a request that carries a caller's token. The mark grants no right: it shortens how long the reviews of the caller are remembered.
func ByGateway(ctx context.Context) context.Context {
	return context.WithValue(ctx, callerKey{}, &Caller{})
}

// IsByGateway reports whether ByGateway marked the request.
func IsByGateway(ctx context.Context) bool { return ctx.Value(callerKey{}) != nil }

// CallerOf returns the Caller of a request. It is empty unless ByGateway marked the request.
func CallerOf(ctx context.Context) *Caller {
	if caller, ok := ctx.Value(callerKey{}).(*Caller); ok {
		return caller
	}
	return &Caller{}
}
