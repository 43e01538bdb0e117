package egress

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"sync"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/test/bufconn"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
)

const (
	api, files = "api.example.com", "files.example.com"
	secret     = "s3cret/+token"
)

var (
	sandboxIP = netip.MustParseAddr("10.1.0.1")
	token     = rules.Secret{Name: "tracker", Key: "token"}
)

// world is a proxy between a sandbox and a host, in memory and on the clock of synctest. test/e2e/isolation attacks it on a real network.
type world struct {
	*testing.T
	proxy   *Proxy
	port    *bufconn.Listener
	roots   *x509.CertPool
	bundle  string
	secrets fstest.MapFS
	host    http.HandlerFunc
	dialled []string
	log     bytes.Buffer
}

type fromSandbox struct {
	net.Conn
	address netip.Addr
}

func (c fromSandbox) RemoteAddr() net.Addr {
	return net.TCPAddrFromAddrPort(netip.AddrPortFrom(c.address, 1))
}

// sandboxListener puts a net.Pipe before each connection, because a deadline of bufconn may fire after it was reset.
type sandboxListener struct {
	net.Listener
	address netip.Addr
}

func (l sandboxListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	near, far := net.Pipe()
	go func() { _, _ = io.Copy(far, conn); _ = far.Close() }()
	go func() { _, _ = io.Copy(conn, far); _, _ = conn.Close(), far.Close() }()
	return fromSandbox{near, l.address}, nil
}

func inWorld(t *testing.T, test func(*world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{T: t, port: bufconn.Listen(1 << 16), roots: x509.NewCertPool(), secrets: fstest.MapFS{token.File(): {Data: []byte(secret + "\n")}}}
		w.host = func(out http.ResponseWriter, r *http.Request) {
			out.Header().Set("Content-Type", "application/octet-stream") // in text, the credential would be masked
			fmt.Fprint(out, r.Header.Get("Authorization"))
		}
		outside, public := bufconn.Listen(1<<16), w.authority("public")
		host := &http.Server{ErrorLog: quiet, Handler: http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) { w.host(out, r) }), TLSConfig: &tls.Config{
			GetCertificate: func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
				return public.Issue(hello.ServerName, time.Now())
			},
		}}
		var dialling sync.Mutex
		w.bundle = string(keys.PEM(public.Certificate))
		w.proxy = New(Config{Authority: w.authority("proxy"), Credentials: w.secrets, Audit: slog.New(slog.NewJSONHandler(&w.log, nil)),
			Dial: func(ctx context.Context, _, address string) (net.Conn, error) {
				dialling.Lock()
				w.dialled = append(w.dialled, address)
				dialling.Unlock()
				return outside.DialContext(ctx)
			}})
		w.proxy.DialPublic = func(ctx context.Context, network, address string) (net.Conn, error) {
			if strings.HasPrefix(address, "internal.") {
				return nil, rules.Ranges{}.Control()("tcp4", "10.0.0.1:443", nil)
			}
			return w.proxy.Dial(ctx, network, "public "+address)
		}
		w.allow(func(*rules.Set) {})
		go func() { _ = host.ServeTLS(sandboxListener{outside, sandboxIP}, "", "") }()
		go func() { _ = w.proxy.Serve(sandboxListener{w.port, sandboxIP}) }()
		defer func() {
			require.NoError(t, errors.Join(w.port.Close(), host.Close()))
			time.Sleep(3 * idleTimeout)
			synctest.Wait()
			assert.Zero(t, len(w.proxy.rules.held)+len(w.proxy.connections.open)+len(w.proxy.requests.open)+len(w.proxy.dials.open)+len(w.proxy.multiplexed.open), "nothing stays open")
			assert.Zero(t, w.proxy.memory.Used())
		}()
		test(w)
	})
}

func (w *world) authority(name string) *keys.Authority {
	authority, err := keys.NewAuthority(keys.Seal{}.ProxyKey(name), name, []string{"example.com"})
	require.NoError(w, err)
	w.roots.AddCert(authority.Certificate)
	return authority
}

// allow gives the proxy changed rules. Their first Connection is inspected and has a token, and the second is passed through.
func (w *world) allow(change func(*rules.Set)) {
	set := &rules.Set{Sources: map[netip.Addr]rules.Source{sandboxIP: {Sandbox: "box", Claim: "claim", Session: "s"}}, Connections: []rules.Connection{
		{Name: "api", Hosts: []string{api}, Port: 443, CABundle: w.bundle, Credentials: []rules.Credential{{Hosts: []string{api}, Injection: rules.Injection{Secret: token}}}},
		{Name: "files", Hosts: []string{files}, Port: 443, Passthrough: true},
	}}
	change(set)
	w.proxy.Update(set)
}

func (w *world) client() *http.Client {
	return &http.Client{Transport: &http.Transport{
		Proxy: http.ProxyURL(&url.URL{Host: "proxy:3128"}), TLSClientConfig: &tls.Config{RootCAs: w.roots}, ForceAttemptHTTP2: true,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { return w.port.DialContext(ctx) },
	}}
}

func (w *world) get(address string) string { return said(w.client().Get(address)) }

func said(answer *http.Response, err error) string {
	if err != nil {
		return err.Error()
	}
	body, _ := io.ReadAll(answer.Body)
	return fmt.Sprintf("%d %s", answer.StatusCode, body)
}

// send opens a connection, and sends this text: by TLS if there is a server name.
func (w *world) send(serverName, raw string) net.Conn {
	conn, err := w.port.Dial()
	require.NoError(w, err)
	if serverName != "" {
		conn = tls.Client(conn, &tls.Config{ServerName: serverName, RootCAs: w.roots})
	}
	fmt.Fprint(conn, raw)
	return conn
}

func rest(from io.Reader) string {
	text, _ := io.ReadAll(from)
	return string(text)
}

func (w *world) audited() string {
	synctest.Wait()
	return w.log.String()
}

func rawGet(host, headers string) string {
	return "GET /a HTTP/1.1\r\nHost: " + host + "\r\n" + headers + "\r\n"
}

const upgrade = "Connection: Upgrade\r\nUpgrade: websocket\r\n"

// stream is a host that sends a line each second, also over a WebSocket, until nobody reads.
func stream(out http.ResponseWriter, r *http.Request) {
	to, flush := io.Writer(out), http.NewResponseController(out).Flush
	if r.Header.Get("Upgrade") != "" {
		conn, buffered, _ := http.NewResponseController(out).Hijack()
		defer func() { _ = conn.Close() }()
		to, flush = buffered, buffered.Flush
		fmt.Fprint(to, "HTTP/1.1 101 "+secret+"\r\nEcho: "+secret+"\r\n"+upgrade+"\r\n")
	}
	for ; flush() == nil; time.Sleep(time.Second) {
		fmt.Fprintln(to, "tick")
	}
}
