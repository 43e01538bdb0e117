package handlerchain

import (
	"net/http"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apiserver/pkg/audit"
	"k8s.io/apiserver/pkg/authentication/authenticator"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/klog/v2"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/server/access"
	"github.com/altairalabs/omnia-sandboxes/pkg/apiserver/internal/authn"
)

const (
	// auditVia is the audit annotation that names who sent a caller's token.
	auditVia = "sandbox.omnia/via"
	// maxCallerToken is far more than a token needs.
	maxCallerToken = 16 << 10
)

// WithCallerToken makes the user of CallerTokenHeader the caller of an acquire, touch, release, search, propose or
// outcome, or of an action on snapshots or builds. So the gateway can act for a caller only while it holds a valid
// token of that caller. With any other token the request is refused: it never falls back to the sender's own rights.
func WithCallerToken(ordinary authenticator.Request, known *authn.Credentials) authenticator.Request {
	return authenticator.RequestFunc(func(r *http.Request) (*authenticator.Response, bool, error) {
		given := r.Header.Values(v1alpha1.CallerTokenHeader)
		r.Header.Del(v1alpha1.CallerTokenHeader)
		sender, ok, err := ordinary.AuthenticateRequest(r)
		if err != nil || !ok || len(given) == 0 || !takesCallerToken(r) {
			return sender, ok, err
		}
		audit.AddAuditAnnotation(r.Context(), auditVia, sender.User.GetName())
		if sender.User.GetName() == user.Anonymous || len(given) > 1 || given[0] == "" || len(given[0]) > maxCallerToken {
			return nil, false, nil
		}
		caller, err := known.Authenticate(r.Context(), given[0], access.CallerOf(r.Context()))
		if err != nil { // Returning the error would cause a 401, which tells the caller that its credential is wrong.
			klog.FromContext(r.Context()).Error(err, "A caller's credential could not be verified")
			access.CallerOf(r.Context()).Unverified = true
			return sender, true, nil
		}
		if caller == nil {
			return nil, false, nil
		}
		return &authenticator.Response{User: caller, Audiences: sender.Audiences}, true, nil
	})
}

// refuseUnverified responds with 503 if withCallerToken could not find out whether the caller's credential is valid.
func refuseUnverified(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if access.CallerOf(r.Context()).Unverified {
			refuse(w, r, apierrors.NewServiceUnavailable("your token or key cannot be verified at the moment: try again"))
			return
		}
		next.ServeHTTP(w, r)
	})
}

func takesCallerToken(r *http.Request) bool {
	info, ok := request.RequestInfoFrom(r.Context())
	if ok && isOf(info, "sandboxbuilds") {
		return info.Subresource != ""
	}
	return ok && isOf(info, "sandboxclaims", "sandboxsnapshots", "projectversions") && slices.Contains(
		[]string{"acquire", "touch", "release", "search", "snapshot", "remove", "propose", "outcome", "hosts"},
		info.Subresource)
}

// markGateway marks the requests that carry a caller's token, before authentication removes it.
func markGateway(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get(v1alpha1.CallerTokenHeader) != "" {
			r = r.WithContext(access.ByGateway(r.Context()))
		}
		next.ServeHTTP(w, r)
	})
}
