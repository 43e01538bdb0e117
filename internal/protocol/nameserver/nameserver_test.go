package nameserver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/net/dns/dnsmessage"
	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/patterns"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/trust"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/peers"
)

// proxy answers with the reason that a name's first label spells.
type proxy struct {
	address netip.AddrPort
	asked   sync.Map
}

func newProxy(t testing.TB) *proxy {
	p := &proxy{}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name := r.URL.Query().Get(trust.NameParameter)
		p.asked.Store(name, nil)
		label, _, _ := strings.Cut(name, ".")
		reason, known := map[string]rules.Reason{
			"allowed": "", "missing": rules.HostNotFound, "unlisted": rules.HostNotListed,
			"private": rules.AddressNotAllowed, "broken": rules.HostUnreachable, "busy": rules.TooManyRequests,
		}[label]
		switch {
		case label == "old": // a proxy of an earlier release answers every path with its certificate
			fmt.Fprint(w, "{}")
		case label == "tcp": // the next label is the port of its Service
			w.Header().Set(rules.ServiceHeader, "127.0.0.2:"+strings.Split(name, ".")[1])
			w.WriteHeader(http.StatusNoContent)
		case known && reason == "":
			w.WriteHeader(http.StatusNoContent)
		case !known:
			reason = rules.HostNotAllowed
			fallthrough
		default:
			w.Header().Set(rules.ReasonHeader, string(reason))
			w.WriteHeader(reason.Status())
		}
	}))
	t.Cleanup(server.Close)
	p.address = netip.MustParseAddrPort(server.Listener.Addr().String())
	return p
}

// running is a Server with an address for each network.
type running struct {
	*Server
	at map[string]netip.AddrPort
}

func start(t *testing.T, config Config) running {
	packets, err := net.ListenPacket("udp", "127.0.0.1:0")
	require.NoError(t, err)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	s := New(config)
	s.serve(t.Context(), packets, listener)
	return running{s, map[string]netip.AddrPort{
		"udp": netip.MustParseAddrPort(packets.LocalAddr().String()),
		"tcp": netip.MustParseAddrPort(listener.Addr().String()),
	}}
}

// resolver uses only this network. If it is empty, the resolver chooses.
func (r running) resolver(only string) *net.Resolver {
	return &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, chosen, _ string) (net.Conn, error) {
		network := cmp.Or(only, chosen)
		return (&net.Dialer{}).DialContext(ctx, network, r.at[network].String())
	}}
}

// lookUp returns what Go's resolver makes of the responses.
func (r running) lookUp(t *testing.T, network, name string) string {
	addresses, err := r.resolver(network).LookupHost(t.Context(), name+".")
	switch failure, failed := errors.AsType[*net.DNSError](err); {
	case failed && failure.IsNotFound:
		return "NXDOMAIN"
	case failed:
		return "SERVFAIL"
	}
	return strings.Join(addresses, " ")
}

func TestAHostWithItsOwnService_ResolvesOnceThatAccepts(t *testing.T) {
	service, err := net.Listen("tcp", "127.0.0.2:0")
	require.NoError(t, err)
	port := service.Addr().(*net.TCPAddr).Port
	name := fmt.Sprintf("tcp.%d.example.com", port)
	config := Config{Proxy: newProxy(t).address}
	s := start(t, config)
	assert.Equal(t, "127.0.0.2", s.lookUp(t, "udp", name))
	require.NoError(t, service.Close())
	assert.Equal(t, "127.0.0.2", s.lookUp(t, "udp", name), "it is checked only once")

	ended, cancel := context.WithCancel(t.Context())
	cancel()
	_, err = New(config).proxy.await(ended, service.Addr().String())
	assert.ErrorIs(t, err, context.Canceled)
}

func TestNames_ResolveAsTheProxySays_AndOnlyRefusalsAreNoticed(t *testing.T) {
	known := map[string]netip.Addr{"db.team.svc": netip.MustParseAddr("fd00::5")}
	config := Config{Proxy: newProxy(t).address, Known: known, ClusterDomain: "corp.example"}
	for name, want := range map[string][2]string{
		"Allowed.Example.com":     {"127.0.0.1", ""},
		"db.team.svc":             {"fd00::5", ""},
		"app.localhost":           {"127.0.0.1", ""},
		"missing.example.com":     {"NXDOMAIN", ""},
		"_http._tcp.example.com":  {"NXDOMAIN", ""},
		"1.0.0.10.in-addr.arpa":   {"NXDOMAIN", ""},
		"broken.example.com":      {"SERVFAIL", ""},
		"busy.example.com":        {"SERVFAIL", "too many connections"},
		"old.example.com":         {"SERVFAIL", ""},
		"other.example.com":       {"NXDOMAIN", "No Connection of this sandbox allows other.example.com. Ask"},
		"unlisted.example.com":    {"NXDOMAIN", "list of hosts does not include unlisted.example.com. Ask"},
		"private.example.com":     {"NXDOMAIN", "--egress-allowed-cidr"},
		"x.team.svc.corp.example": {"NXDOMAIN", "egress.allowedServices"},
	} {
		for _, network := range []string{"udp", "tcp"} {
			s := start(t, config)
			assert.Equal(t, want[0], s.lookUp(t, network, name), name)
			notice := s.AddTo("")
			assert.Contains(t, notice, want[1], name)
			assert.Equal(t, want[1] == "", notice == "", "%s: %s", name, notice)
		}
	}
}

func TestForwarding_GetsWhatTheProxyRefuses_OverTheSameNetwork(t *testing.T) {
	address := netip.MustParseAddr("10.96.0.5")
	cluster := start(t, Config{Known: map[string]netip.Addr{"db.team.svc": address, "other.example.com": address}})
	for network, forward := range cluster.at {
		p := newProxy(t)
		s := start(t, Config{Proxy: p.address, Forward: []netip.AddrPort{forward}})
		assert.Equal(t, "10.96.0.5", s.lookUp(t, network, "db.team.svc"))
		assert.Equal(t, "NXDOMAIN", s.lookUp(t, network, "none.team.svc"))
		assert.Equal(t, "127.0.0.1", s.lookUp(t, network, "allowed.example.com"))
		assert.Empty(t, s.AddTo(""))
		assert.Equal(t, "10.96.0.5", s.lookUp(t, network, "other.example.com"))
		assert.Contains(t, s.AddTo(""), "other.example.com", "it resolves, but cannot be reached")
		_, asked := p.asked.Load("db.team.svc")
		assert.False(t, asked)
	}
}

func TestNotice_NamesFiveHostsAtMost_AndEachOnce(t *testing.T) {
	var r Refusals
	for host := range strings.FieldsSeq("a b a c d e f") {
		r.note(host, noNetwork)
	}
	assert.Regexp(t, `^Earlier\. This .* reach a, b, c, d, e\. .*Further hosts`, r.AddTo("Earlier."))
	r.note("a", noNetwork)
	assert.Equal(t, "Earlier.", r.AddTo("Earlier."))
	r.note("f", noNetwork)
	r.forget("a")
	r.note("a", noNetwork)
	assert.Regexp(t, `reach f, a\. Ask[^.]*\.$`, r.AddTo(""))

	for i := range 10 * maxRemembered {
		r.note(fmt.Sprint(i), noNetwork)
		r.AddTo("")
	}
	assert.LessOrEqual(t, len(r.named), maxRemembered)
}

func TestListen_NoOtherSocketCanShareTheAddress(t *testing.T) {
	// Its own loopback address keeps the port from being taken by another test.
	address := netip.MustParseAddrPort("127.0.53.11:25353")
	if err := New(Config{}).Listen(t.Context(), address); errors.Is(err, syscall.EADDRNOTAVAIL) {
		t.Skip("this system has only one loopback address")
	} else {
		require.NoError(t, err)
	}
	sharing := net.ListenConfig{Control: func(_, _ string, conn syscall.RawConn) error {
		return conn.Control(func(fd uintptr) {
			for _, option := range []int{unix.SO_REUSEADDR, unix.SO_REUSEPORT} {
				assert.NoError(t, unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, option, 1))
			}
		})
	}}
	_, err := sharing.ListenPacket(t.Context(), "udp", address.String())
	assert.ErrorIs(t, err, syscall.EADDRINUSE)
	_, err = sharing.Listen(t.Context(), "tcp", address.String())
	assert.ErrorIs(t, err, syscall.EADDRINUSE)
}

// Whatever arrives, the proxy is asked only about host names, and a response is valid and has only our addresses.
func FuzzRespond(f *testing.F) {
	for _, name := range []string{
		"allowed.example.com.", "other.example.com.", "\u212a.example.com.", "a b.c\n.", ".", "db.",
		"1.0.0.127.in-addr.arpa.",
	} {
		question := dnsmessage.Question{Name: dnsmessage.MustNewName(name), Type: dnsmessage.TypeA, Class: 1}
		query, err := (&dnsmessage.Message{Questions: []dnsmessage.Question{question}}).Pack()
		require.NoError(f, err)
		f.Add(query)
		f.Add(query[:len(query)-3])
	}
	p := newProxy(f)
	s := New(Config{Proxy: p.address})
	require.NoError(f, s.SetMembers(peers.Roster{Self: member("127.0.0.1", "db"), Absent: []string{"a.example.com"}}))
	f.Fuzz(func(t *testing.T, query []byte) {
		response := s.respond(t.Context(), "udp", query)
		for name := range p.asked.Range {
			assert.True(t, patterns.IsHost(name.(string)), "%q", name)
		}
		p.asked.Clear()
		assert.Regexp(t, `^[ -~]*$`, s.AddTo(""))
		if isQuery := len(query) >= 12 && query[2]&0x80 == 0; !isQuery {
			assert.Nil(t, response)
			return
		}
		var reply dnsmessage.Message
		require.NoError(t, reply.Unpack(response))
		assert.LessOrEqual(t, len(response), 512)
		assert.Equal(t, query[:2], response[:2])
		for _, answer := range reply.Answers {
			if name, isName := answer.Body.(*dnsmessage.PTRResource); isName {
				assert.Equal(t, "db.", name.PTR.String())
			} else {
				assert.Equal(t, &dnsmessage.AResource{A: [4]byte{127, 0, 0, 1}}, answer.Body)
			}
		}
	})
}
