package core

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strings"

	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// Authenticate says whose token this is. Callers of one name share their limits. An error that is no *apierrors.StatusError means that it
// could not find out.
type Authenticate func(ctx context.Context, token string) (name string, err error)

type tokenKey struct{}

// WithToken returns a context whose requests to the API server are made with a caller's credential.
func WithToken(ctx context.Context, token string) context.Context {
	return context.WithValue(ctx, tokenKey{}, token)
}

func tokenOf(ctx context.Context) string {
	token, _ := ctx.Value(tokenKey{}).(string)
	return token
}

// detached returns a context that has nothing of ctx but the caller's token.
func detached(ctx context.Context) context.Context {
	return WithToken(context.Background(), tokenOf(ctx))
}

// PassCallerToken wraps the transport of Config.API, so that the API server takes each request for the caller's own.
// It passes a 401 on only if that is about the caller.
func PassCallerToken(next http.RoundTripper) http.RoundTripper {
	return promhttp.RoundTripperFunc(func(r *http.Request) (*http.Response, error) {
		r = r.Clone(r.Context())
		r.Header.Set(v1alpha1.CallerTokenHeader, tokenOf(r.Context()))
		answer, err := next.RoundTrip(r)
		if err == nil && answer.StatusCode == http.StatusUnauthorized && !acceptsGateway(next, r) {
			_ = answer.Body.Close()
			return nil, errors.New("the Kubernetes API does not accept the gateway's own credentials")
		}
		return answer, err
	})
}

// acceptsGateway repeats a request for the group's discovery, which involves no caller. That fails too if kube-apiserver
// refuses the gateway's token, or if the server refuses kube-apiserver's certificate.
func acceptsGateway(next http.RoundTripper, refused *http.Request) bool {
	group := "/apis/" + v1alpha1.SchemeGroupVersion.String()
	prefix, _, _ := strings.Cut(refused.URL.Path, group)
	r := refused.Clone(refused.Context())
	r.Method = http.MethodGet
	r.URL = &url.URL{Scheme: refused.URL.Scheme, Host: refused.URL.Host, Path: prefix + group}
	r.Body, r.GetBody, r.ContentLength = nil, nil, 0
	r.Header.Del(v1alpha1.CallerTokenHeader)
	answer, err := next.RoundTrip(r)
	if err != nil {
		return true // nothing speaks against the 401
	}
	_ = answer.Body.Close()
	return answer.StatusCode != http.StatusUnauthorized
}
