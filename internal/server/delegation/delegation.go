// Package delegation finds the user for whom a mount is declared or a browser session is used, and checks that this user may declare the mount. With an issuer, a delegation
// token names the user; without one, the calling person is the user. It issues no tokens, and never puts one into a log or an error.
package delegation

import (
	"context"
	"errors"
	"net/http"

	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/utils/clock"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// ErrKeysUnavailable means that a token could be neither accepted nor refused.
var ErrKeysUnavailable = errors.New("the keys of the delegation issuer are unavailable")

var errNoWorkspace = errors.New("no Workspace owns this namespace, so nobody has a role in it: " +
	"create a Workspace with the namespace in spec.namespace.name")

type tokenKey struct{}

// Filter moves the delegation token from the request's header into its context, so that nothing that logs or forwards headers sees it.
func Filter(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if tokens := r.Header.Values(v1alpha1.DelegationHeader); len(tokens) > 0 {
			r = r.Clone(WithToken(r.Context(), tokens[0])) // The filters before this one may still read their headers.
			r.Header.Del(v1alpha1.DelegationHeader)
		}
		next.ServeHTTP(w, r)
	})
}

// WithToken returns a context in which Verifier.User finds the token.
func WithToken(ctx context.Context, token string) context.Context {
	return context.WithValue(ctx, tokenKey{}, secret(token))
}

// secret is a type of its own because a context that is printed shows its plain strings.
type secret string

// Verifier finds the user of a declaration. It is safe for concurrent use.
type Verifier struct {
	issuer string
	keys   *keySet // nil without an issuer
	clock  clock.PassiveClock
}

// New returns a Verifier for the tokens of an issuer, whose keys are fetched when they are first needed. If issuer and jwksURL are empty,
// the calling person is the user.
func New(issuer, jwksURL string, clock clock.PassiveClock) *Verifier {
	v := &Verifier{issuer: issuer, clock: clock}
	if issuer != "" || jwksURL != "" {
		v.keys = newKeySet(jwksURL, clock)
	}
	return v
}

// Request is an acquire that declares a mount.
type Request struct {
	Caller           user.Info
	Session, Runtime string
	// Workspace owns the namespace. It is nil if none does.
	Workspace *omniav1alpha1.Workspace
	// MinRole is that of the configured mount role. It is empty for the role session.
	MinRole omniav1alpha1.WorkspaceRole
}

// User returns the user for {user} and declaredBy, which is one safe segment of a path. Unless an error wraps ErrKeysUnavailable, it is a
// refusal that tells the caller the first check that failed.
func (v *Verifier) User(ctx context.Context, r Request) (string, error) {
	if v.keys == nil {
		return person(r, v.clock.Now())
	}
	token, _ := ctx.Value(tokenKey{}).(secret)
	claims, err := v.verify(ctx, string(token))
	if err != nil {
		return "", err
	}
	if err := claims.authorise(r); err != nil {
		return "", err
	}
	return claims.Subject, nil
}
