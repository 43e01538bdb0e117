package gateway

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/callertoken"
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
// It passes a 401 on only if that is about the caller.
func PassCallerToken(next http.RoundTripper) http.RoundTripper {
	return roundTripper(func(r *http.Request) (*http.Response, error) {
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

// credentialOf returns a request's own token or key.
func credentialOf(r *http.Request) string {
	if scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " "); strings.EqualFold(scheme, "Bearer") {
		return strings.TrimSpace(token)
	}
	return r.Header.Get("X-API-Key")
}

// identify verifies a credential, and returns the name under which its caller shares the limits.
func identify(r *http.Request, by *reviews, credential string) (string, error) {
	name, err := by.authenticate(r.Context(), fairshare.HostOf(r.RemoteAddr), credential)
	if err == nil {
		fairshare.Authenticated(r, name)
	}
	return name, err
}

// admit verifies a request's own token or key for a runtime, and counts the request as a call until done is called.
func (h *handler) admit(r *http.Request, namespace, runtime string) (_ *http.Request, caller string, done func(), _ error) {
	credential := credentialOf(r)
	if _, isGrant := callertoken.ReadGrant(credential); isGrant {
		return nil, "", nil, apierrors.NewUnauthorized("a sandbox's token gives access only to its processes, files and ports: send your own token or key")
	}
	caller, err := identify(r, h.reviews, credential)
	if err != nil {
		return nil, "", nil, err
	}
	if key, isKey := callertoken.ReadKey(credential); isKey && (key.Namespace != namespace || key.Runtime != runtime) {
		return nil, "", nil, apierrors.NewForbidden(omniav1alpha1.Resource("agentruntimes"), runtime,
			fmt.Errorf("this key is only for AgentRuntime %s/%s", key.Namespace, key.Runtime))
	}
	if !h.calls.Take(caller) {
		return nil, "", nil, errBusy
	}
	return r.WithContext(withToken(r.Context(), credential)), caller, func() { h.calls.Return(caller) }, nil
}
