package headerlimit

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	certutil "k8s.io/client-go/util/cert"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
)

// manyLines is a body that would exceed the limit if it were taken for a header.
var manyLines = strings.Repeat("a:\n", 20*MaxFields)

func fields(count int) string { return strings.Repeat("a:\n", count) }

func announcedTrailers(count int) string {
	var names strings.Builder
	for i := range count {
		fmt.Fprintf(&names, "t%d,", i)
	}
	return "Transfer-Encoding: chunked\r\nTrailer: " + names.String() + "\r\n"
}

// protocol is a way for a client and a server to talk.
type protocol struct {
	name, scheme string
	major        int
}

var (
	http1     = []protocol{{"plain", "http", 1}, {"TLS", "https", 1}}
	protocols = append(http1, protocol{"HTTP2", "https", 2})
)

func (p protocol) listen(t *testing.T) net.Listener {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = listener.Close() })
	if p.scheme == "http" {
		return listener
	}
	pair, err := selfSigned()
	require.NoError(t, err)
	config := &tls.Config{Certificates: []tls.Certificate{pair}, NextProtos: []string{"http/1.1"}}
	if p.major == 2 {
		config.NextProtos = []string{"h2", "http/1.1"}
	}
	return tls.NewListener(listener, config)
}

var selfSigned = sync.OnceValues(func() (tls.Certificate, error) {
	certificate, key, err := certutil.GenerateSelfSignedCertKey("127.0.0.1", nil, nil)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(certificate, key)
})

// serve starts a server with the limit, and returns its address.
func (p protocol) serve(t *testing.T, handler http.HandlerFunc) string {
	listener := p.listen(t)
	web := &http.Server{Handler: handler, ErrorLog: slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)}
	ended := make(chan error, 1)
	go func() { ended <- Serve(web, listener) }()
	t.Cleanup(func() {
		_ = web.Close()
		assert.ErrorIs(t, waittest.Receive(t, ended), http.ErrServerClosed)
	})
	return listener.Addr().String()
}

// script starts a server that answers the requests of one connection with these texts, and then leaves it open.
func (p protocol) script(t *testing.T, responses ...string) string {
	listener := p.listen(t)
	go func() {
		conn, err := listener.Accept()
		if err != nil {
			return
		}
		defer func() { _ = conn.Close() }()
		requests := bufio.NewReader(conn)
		for _, response := range responses {
			if _, err := http.ReadRequest(requests); err != nil {
				return
			}
			fmt.Fprint(conn, response)
		}
		<-t.Context().Done()
	}()
	return p.scheme + "://" + listener.Addr().String()
}

func (p protocol) dial(t *testing.T, address string) net.Conn {
	conn, err := net.Dial("tcp", address)
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	require.NoError(t, conn.SetDeadline(time.Now().Add(waittest.Patience)))
	if p.scheme == "https" {
		return tls.Client(conn, &tls.Config{InsecureSkipVerify: true})
	}
	return conn
}

func newClient(t *testing.T) *http.Client {
	inner := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, ForceAttemptHTTP2: true}
	client := &http.Client{Transport: NewTransport(inner), Timeout: waittest.Patience}
	t.Cleanup(client.CloseIdleConnections)
	return client
}

func echo(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	_, _ = w.Write(body)
}

// summary returns the status and the body.
func summary(response *http.Response, err error) string {
	if err != nil {
		return err.Error()
	}
	defer func() { _ = response.Body.Close() }()
	body, _ := io.ReadAll(response.Body)
	return fmt.Sprintf("%d %s", response.StatusCode, body)
}

func TestServe_HTTP1_CountsTheFieldsOfEachRequest(t *testing.T) {
	const start = "POST / HTTP/1.1\r\nHost: a\r\n"
	refused := "431 " + refusal(MaxFields) + "\n"
	unfinished := start + fields(MaxFields+3*linesPerRead)
	withBody := fmt.Sprintf("%sContent-Length: %d\r\n%s\r\n%s", start, len(manyLines), fields(MaxFields-2), manyLines)
	chunked := fmt.Sprintf("%sTransfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\n\r\n", start, len(manyLines), manyLines)
	echoed := "200 " + manyLines
	for name, tt := range map[string]struct {
		// Each write waits for the response to the one before it.
		writes, want []string
	}{
		"at the limit":           {[]string{withBody, withBody}, []string{echoed, echoed}},
		"pipelined bodies":       {[]string{withBody + chunked + withBody}, []string{echoed, echoed, echoed}},
		"one too many":           {[]string{start + fields(MaxFields+1) + "\r\n"}, []string{refused}},
		"unfinished":             {[]string{unfinished}, []string{refused}},
		"after keep-alive":       {[]string{withBody, unfinished}, []string{echoed, refused}},
		"pipelined":              {[]string{start + "\r\n" + unfinished}, []string{"200 ", refused}},
		"pipelined after a body": {[]string{chunked + unfinished}, []string{echoed, refused}},
		"announced trailers":     {[]string{start + announcedTrailers(MaxFields+1) + "\r\n"}, []string{refused}},
	} {
		for _, p := range http1 {
			t.Run(name+"/"+p.name, func(t *testing.T) {
				conn := p.dial(t, p.serve(t, echo))
				responses := bufio.NewReader(conn)
				for i, want := range tt.want {
					if i < len(tt.writes) {
						fmt.Fprint(conn, tt.writes[i])
					}
					require.Equal(t, want, summary(http.ReadResponse(responses, nil)))
				}
			})
		}
	}
}

func TestServeAndTransport_EveryProtocol_HasTheLimitBothWays(t *testing.T) {
	for _, p := range protocols {
		t.Run(p.name, func(t *testing.T) {
			url := p.scheme + "://" + p.serve(t, func(w http.ResponseWriter, r *http.Request) {
				assert.Equal(t, p.major, r.ProtoMajor)
				if r.URL.Path == "/many" {
					w.Header()["A"] = make([]string, MaxFields+1)
				}
				echo(w, r)
			})
			client := newClient(t)
			assert.Equal(t, "200 "+manyLines, summary(client.Post(url, "text/plain", strings.NewReader(manyLines))))
			assert.Contains(t, summary(client.Get(url+"/many")), ErrTooManyFields.Error())

			request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
			require.NoError(t, err)
			request.Header["A"] = make([]string, MaxFields+1)
			assert.Equal(t, "431 "+refusal(MaxFields)+"\n", summary(client.Do(request)))
		})
	}
}

func TestServe_TLS_ASilentClientHoldsUpNobody_AndPlainHTTPIsExplained(t *testing.T) {
	address := http1[1].serve(t, echo)
	http1[0].dial(t, address)
	assert.Regexp(t, "^400 .*HTTP request to an HTTPS server", summary(newClient(t).Get("http://"+address)))
}

func TestTransport_HTTP1_CountsTheFieldsOfEachResponse(t *testing.T) {
	const start = "HTTP/1.1 200 OK\r\n"
	refused := ErrTooManyFields.Error()
	tooMany := fields(MaxFields + 3*linesPerRead)
	withBody := fmt.Sprintf("%sContent-Length: %d\r\n%s\r\n%s", start, len(manyLines), fields(MaxFields-1), manyLines)
	const empty, hints = "HTTP/1.1 204 No Content\r\n\r\n", "HTTP/1.1 103 Early Hints\r\n"
	for name, tt := range map[string]struct{ responses, want []string }{
		"at the limit":       {[]string{withBody, empty, withBody}, []string{"200 " + manyLines, "204", "200 " + manyLines}},
		"after a 1xx":        {[]string{hints + "\r\n" + empty}, []string{"204"}},
		"one too many":       {[]string{start + fields(MaxFields+1) + "\r\n"}, []string{refused}},
		"unfinished":         {[]string{start + tooMany}, []string{refused}},
		"after keep-alive":   {[]string{withBody, empty, start + tooMany}, []string{"200", "204", refused}},
		"unfinished 1xx":     {[]string{hints + tooMany}, []string{refused}},
		"endless 1xx":        {[]string{strings.Repeat(hints+"\r\n", 2*MaxFields)}, []string{refused}},
		"announced trailers": {[]string{start + announcedTrailers(MaxFields+1) + "\r\n"}, []string{refused}},
	} {
		for _, p := range http1 {
			t.Run(name+"/"+p.name, func(t *testing.T) {
				url, client := p.script(t, tt.responses...), newClient(t)
				for _, want := range tt.want {
					require.Contains(t, summary(client.Get(url)), want)
				}
			})
		}
	}
}

func TestUpgrade_UsesHTTP1_AndIsNotCounted(t *testing.T) {
	for _, p := range protocols {
		t.Run(p.name, func(t *testing.T) {
			address := p.serve(t, func(w http.ResponseWriter, _ *http.Request) {
				conn, buffered, err := http.NewResponseController(w).Hijack()
				if !assert.NoError(t, err) {
					return
				}
				defer func() { _ = conn.Close() }()
				fmt.Fprint(conn, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n"+manyLines)
				_, _ = io.CopyN(conn, buffered, int64(len(manyLines)))
			})
			request, err := http.NewRequestWithContext(waittest.Context(t), http.MethodGet, p.scheme+"://"+address, nil)
			require.NoError(t, err)
			request.Header = http.Header{"Connection": {"Upgrade"}, "Upgrade": {"websocket"}}
			response, err := newClient(t).Transport.RoundTrip(request)
			require.NoError(t, err)
			fmt.Fprint(response.Body.(io.Writer), manyLines)
			assert.Equal(t, "101 "+manyLines+manyLines, summary(response, nil))
		})
	}
}

func TestTransport_VerifiesCertificates_AndTracesEachHandshakeOnce(t *testing.T) {
	for _, http2 := range []bool{false, true} {
		server := httptest.NewUnstartedServer(http.HandlerFunc(echo))
		server.EnableHTTP2 = http2
		server.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
		server.StartTLS()
		waittest.CloseAtEnd(t, server)
		for want, inner := range map[string]*http.Transport{
			"200": server.Client().Transport.(*http.Transport), "unknown authority": {},
		} {
			var handshakes atomic.Int64
			ctx := httptrace.WithClientTrace(waittest.Context(t), &httptrace.ClientTrace{
				TLSHandshakeDone: func(tls.ConnectionState, error) { handshakes.Add(1) },
			})
			request, err := http.NewRequestWithContext(ctx, http.MethodGet, server.URL, nil)
			require.NoError(t, err)
			assert.Contains(t, summary(NewTransport(inner).RoundTrip(request)), want)
			assert.EqualValues(t, 1, handshakes.Load())
		}
	}
}
