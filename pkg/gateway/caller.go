package gateway

import (
	"context"
	"net/http"
	"strings"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/fairshare"
)

// Authenticate says whose token this is. Callers of one name share their limits. An error that is no *apierrors.StatusError means that it
// could not find out.
type Authenticate func(ctx context.Context, token string) (name string, err error)

type tokenKey struct{}

func withToken(ctx context.Context, token string) context.Context {
	return context.WithValue(ctx, tokenKey{}, token)
}

func tokenOf(ctx context.Context) string {
	token, _ := ctx.Value(tokenKey{}).(string)
	return token
}

// detached returns a context that has nothing of ctx but the caller's token.
func detached(ctx context.Context) context.Context {
	return withToken(context.Background(), tokenOf(ctx))
}

// PassCallerToken wraps the transport of Config.API, so that the API server takes each request for the caller's own.
func PassCallerToken(next http.RoundTripper) http.RoundTripper {
	return roundTripper(func(r *http.Request) (*http.Response, error) {
		r = r.Clone(r.Context())
		r.Header.Set(v1alpha1.CallerTokenHeader, tokenOf(r.Context()))
		return next.RoundTrip(r)
	})
}

// caller authenticates a request.
func (h *handler) caller(r *http.Request) (name, token string, err error) {
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if token = strings.TrimSpace(token); !strings.EqualFold(scheme, "Bearer") {
		token = ""
	}
	name, err = h.reviews.authenticate(r.Context(), fairshare.HostOf(r.RemoteAddr), token)
	if err == nil {
		fairshare.Authenticated(r, name)
	}
	return name, token, err
}
