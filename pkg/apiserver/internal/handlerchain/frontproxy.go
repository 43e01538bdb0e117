// Package handlerchain has the handlers that a request passes before it reaches a registry. They limit callers, verify
// the credentials that the gateway forwards, and take its batches of renewals apart.
package handlerchain

import (
	"net/http"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/authentication/authenticatorfactory"
	"k8s.io/apiserver/pkg/endpoints/handlers/responsewriters"
	genericapiserver "k8s.io/apiserver/pkg/server"

	"github.com/altairalabs/omnia-sandboxes/internal/server/delegation"
	"github.com/altairalabs/omnia-sandboxes/pkg/apiserver/internal/scheme"
)

// Build puts this server's own handlers around the generic server's chain. What limits callers comes before it, and so before
// authentication, which also removes the token that markOwnRequests needs. limitCallers comes after it, because it needs the user.
func Build(api http.Handler, c *genericapiserver.Config, renewals *Batches) http.Handler {
	api = refuseUnverified(limitCallers(checkUnits(delegation.Filter(api), c.MaxRequestBodyBytes)))
	chain := limitURLs(markGateway(genericapiserver.DefaultBuildHandlerChain(api, c)))
	proxy := c.Authentication.RequestHeaderConfig
	if proxy == nil {
		return meterHeaders(markOwnRequests(chain, c.LoopbackClientConfig.BearerToken), c.SecureServing)
	}
	chain = renewals.serveBefore(chain, c)
	chain = markOwnRequests(limitDirect(chain, maxDirectRequests, proxy), c.LoopbackClientConfig.BearerToken)
	return meterHeaders(awaitFrontProxy(chain, proxy), c.SecureServing)
}

// GatewayAccount is the name of the gateway's ServiceAccount, in the server's namespace.
const GatewayAccount = "sandbox-gateway"

// sentBy returns a function that reports whether the front proxy has forwarded a request for this user.
func sentBy(username string, proxy *authenticatorfactory.RequestHeaderConfig) func(*http.Request) bool {
	isFrontProxy := frontProxyCheck(proxy)
	return func(r *http.Request) bool {
		for _, header := range proxy.UsernameHeaders.Value() {
			if name := r.Header.Get(header); name != "" {
				return name == username && isFrontProxy(r)
			}
		}
		return false
	}
}

// refuse answers a request with an error, before the API's own handlers see it.
func refuse(w http.ResponseWriter, r *http.Request, err error) {
	responsewriters.ErrorNegotiated(err, scheme.Codecs, schema.GroupVersion{}, w, r)
}

// awaitFrontProxy answers 503 to the front proxy until the server has loaded the front proxy's CA, shortly after its start. Otherwise the
// proxy's callers would be treated as anonymous and refused, instead of retrying.
//
// The clients' CA and the front proxy's CA are loaded separately, and a TLS handshake asks for certificates of those that are loaded. If the
// proxy connects when only the clients' CA is loaded, it sends no certificate, so that connection can never be authenticated and is closed.
func awaitFrontProxy(next http.Handler, proxy *authenticatorfactory.RequestHeaderConfig) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		hasCertificate := r.TLS != nil && len(r.TLS.PeerCertificates) > 0
		namesUser := slices.ContainsFunc(proxy.UsernameHeaders.Value(), func(header string) bool { return r.Header.Get(header) != "" })
		_, loaded := proxy.CAContentProvider.VerifyOptions()
		switch {
		case hasCertificate && !loaded:
		case !hasCertificate && namesUser:
			w.Header().Set("Connection", "close")
		default:
			next.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Retry-After", "1")
		refuse(w, r, apierrors.NewServiceUnavailable("the server has just started and has not loaded the front proxy's CA yet: try again"))
	})
}
