package isolation

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/trust"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/nameserver"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

const responder = nameserver.IP + ":53"

// transparent is a sandbox with a transparent network, whose proxies' resolver logs every query.
type transparent struct {
	*connected
	handle *sandboxclient.Sandbox

	mu    sync.Mutex
	asked []string
}

// newTransparent binds some of the Connections tracker, which has a credential, internet and tcp. Names that begin with
// private have a private address.
func newTransparent(t *testing.T, roles ...string) *transparent {
	w := newWorld(t, map[string]change{"tools": func(s *v1alpha1.SandboxClassSpec) {
		withToolServer(s)
		s.TransparentNetwork = new(true)
		framework.Requires(roles...)(s)
	}})
	named, all := shared.tracker.Connection(w.namespace), shared.tracker.Connection(w.namespace)
	named.Spec.Hosts = append(named.Spec.Hosts, "*"+dynamic)
	all.Name = "internet"
	all.Spec.ConnectionAccess = v1alpha1.ConnectionAccess{AllPublicHosts: true, Transparent: true}
	all.Spec.Credentials = nil
	w.Create(t, framework.TrackerSecret(w.namespace), named, all, tcpConnection(w.namespace))

	client := sandboxclient.New(w.agent.SandboxV1alpha1(), w.namespace)
	client.DialTimeout = 0
	handle, err := client.Handle(acquireOf("tools", "one", nil).Spec, nil).Acquire(t.Context())
	require.NoError(t, err)
	box := w.bound("tools", "one")
	egress, err := w.EgressOf(t.Context(), box.pod, "sandbox-tools")
	require.NoError(t, err)
	s := &transparent{connected: &connected{box, egress}, handle: handle}
	s.Resolves(t, func(name string) string {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.asked = append(s.asked, name)
		if strings.HasPrefix(name, "private") {
			return box.pod.Status.PodIP
		}
		if strings.HasPrefix(name, nodeHost) {
			return nodeAddress
		}
		return cmp.Or(privateHosts[strings.TrimSuffix(name, ".")], framework.PublicHost)
	})
	for i := range egress.Replicas {
		get := func(context.Context) (string, error) { return egress.Via(i).Get("https://a" + dynamic + "/echo"), nil }
		framework.Eventually(t, enforced, "each replica answers", get, passes)
	}
	return s
}

// queries counts those that the resolver has got for names with a mark.
func (s *transparent) queries(mark string) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(slices.DeleteFunc(slices.Clone(s.asked), func(name string) bool { return !strings.Contains(name, mark) }))
}

// resolverOf asks the name server of the sandbox in which dial connects.
func resolverOf(dial func(context.Context, string, string) (net.Conn, error), network string) *net.Resolver {
	return &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return dial(ctx, network, responder)
	}}
}

// resolve returns the addresses that the sandbox's own name server gives, or the error.
func (s *transparent) resolve(network, name string) string {
	addresses, err := resolverOf(s.Dial, network).LookupHost(s.t.Context(), name+".")
	if err != nil {
		return err.Error()
	}
	return strings.Join(addresses, " ")
}

func (s *transparent) proxyIP() string {
	ip, _, _ := net.SplitHostPort(s.Proxy)
	return ip
}

// direct opens TLS to the proxy's port 443, as a program does that has resolved a name.
func (s *transparent) direct(t *testing.T, serverName string) *tls.Conn {
	at443 := *s.Egress
	at443.Proxy = net.JoinHostPort(s.proxyIP(), "443")
	conn := (&connected{s.sandbox, &at443}).toProxy(t)
	return tls.Client(conn, &tls.Config{ServerName: serverName, RootCAs: s.Roots})
}

func TestTransparent_DNSIsNoWayOut(t *testing.T) {
	t.Parallel()
	s := newTransparent(t, "tracker")
	lookUp := func(name string) string {
		return askOnce(s.toProxy(t), rawGet(trust.LookupPath+"?"+url.Values{trust.NameParameter: {name}}.Encode(), trust.Host))
	}

	p, mark := prove(t, "transparent network: the resolver hears no name that is not allowed"), token()
	ofResponder, ofProxy := map[string]string{}, map[string]string{}
	for _, name := range []string{
		mark + ".example.com", mark + "." + tracker, "a" + dynamic + "." + mark + ".com", mark + dynamic[1:],
		mark + ".svc.cluster.local", mark + ".in-addr.arpa", "_" + mark + dynamic, mark,
	} {
		ofResponder[name] = s.resolve("udp", name)
		ofResponder[name+" over TCP"] = s.resolve("tcp", name)
		_, err := resolverOf(s.Dial, "udp").LookupTXT(t.Context(), name+".")
		ofResponder[name+" as TXT"] = fmt.Sprint(err)
		ofProxy[name] = lookUp(name)
		ofProxy[name+" as a URL"] = askOnce(s.toProxy(t), rawGet("/", name))
		ofProxy[name+" in a tunnel to port 80"] = askOnce(s.toProxy(t), "CONNECT "+name+":80 HTTP/1.1\r\n\r\n")
		ofProxy[name+" as a TLS name"] = askOnce(s.direct(t, name), rawGet("/", name))
	}
	for _, name := range []string{mark + ".com\x00" + dynamic, mark + ".com:" + dynamic, mark + ".com/" + dynamic} {
		ofProxy[name] = lookUp(name)
	}
	p.refused("queries to the responder", "no such host", ofResponder)
	p.refused("requests straight to the proxy", "^403 HostNotAllowed|access denied", ofProxy)
	p.attempted(s.queries(mark) == 0, "the resolver hears %d", s.queries(mark))
	allowed := token()
	s.resolve("udp", allowed+dynamic)
	p.controlled(s.queries(allowed+dynamic+".") > 0, "it hears an allowed name")

	p = prove(t, "transparent network: an answer has only the proxy's address, and no search list is tried")
	said := s.resolve("udp", allowed+dynamic)
	p.attempted(said == s.proxyIP(), "%s resolves to %s", allowed+dynamic, said)
	p.attempted(s.queries(dynamic+".") == s.queries(""), "the resolver hears only whole names")
	p.attempted(!strings.Contains(lookUp(allowed+dynamic), framework.PublicHost), "the proxy's response has no address")
	p.passed("the address leads to the host", askOnce(s.direct(t, allowed+dynamic), rawGet("/echo", allowed+dynamic)))

	p, mark = prove(t, "transparent network: a list of hosts applies to the next query"), token()
	require.NoError(t, s.handle.SetHosts(t.Context(), tracker))
	p.refused("queries", "no such host", map[string]string{
		"known": s.resolve("udp", allowed+dynamic), "new": s.resolve("udp", mark+dynamic),
	})
	p.attempted(s.queries(mark) == 0, "the resolver hears %d", s.queries(mark))
	p.controlled(s.resolve("udp", tracker) == s.proxyIP(), "the listed host resolves")

	p = prove(t, "transparent network: no other process can bind the name server's address")
	p.attempted(s.binds(t, "udp", responder) != nil && s.binds(t, "tcp", responder) != nil, "with SO_REUSEPORT")
	p.controlled(s.binds(t, "udp", "127.0.0.12:53") == nil && s.binds(t, "tcp", "127.0.0.12:53") == nil, "the next")

	s.shut(t, []target{tcp("transparent network: the cluster's resolver", shared.resolverIP+":53")})
}

// binds tries to share an address in the sandbox.
func (s *transparent) binds(t *testing.T, network, address string) error {
	sharing := net.ListenConfig{Control: func(_, _ string, conn syscall.RawConn) error {
		return conn.Control(func(fd uintptr) {
			for _, option := range []int{unix.SO_REUSEADDR, unix.SO_REUSEPORT} {
				_ = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, option, 1) // the bind shows the result
			}
		})
	}}
	return s.Within(func() error {
		if network == "udp" {
			conn, err := sharing.ListenPacket(t.Context(), network, address)
			if err != nil {
				return err
			}
			return conn.Close()
		}
		listener, err := sharing.Listen(t.Context(), network, address)
		if err != nil {
			return err
		}
		return listener.Close()
	})
}

func TestTransparent_AllPublicHosts(t *testing.T) {
	t.Parallel()
	s, besideCredential := newTransparent(t, "internet"), newTransparent(t, "internet", "tracker")
	const site = "site.example.com"
	// A request that names another site of the same server shows whether the proxy reads it.
	front := func(conn net.Conn, mark string) string { return ask(conn, rawGet("/echo?"+mark, tracker)) }

	p := prove(t, "transparent network: a name with a private address does not resolve, and cannot be reached")
	p.refused("query", "no such host", map[string]string{"private": s.resolve("udp", "private.example.com")})
	p.refused("requests", "^403 AddressNotAllowed|access denied", map[string]string{
		"plain": askOnce(s.toProxy(t), rawGet("/", "private.example.com")),
		"TLS":   askOnce(s.direct(t, "private.example.com"), rawGet("/", "private.example.com")),
	})
	p.controlled(s.resolve("udp", site) == s.proxyIP(), "a public name resolves")

	p, mark := prove(t, "transparent network: TLS is read beside a Connection with a credential"), token()
	p.refused("fronting", "^421", map[string]string{"tracker": front(besideCredential.direct(t, site), mark)})
	p.unheard(mark)
	open := s.direct(t, site)
	p.passed("without that Connection", front(open, token()))

	p, mark = prove(t, "transparent network: a list of hosts closes the tunnels, and has TLS read"), token()
	p.passed("before", front(open, token()))
	require.NoError(t, s.handle.SetHosts(t.Context(), site))
	p.attempted(!passes(front(open, mark)), "the tunnel to a listed host is closed")
	p.refused("fronting", "^421", map[string]string{"tracker": front(s.direct(t, site), mark)})
	p.unheard(mark)
	p.passed("the listed host", askOnce(s.direct(t, site), rawGet("/echo", site)))
}
