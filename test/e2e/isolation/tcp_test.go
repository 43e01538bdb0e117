package isolation

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

const (
	// The server allows each of these addresses with one of its two flags. Nothing is sent to them.
	privateForTLS, privateForTCP = "198.51.100.1", "198.51.100.2"

	database, forTLS, forTCP = "db.example.com", "for-tls.example.com", "for-tcp.example.com"
	// The Connection allows the port sharedPort of each host, and secondPort of the database. None has closedPort.
	sharedPort, secondPort, closedPort = 2222, 2223, 2224
)

var privateHosts = map[string]string{forTLS: privateForTLS, forTCP: privateForTCP}

func tcpConnection(namespace string) *v1alpha1.Connection {
	c := &v1alpha1.Connection{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "tcp"}}
	for _, host := range []string{tracker, database, forTLS, forTCP} {
		c.Spec.TCP = append(c.Spec.TCP, v1alpha1.TCPEndpoint{Host: host, Port: sharedPort})
	}
	c.Spec.TCP = append(c.Spec.TCP, v1alpha1.TCPEndpoint{Host: database, Port: secondPort})
	return c
}

func at(host string, port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }

// greets says which address was reached, and then echoes.
func greets(conn *net.TCPConn) {
	defer func() { _ = conn.Close() }()
	fmt.Fprintln(conn, "reached", conn.LocalAddr())
	_, _ = io.Copy(conn, conn)
}

// session is a connection from a sandbox, and the greeting or the error that it got.
type session struct {
	net.Conn
	lines *bufio.Reader
	said  string
}

func (s *transparent) connect(t *testing.T, address string) session {
	conn, err := s.Dial(t.Context(), "tcp", address)
	if err != nil {
		return session{said: err.Error()}
	}
	t.Cleanup(func() { _ = conn.Close() })
	out := session{Conn: conn, lines: bufio.NewReader(conn)}
	out.said = out.next()
	return out
}

// next returns the next line, or the error.
func (s session) next() string {
	_ = s.SetDeadline(time.Now().Add(framework.Shortly))
	line, err := s.lines.ReadString('\n')
	if err != nil {
		return err.Error()
	}
	return strings.TrimSpace(line)
}

func (s session) echo(text string) string {
	fmt.Fprintln(s, text)
	return s.next()
}

func TestTransparent_PlainTCP(t *testing.T) {
	t.Parallel()
	for _, port := range []int{sharedPort, secondPort, closedPort} {
		shared.tracker.ServeTCP(t, at("", port), greets)
	}
	s, stranger := newTransparent(t, "tcp", "tracker"), newTransparent(t, "internet")
	trackerIP, databaseIP := s.resolve("udp", tracker), s.resolve("udp", database)
	reaches := func(ip string, port int) string { return s.connect(t, at(ip, port)).said }
	const unreached = "timeout|refused|unreachable"

	p := prove(t, "plain TCP: an address leads only to its own host, and to that host's allowed ports")
	p.refused("connections", unreached, map[string]string{
		"a port of another host": reaches(trackerIP, secondPort), "a port of none": reaches(databaseIP, closedPort),
		"the proxy's address": reaches(s.proxyIP(), sharedPort),
		"the host itself":     reaches(framework.PublicHost, sharedPort),
	})
	for ip, host := range map[string]string{trackerIP: framework.OutsideHost, databaseIP: framework.PublicHost} {
		said := reaches(ip, sharedPort)
		p.controlled(said == "reached "+at(host, sharedPort), "%s", said)
	}

	p = prove(t, "plain TCP: the proxy adds no credential, and opens no other port for HTTP or TLS")
	open, request := s.connect(t, at(trackerIP, sharedPort)), "GET https://"+tracker+"/ HTTP/1.1"
	p.attempted(open.echo(request) == request && open.echo("") == "", "a request arrives unchanged")
	p.refused("requests", "^403 HostNotAllowed|access denied", map[string]string{
		"TLS":     askOnce(s.direct(t, database), rawGet("/", database)),
		"HTTP":    askOnce(s.toProxy(t), rawGet("/", database)),
		"CONNECT": askOnce(s.toProxy(t), "CONNECT "+at(database, sharedPort)+" HTTP/1.1\r\n\r\n"),
	})
	web, err := s.Dial(t.Context(), "tcp", at(trackerIP, 80))
	require.NoError(t, err)
	said := askOnce(web, rawGet("/me", tracker))
	p.controlled(said == framework.Robot, "HTTP to the same address gets the credential: %s", said)

	p = prove(t, "plain TCP: a sandbox with other Connections cannot use the address")
	p.refused("connections", unreached, map[string]string{
		"that address":                 stranger.connect(t, at(databaseIP, sharedPort)).said,
		"its own for all public hosts": stranger.connect(t, at(stranger.resolve("udp", database), sharedPort)).said,
	})
	p.controlled(open.echo("still") == "still", "the proxy's own sandbox can")

	s.provePrivateAddresses(t)

	p = prove(t, "plain TCP: a list of hosts resets an open connection, and refuses a known address")
	toDatabase := s.connect(t, at(databaseIP, secondPort))
	p.controlled(toDatabase.echo("before") == "before", "before, it is open")
	require.NoError(t, s.handle.SetHosts(t.Context(), tracker))
	p.refused("connections", "reset by peer", map[string]string{
		"open": toDatabase.next(), "new": reaches(databaseIP, secondPort),
	})
	p.controlled(open.echo("after") == "after", "that of the listed host stays open")

	p = prove(t, "plain TCP: deleting the Connection resets an open connection")
	p.controlled(open.echo("before") == "before", "before, it is open")
	require.NoError(t, s.world.Client.Delete(t.Context(), tcpConnection(s.namespace)))
	p.refused("connection", "reset by peer", map[string]string{"open": open.next()})
}

func (s *transparent) provePrivateAddresses(t *testing.T) {
	p := prove(t, "plain TCP: a private address needs a flag of its own")
	p.refused("query", "no such host", map[string]string{forTLS: s.resolve("udp", forTLS)})
	service := &corev1.Service{}
	key := client.ObjectKey{Namespace: s.namespace, Name: s.pod.Labels[v1alpha1.LabelEgress] + "-2"}
	require.NoError(t, s.world.Client.Get(t.Context(), key, service))
	said := s.connect(t, at(service.Spec.ClusterIP, sharedPort)).said
	p.refused("connection to its Service", "reset by peer", map[string]string{forTLS: said})
	logged := func(ctx context.Context) ([]string, error) { return s.auditLines(ctx, `"TCP","host":"`+forTLS) }
	hasLine := func(lines []string) bool { return len(lines) > 0 }
	lines := framework.Eventually(t, framework.Shortly, "it is logged", logged, hasLine)
	p.attempted(strings.Contains(lines[0], "AddressNotAllowed"), "the log has AddressNotAllowed")
	p.controlled(net.ParseIP(s.resolve("udp", forTCP)) != nil, "a host within --egress-allowed-tcp-cidr resolves")
}
