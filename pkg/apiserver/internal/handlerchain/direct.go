package handlerchain

import (
	"bytes"
	"context"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apiserver/pkg/authentication/authenticator"
	"k8s.io/apiserver/pkg/authentication/authenticatorfactory"
	"k8s.io/apiserver/pkg/authentication/request/x509"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/fairshare"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/headerlimit"
	"github.com/altairalabs/omnia-sandboxes/internal/server/access"
)

// The Kubernetes API server limits its callers. But whoever reaches the server's port can also connect directly, without any credentials. So direct
// connections and requests are limited by the address that they come from, before anything else is done for them.

const (
	// MaxConnections is how many connections may be open beside those of the Kubernetes API server and of this server itself. On each of them,
	// somebody may have the server hold 1 MB of headers.
	MaxConnections = 400
	// connectionRate is how many connections one address may open a second, after connectionBurst at once. A TLS handshake costs the server far more
	// processor time than its caller.
	connectionRate, connectionBurst = 20, 400
	// ratedAddresses is how many addresses are remembered for that.
	ratedAddresses = 4096
	// maxDirectRequests is how many direct requests may be served at once. Probes and scrapers need few.
	maxDirectRequests = 400
	// guaranteedRequests is how many of them an address gets however many the others have, so that the kubelet's probes are always answered.
	guaranteedRequests = 2
)

// LimitConnections is fairshare.Listener, and also closes a new connection if its address opens them too fast.
func LimitConnections(listener net.Listener, places int) net.Listener {
	return fairshare.Listener(listener, places, limitRate())
}

// limitRate returns a function that says whether an address may open one more connection now.
func limitRate() func(from string) bool {
	rates := fairshare.NewRates(ratedAddresses)
	return func(from string) bool { return rates.Allow(from, connectionRate, connectionBurst) }
}

// limitDirect answers 429 to direct requests while their address has its share of the places, and 431 to those with
// many header fields. It does not limit the front proxy's requests, nor those of the server itself.
func limitDirect(next http.Handler, places int, proxy *authenticatorfactory.RequestHeaderConfig) http.Handler {
	served, isFrontProxy := fairshare.NewWithGuarantee[string](places, guaranteedRequests), frontProxyCheck(proxy)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if own := access.IsByServer(r.Context()); own || isFrontProxy(r) {
			fairshare.Authenticated(r, trustedCaller(own))
			next.ServeHTTP(w, r)
			return
		}
		if headerlimit.Fields(r.Header, r.Trailer) > headerlimit.MaxFields {
			headerlimit.Refuse(w, headerlimit.MaxFields)
			return
		}
		from := fairshare.HostOf(r.RemoteAddr)
		if !served.Take(from) {
			refuse(w, r, apierrors.NewTooManyRequests("too many direct requests at once from "+from+": send them through the Kubernetes API server, or fewer at a time", 1))
			return
		}
		defer served.Return(from)
		next.ServeHTTP(w, r)
	})
}

func trustedCaller(own bool) string {
	if own {
		return "loopback"
	}
	return "front proxy"
}

// FinishReviews keeps a request that was cancelled until its token has been reviewed. The review would go on without it, and then count
// against no limit.
func FinishReviews(next authenticator.Request) authenticator.Request {
	return authenticator.RequestFunc(func(r *http.Request) (*authenticator.Response, bool, error) {
		return next.AuthenticateRequest(r.WithContext(context.WithoutCancel(r.Context())))
	})
}

// verifiedTTL is how long a certificate need not be verified again, which would cost each request as much as its authentication.
const verifiedTTL = 10 * time.Second

// frontProxyCheck returns a function that says whether a request comes from the front proxy. It remembers the certificate that it verified last, because there
// is mostly one.
func frontProxyCheck(proxy *authenticatorfactory.RequestHeaderConfig) func(*http.Request) bool {
	type certificate struct {
		raw     []byte
		expires time.Time
	}
	var last atomic.Pointer[certificate]
	verified := authenticator.RequestFunc(func(*http.Request) (*authenticator.Response, bool, error) { return nil, true, nil })
	verify := x509.NewDynamicCAVerifier(proxy.CAContentProvider.VerifyOptions, verified, proxy.AllowedClientNames)
	return func(r *http.Request) bool {
		if r.TLS == nil || len(r.TLS.PeerCertificates) == 0 {
			return false
		}
		raw, now := r.TLS.PeerCertificates[0].Raw, time.Now()
		if known := last.Load(); known != nil && now.Before(known.expires) && bytes.Equal(known.raw, raw) {
			return true
		}
		_, ok, _ := verify.AuthenticateRequest(r)
		if ok {
			last.Store(&certificate{raw, now.Add(verifiedTTL)})
		}
		return ok
	}
}
