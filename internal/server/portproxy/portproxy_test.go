package portproxy

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/headerlimit"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
)

func forward(t *testing.T, r *http.Request, sandbox http.HandlerFunc) (*httptest.ResponseRecorder, error) {
	t.Helper()
	server := httptest.NewServer(sandbox)
	defer server.Close()
	answer := httptest.NewRecorder()
	return answer, Forward(answer, r, server.Listener.Addr().String(), "/a b/")
}

func TestForward_TheSandboxGetsTheRequest_WithoutItsCaller(t *testing.T) {
	r := httptest.NewRequest(http.MethodPut, "/apis/claim/proxy?q=1;2", strings.NewReader("body"))
	for _, name := range []string{"Authorization", "Cookie", "X-Remote-User", "X-Remote-Extra-Id", "X-Omnia-Delegation", "Impersonate-User", "X-Forwarded-For"} {
		r.Header.Set(name, "secret")
	}
	r.Header.Set(protocolHeader, "chat, "+bearerProtocol+"secret")
	r.Header.Set("Accept", "text/plain")
	answer, err := forward(t, r, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		fmt.Fprintln(w, r.Method, r.RequestURI, string(body), r.Header.Get(protocolHeader), r.Header.Get("Accept"), r.Header)
	})
	require.NoError(t, err)
	assert.Contains(t, answer.Body.String(), "PUT /a%20b/?q=1;2 body chat text/plain")
	assert.NotContains(t, answer.Body.String(), "secret")
}

func TestForward_TheAnswerIsConfined(t *testing.T) {
	answer, err := forward(t, httptest.NewRequest(http.MethodGet, "/", nil), func(w http.ResponseWriter, _ *http.Request) {
		for _, name := range []string{"Set-Cookie", "Access-Control-Allow-Origin", "Content-Security-Policy", "Alt-Svc"} {
			w.Header().Set(name, "hostile")
		}
		w.WriteHeader(http.StatusEarlyHints)
		w.WriteHeader(http.StatusTeapot)
	})
	require.NoError(t, err)
	assert.Equal(t, http.StatusTeapot, answer.Code)
	assert.NotContains(t, fmt.Sprint(answer.Header()), "hostile")
	assert.Equal(t, "sandbox", answer.Header().Get("Content-Security-Policy"))
	assert.Equal(t, "nosniff", answer.Header().Get("X-Content-Type-Options"))
}

func TestForward_WhatKubernetesWouldBuffer_IsLimited(t *testing.T) {
	const long = 2 * maxBuffered
	for name, tt := range map[string]struct {
		request, answer http.Header
		passed          int
	}{
		"a page":               {nil, http.Header{"Content-Type": {"text/html; charset=utf-8"}}, maxBuffered},
		"a refused WebSocket":  {http.Header{"Connection": {"Upgrade"}, "Upgrade": {"websocket"}}, nil, maxBuffered},
		"a compressed page":    {nil, http.Header{"Content-Type": {"text/html"}, "Content-Encoding": {"gzip"}}, 0},
		"no type: not limited": {nil, http.Header{"Content-Type": nil}, long},
	} {
		r := httptest.NewRequest(http.MethodGet, "/", nil)
		maps.Copy(r.Header, tt.request)
		answer, err := forward(t, r, func(w http.ResponseWriter, _ *http.Request) {
			maps.Copy(w.Header(), tt.answer)
			_, _ = w.Write(make([]byte, long))
		})
		assert.Equal(t, tt.passed == 0, err != nil, name)
		assert.Equal(t, tt.passed, answer.Body.Len(), name)
	}
}

func TestForward_ARedirect_IsRefused(t *testing.T) {
	answer, err := forward(t, httptest.NewRequest(http.MethodGet, "/", nil), http.RedirectHandler("/api/v1/secrets", http.StatusFound).ServeHTTP)
	require.ErrorContains(t, err, `it redirects to "/api/v1/secrets"`)
	assert.Empty(t, answer.Header())
}

func TestForward_AnUpgrade_EndsWithItsCaller_WhateverTheSandboxDoes(t *testing.T) {
	sandbox := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		conn, _, _ := http.NewResponseController(w).Hijack()
		fmt.Fprint(conn, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSet-Cookie: a=b\r\n\r\n")
		<-t.Context().Done()
		_ = conn.Close()
	}))
	defer sandbox.Close()
	ended := make(chan error, 1)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ended <- Forward(w, r, sandbox.Listener.Addr().String(), "/")
	}))
	waittest.CloseAtEnd(t, proxy)
	request, err := http.NewRequestWithContext(waittest.Context(t), http.MethodGet, proxy.URL, nil)
	require.NoError(t, err)
	request.Header = http.Header{"Connection": {"Upgrade"}, "Upgrade": {"websocket"}}
	answer, err := proxy.Client().Do(request)
	require.NoError(t, err)
	assert.Equal(t, http.StatusSwitchingProtocols, answer.StatusCode)
	assert.Empty(t, answer.Cookies())
	require.NoError(t, answer.Body.Close())
	require.Eventually(t, func() bool { return len(ended) > 0 }, waittest.Patience, time.Millisecond)
}

func TestForward_AResponseWithTooManyFields_IsRefused(t *testing.T) {
	_, err := forward(t, httptest.NewRequest(http.MethodGet, "/", nil), func(w http.ResponseWriter, _ *http.Request) {
		w.Header()["A"] = make([]string, 1000)
	})
	assert.ErrorIs(t, err, headerlimit.ErrTooManyFields)
}

func TestForward_TheSandboxCannotSteerAProxyOrACache(t *testing.T) {
	answer, err := forward(t, httptest.NewRequest(http.MethodGet, "/", nil), func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("X-Accel-Redirect", "/hostile")
		w.Header().Set("Cache-Control", "public, max-age=60")
		w.Header().Set(http.TrailerPrefix+"X-Sendfile", "/hostile")
		w.Header().Set(http.TrailerPrefix+"Checksum", "1")
	})
	require.NoError(t, err)
	response := answer.Result()
	assert.NotContains(t, fmt.Sprint(response.Header), "hostile")
	assert.Equal(t, "private, max-age=60", response.Header.Get("Cache-Control"))
	assert.Equal(t, http.Header{"Checksum": {"1"}}, response.Trailer)
}

// Over HTTP/1.1, net/http closes a request's body when its answer begins.
func TestForward_TheBodyIsClosedAfterItsLastByte_TheAnswerIsWhole(t *testing.T) {
	body := io.MultiReader(strings.NewReader("body"), iotest.ErrReader(http.ErrBodyReadAfterClose))
	r := httptest.NewRequest(http.MethodPost, "/", body)
	r.ContentLength = 4
	answer, err := forward(t, r, func(w http.ResponseWriter, r *http.Request) { _, _ = io.Copy(w, r.Body) })
	require.NoError(t, err)
	assert.Equal(t, "body", answer.Body.String())
}
