package egress

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/test/bufconn"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
)

var (
	database = rules.Target{Host: "db.example.com", Port: 5432}
	loopback = netip.MustParseAddr("127.0.0.1")
)

// tcpWorld is a proxy's listener for the database. It has real sockets, which can be half closed and reset.
type tcpWorld struct {
	*testing.T
	proxy      *Proxy
	port, host net.Listener
	lines      auditLines
}

// auditLines gets the line of each connection that has ended.
type auditLines chan string

func (l auditLines) Write(line []byte) (int, error) {
	if bytes.Contains(line, []byte(`"msg":"request"`)) {
		l <- string(line)
	}
	return len(line), nil
}

func newTCPWorld(t *testing.T) *tcpWorld {
	listen := func() net.Listener {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		t.Cleanup(func() { _ = listener.Close() })
		return listener
	}
	w := &tcpWorld{T: t, port: listen(), host: listen(), lines: make(auditLines, 2*maxConnections)}
	w.proxy = New(Config{Audit: slog.New(slog.NewJSONHandler(w.lines, nil))})
	w.proxy.DialTCP = func(ctx context.Context, network, address string) (net.Conn, error) {
		assert.Equal(t, "db.example.com.:5432", address)
		return (&net.Dialer{}).DialContext(ctx, network, w.host.Addr().String())
	}
	w.allow(func(*rules.Set) {})
	go func() { _ = w.proxy.serveFor(w.port, database) }()
	return w
}

func (w *tcpWorld) allow(change func(*rules.Set)) {
	set := &rules.Set{
		Sources:     map[netip.Addr]rules.Source{loopback: {Sandbox: "box"}},
		Connections: []rules.Connection{{Name: "db", Port: 443, TCP: []rules.Target{database}}},
	}
	change(set)
	w.proxy.Update(set)
}

// open returns both ends of a connection through the proxy, once the host's greeting has arrived.
func (w *tcpWorld) open() (sandbox, host *net.TCPConn) {
	near, err := net.Dial("tcp", w.port.Addr().String())
	require.NoError(w, err)
	far, err := w.host.Accept()
	require.NoError(w, err)
	w.Cleanup(func() { _, _ = near.Close(), far.Close() })
	fmt.Fprint(far, "hi")
	_, err = io.ReadFull(near, make([]byte, 2))
	require.NoError(w, err)
	return near.(*net.TCPConn), far.(*net.TCPConn)
}

func (w *tcpWorld) assertRefused(reason rules.Reason) {
	conn, err := net.Dial("tcp", w.port.Addr().String())
	if err == nil {
		defer func() { _ = conn.Close() }()
		_, err = conn.Read(make([]byte, 1))
	}
	assert.ErrorIs(w, err, syscall.ECONNRESET)
	assert.Contains(w, <-w.lines, fmt.Sprintf(`"reason":%q`, reason))
}

func withoutTCP(s *rules.Set) { s.Connections[0].TCP = nil }

func listsOnlyAPI(s *rules.Set) {
	s.Listed = map[netip.Addr]rules.ListedSource{loopback: {Hosts: []string{api}}}
}

func TestTCP_EitherPeerEndsFirst_AndAllDataArrives(t *testing.T) {
	data := make([]byte, 8<<20)
	_, _ = rand.Read(data)
	for _, hostFirst := range []bool{false, true} {
		w := newTCPWorld(t)
		first, second := w.open()
		if hostFirst {
			first, second = second, first
		}
		for _, pair := range [][2]*net.TCPConn{{first, second}, {second, first}} {
			go func() {
				_, _ = pair[0].Write(data)
				_ = pair[0].CloseWrite()
			}()
			got, err := io.ReadAll(pair[1])
			require.NoError(t, err)
			require.True(t, bytes.Equal(data, got))
		}
		assert.Contains(t, <-w.lines, `"sandbox":"box","connection":"db","method":"TCP","host":"db.example.com",`+
			`"port":5432,"status":200,"bytesSent":8388608,"bytesReceived":8388610`)
	}
}

func TestTCP_APeerResets_TheOtherGetsItsLastMessageAndAReset(t *testing.T) {
	for _, hostResets := range []bool{false, true} {
		resets, other := newTCPWorld(t).open()
		if hostResets {
			resets, other = other, resets
		}
		fmt.Fprint(resets, "last")
		setLinger(resetOnClose, resets)
		require.NoError(t, resets.Close())
		got, err := io.ReadAll(other)
		assert.Equal(t, "last", string(got))
		assert.ErrorIs(t, err, syscall.ECONNRESET)
	}
}

func TestRelay_AWriteHasTakenTheReset_TheEOFIsNotPassedOn(t *testing.T) {
	w := newTCPWorld(t)
	pair := func() (near *peer, far net.Conn) {
		far, err := net.Dial("tcp", w.host.Addr().String())
		require.NoError(t, err)
		conn, err := w.host.Accept()
		require.NoError(t, err)
		t.Cleanup(func() { _, _ = conn.Close(), far.Close() })
		return &peer{Conn: conn, socket: conn}, far
	}
	host, resets := pair()
	sandbox, _ := pair()
	setLinger(resetOnClose, resets)
	require.NoError(t, resets.Close())
	for err := error(nil); err == nil; {
		_, err = host.Write([]byte("more"))
	}
	assert.ErrorIs(t, host.copyTo(sandbox), syscall.ECONNRESET)
	assert.False(t, sandbox.halfClosed.Load())
}

func TestTCP_NoLongerAllowed_IsResetAtBothEnds_AndThenRefused(t *testing.T) {
	for reason, change := range map[rules.Reason]func(*rules.Set){
		rules.HostNotAllowed: withoutTCP, rules.HostNotListed: listsOnlyAPI,
	} {
		w := newTCPWorld(t)
		sandbox, host := w.open()
		w.allow(change)
		for _, end := range []net.Conn{sandbox, host} {
			_, err := io.ReadAll(end)
			assert.ErrorIs(t, err, syscall.ECONNRESET)
		}
		assert.Contains(t, <-w.lines, `"reason":"Revoked"`)
		w.assertRefused(reason)
	}
}

func TestTCP_TheHostIsDown_IsReset(t *testing.T) {
	w := newTCPWorld(t)
	require.NoError(t, w.host.Close())
	w.assertRefused(rules.HostUnreachable)
}

func TestTCP_CountsAgainstTheSandboxsConnections(t *testing.T) {
	w := newTCPWorld(t)
	for range maxConnections {
		w.open()
	}
	w.assertRefused(rules.TooManyRequests)
}

func TestLookUp_AHostWithPlainTCP_HasItsOwnService(t *testing.T) {
	inWorld(t, func(w *world) {
		w.proxy.Listeners = []rules.Listener{{Target: database, Service: netip.MustParseAddrPort("10.96.0.7:9")}}
		var tcpErr error
		w.proxy.LookupTCP = func(context.Context, string) error { return tcpErr }
		private := rules.Ranges{}.Control()("tcp4", "10.0.0.1:443", nil)
		w.proxy.LookupPublic = func(context.Context, string) error { return private }
		lookUp := func() string { return rest(w.send("", lookUpRequest(database.Host))) }
		withTCP := func(s *rules.Set) {
			s.Connections = append(s.Connections, rules.Connection{TCP: []rules.Target{database}})
		}
		const found = "(?s)204.*" + rules.ServiceHeader + ": 10.96.0.7:9"

		assert.Contains(w, lookUp(), "HostNotAllowed")
		w.allow(withTCP)
		assert.Regexp(w, found, lookUp())
		assert.Contains(w, w.get("http://"+database.String()), "HostNotAllowed", "HTTP is not let through")
		w.allow(func(s *rules.Set) { withTCP(s); w.transparent(s) })
		assert.Regexp(w, found, lookUp(), "although it is not public")
		tcpErr = private
		assert.Contains(w, lookUp(), "--egress-allowed-tcp-cidr")
		w.allow(func(s *rules.Set) { withTCP(s); listed(s, rules.ListedSource{}) })
		assert.Contains(w, lookUp(), "HostNotListed")
	})
}

func TestListener_ForAnotherPort_TakesTLSForThatPortOnly(t *testing.T) {
	inWorld(t, func(w *world) {
		w.allow(func(s *rules.Set) { s.Connections[0].Port = 8443 })
		port := bufconn.Listen(1 << 16)
		defer func() { _ = port.Close() }()
		go func() { _ = w.proxy.serveFor(sandboxListener{port, sandboxIP}, rules.Target{Port: 8443}) }()
		get := func(host string) string {
			conn, err := port.Dial()
			require.NoError(w, err)
			secure := tls.Client(conn, &tls.Config{ServerName: host, RootCAs: w.roots})
			fmt.Fprint(secure, rawGet(host+":8443", ""))
			return rest(secure)
		}
		assert.Contains(w, get(api), "Bearer "+secret)
		assert.Empty(w, get(files))
		assert.Empty(w, rest(w.send(api, rawGet(api, ""))), "port 443")
		synctest.Wait()
		assert.Equal(w, []string{api + ".:8443"}, w.dialled)
	})
}
