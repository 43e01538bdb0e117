package handlerchain

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apiserver/pkg/authentication/authenticator"
	"k8s.io/apiserver/pkg/authentication/authenticatorfactory"
	"k8s.io/apiserver/pkg/authentication/request/headerrequest"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/headerlimit"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/internal/server/access"
)

// trusts is a front proxy's CA that is loaded.
type trusts struct {
	fakeCA
	roots *x509.CertPool
}

func (c trusts) VerifyOptions() (x509.VerifyOptions, bool) {
	return x509.VerifyOptions{Roots: c.roots, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}, true
}

func TestLimitDirect_OneAddress_HasItsShare(t *testing.T) {
	ca, _ := certificate(t, "front-proxy-ca", nil)
	proxy, _ := certificate(t, frontProxy, ca)
	stranger, _ := certificate(t, frontProxy, nil)
	roots := x509.NewCertPool()
	roots.AddCert(ca.Leaf)
	began, end := make(chan struct{}), make(chan struct{})
	handler := limitDirect(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		began <- struct{}{}
		<-end
	}), 4, &authenticatorfactory.RequestHeaderConfig{CAContentProvider: trusts{roots: roots}, AllowedClientNames: headerrequest.StaticStringSlice{frontProxy}})
	ask := func(from string, certificate *tls.Certificate, own bool) <-chan int {
		request := httptest.NewRequest(http.MethodPost, "/apis", nil)
		request.RemoteAddr, request.TLS = from+":1234", &tls.ConnectionState{}
		if certificate != nil {
			request.TLS.PeerCertificates = []*x509.Certificate{certificate.Leaf}
		}
		if own {
			request = request.WithContext(access.ByServer(request.Context()))
		}
		code := make(chan int, 1)
		go func() {
			answer := httptest.NewRecorder()
			handler.ServeHTTP(answer, request)
			code <- answer.Code
		}()
		return code
	}
	served := func(from string, certificate *tls.Certificate, own bool) <-chan int {
		code := ask(from, certificate, own)
		waittest.Receive(t, began)
		return code
	}
	all := []<-chan int{served("10.0.0.1", nil, false), served("10.0.0.1", stranger, false)}
	require.Equal(t, http.StatusTooManyRequests, waittest.Receive(t, ask("10.0.0.1", nil, false)))
	require.Equal(t, http.StatusTooManyRequests, waittest.Receive(t, ask("10.0.0.1", stranger, false)),
		"a certificate of another CA changes nothing")
	all = append(all, served("10.0.0.2", nil, false), served("10.0.0.1", proxy, false), served("10.0.0.1", nil, true))
	for _, stranger := range []string{"10.0.0.3", "10.0.0.4"} {
		all = append(all, served(stranger, nil, false))
	}
	all = append(all, served("10.0.0.9", nil, false), served("10.0.0.9", nil, false)) // the kubelet's probes, although all four are taken
	close(end)
	for _, code := range all {
		assert.Equal(t, http.StatusOK, waittest.Receive(t, code))
	}
	all = []<-chan int{served("10.0.0.1", nil, false)}
	assert.Equal(t, http.StatusOK, waittest.Receive(t, all[0]), "its places are free again")
}

func TestFinishReviews_TheCallerHangsUp_TheReviewIsWaitedFor(t *testing.T) {
	gone, hangUp := context.WithCancel(t.Context())
	hangUp()
	_, _, err := FinishReviews(authenticator.RequestFunc(func(r *http.Request) (*authenticator.Response, bool, error) {
		return nil, false, r.Context().Err()
	})).AuthenticateRequest(httptest.NewRequestWithContext(gone, http.MethodGet, "/", nil))
	assert.NoError(t, err)
}

func TestLimitConnections_OpenedTooFast_AreClosed(t *testing.T) {
	inTime := limitRate()
	accepted := 0
	for range 2 * connectionBurst {
		if inTime("10.0.0.1") {
			accepted++
		}
	}
	assert.InDelta(t, connectionBurst, accepted, connectionRate)
	assert.True(t, inTime("10.0.0.2"))
}

func TestLimitDirect_ManyHeaderFields_AreRefused(t *testing.T) {
	handler := limitDirect(http.NotFoundHandler(), 4, &authenticatorfactory.RequestHeaderConfig{CAContentProvider: trusts{}})
	request, answer := httptest.NewRequest(http.MethodPost, "/apis", nil), httptest.NewRecorder()
	request.Header["A"] = make([]string, headerlimit.MaxFields+1)
	handler.ServeHTTP(answer, request)
	assert.Equal(t, http.StatusRequestHeaderFieldsTooLarge, answer.Code)
}
