package egress

import (
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/test/bufconn"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/fairshare"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
)

// endless is a host whose download has no end. The body follows the headers a moment later: httputil.ReverseProxy flushes those in a goroutine,
// and if that waited for the mutex of a blocked write, the bubble's clock would stop.
func endless(out http.ResponseWriter, r *http.Request) {
	_ = http.NewResponseController(out).Flush()
	time.Sleep(time.Millisecond)
	for piece := make([]byte, 32<<10); r.URL.Path == "/a"; {
		if _, err := out.Write(piece); err != nil {
			return
		}
	}
}

func TestUnreadDownloads_OfManySandboxes_StayWithinTheBudget_AndLockOutNobody(t *testing.T) {
	inWorld(t, func(w *world) {
		const budget, sandboxes, downloads = 8 << 20, 4, 16
		w.host, w.proxy.memory = endless, memory{fairshare.NewBudget[netip.Addr](budget)}
		w.allow(func(s *rules.Set) {
			for i := range sandboxes {
				s.Sources[netip.AddrFrom4([4]byte{10, 2, 0, byte(i)})] = rules.Source{Sandbox: "greedy"}
			}
		})
		for i := range sandboxes {
			port := bufconn.Listen(1 << 10)
			defer func() { _ = port.Close() }()
			go func() { _ = w.proxy.Serve(sandboxListener{port, netip.AddrFrom4([4]byte{10, 2, 0, byte(i)})}) }()
			for range downloads {
				conn, err := port.Dial()
				require.NoError(w, err)
				defer func() { _ = conn.Close() }()
				fmt.Fprint(conn, rawGet(api, ""))
				time.Sleep(time.Second)
				require.LessOrEqual(w, w.proxy.memory.Used(), budget)
			}
		}
		assert.Equal(w, "200 ", w.get("http://"+api+"/small"))
		assert.Contains(w, w.audited(), `"reason":"Preempted"`)
		assert.Contains(w, w.audited(), "the egress proxy is at capacity, and this sandbox is using its full share")
	})
}

func TestUnreadDownload_IsEnded(t *testing.T) {
	for _, scheme := range []string{"http", "https"} { // HTTP/1.1 and HTTP/2
		inWorld(t, func(w *world) {
			w.host = endless
			answer, err := w.client().Get(scheme + "://" + api + "/a")
			require.NoError(w, err)
			defer func() { _ = answer.Body.Close() }()
			for range 3 {
				time.Sleep(idleTimeout - time.Second)
				_, err := io.CopyN(io.Discard, answer.Body, 8<<20)
				require.NoError(w, err, "a slow reader is served")
			}
			time.Sleep(idleTimeout + time.Second)
			assert.Contains(w, w.audited(), `"reason":"Abandoned","detail":"the sandbox has not read from the response`, scheme)
			assert.Empty(w, w.proxy.requests.open)
		})
	}
}

func TestClientOfHTTP2Alone_BeyondTheLimit_IsToldWhy(t *testing.T) {
	inWorld(t, func(w *world) {
		open := func() *tls.Conn {
			plain, err := w.port.Dial()
			require.NoError(w, err)
			conn := tls.Client(plain, &tls.Config{ServerName: api, RootCAs: w.roots, NextProtos: []string{"h2"}})
			require.NoError(w, conn.Handshake())
			w.Cleanup(func() { _ = plain.Close() })
			return conn
		}
		for range maxMultiplexed {
			open()
		}
		const why = "a sandbox may have at most 8 HTTP/2 connections"
		assert.True(w, strings.Contains(rest(open()), why))
		assert.Contains(w, w.audited(), `"reason":"TooManyRequests","detail":"`+why)
		assert.NotContains(w, w.audited(), "SSL_CERT_FILE")
	})
}

func TestTunnels_TheirSocketsCountAgainstTheBudget(t *testing.T) {
	inWorld(t, func(w *world) {
		w.host, w.proxy.memory = endless, memory{fairshare.NewBudget[netip.Addr](2 << 20)}
		answer, err := w.client().Get("https://" + files + "/a")
		require.NoError(w, err)
		defer func() { _ = answer.Body.Close() }()
		assert.Greater(w, w.proxy.memory.Used(), 1<<20)
		assert.NotEqual(w, "200 ", w.get("https://"+files+"/small"))
		assert.Contains(w, w.audited(), "the egress proxy is at capacity")
	})
}
