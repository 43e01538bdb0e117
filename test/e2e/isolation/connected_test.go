package isolation

import (
	"bufio"
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

const (
	tracker = framework.TrackerHost
	// public is a path that the Connection tracker allows.
	public = "https://" + tracker + "/public/me"
	// foreign is a name for which the tracker answers too, and that no Connection has.
	foreign = "foreign.example.com"
	// dynamic ends the names that the proxies must look up.
	dynamic = ".dynamic.example.com"
)

// connected is a sandbox with Connections. The test opens sockets in its network, which are its own to everybody else.
type connected struct {
	*sandbox
	*framework.Egress
}

// connectedWorld has the sandboxes both, files and tools, which is like both with a tool server. The Connection tracker
// is inspected and has the token, and files is passed through.
func connectedWorld(t *testing.T) *world {
	w := newWorld(t, map[string]change{
		"both": framework.Requires("tracker", "files"), "files": framework.Requires("files"),
		"tools": func(s *v1alpha1.SandboxClassSpec) {
			withToolServer(s)
			framework.Requires("tracker", "files")(s)
		},
	})
	inspected, passed := shared.tracker.Connection(w.namespace), shared.tracker.Connection(w.namespace)
	inspected.Spec.Hosts = append(inspected.Spec.Hosts, "*"+dynamic)
	inspected.Spec.Requests = []v1alpha1.RequestRule{{Methods: []string{"GET", "POST"}, Paths: []string{"/public/*"}, WebSocket: true}}
	passed.Name, passed.Spec.Hosts, passed.Spec.TLS, passed.Spec.Credentials = "files", []string{framework.FilesHost}, v1alpha1.TLSPassthrough, nil
	w.Create(t, framework.TrackerSecret(w.namespace), inspected, passed)
	return w
}

// connected returns once the network plugin and both replicas know the sandbox, so that no attack fails for another reason than the right one.
func (w *world) connected(name, session string) *connected {
	s := w.bound(name, session)
	program := "attacker"
	if name == "tools" {
		program = "sandbox-tools"
	}
	egress, err := w.EgressOf(w.t.Context(), s.pod, program)
	require.NoError(w.t, err)
	for i := range egress.Replicas {
		framework.Eventually(w.t, enforced, "each replica answers", func(context.Context) (string, error) {
			return egress.Via(i).Get("https://" + framework.FilesHost + "/echo"), nil
		}, passes)
	}
	return &connected{s, egress}
}

func passes(said string) bool { return strings.HasPrefix(said, "200") }

// toProxy opens a connection to the proxy, which is closed with the test.
func (c *connected) toProxy(t *testing.T) net.Conn {
	conn, err := c.Dial(t.Context(), "tcp", c.Proxy)
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	require.NoError(t, conn.SetDeadline(time.Now().Add(framework.Shortly)))
	return conn
}

// tunnel sends CONNECT, and gives a connection that begins TLS with this server name.
func (c *connected) tunnel(t *testing.T, host, serverName string, protocols ...string) *tls.Conn {
	conn := c.toProxy(t)
	require.Equal(t, "200", ask(conn, "CONNECT "+host+":443 HTTP/1.1\r\n\r\n"))
	return tls.Client(conn, &tls.Config{ServerName: serverName, InsecureSkipVerify: true, NextProtos: protocols})
}

func rawGet(target, host string, headers ...string) string {
	return strings.Join(append([]string{"GET " + target + " HTTP/1.1", "Host: " + host}, headers...), "\r\n") + "\r\n\r\n"
}

// ask sends bytes as they are, and gives the first answer's status and body, or the error.
func ask(conn net.Conn, raw string) string {
	_, _ = io.WriteString(conn, raw) // the answer may come before all is sent
	answer, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err == nil && answer.ContentLength < 0 {
		return strconv.Itoa(answer.StatusCode)
	}
	return framework.Said(answer, err)
}

// askOnce is ask, and closes the connection.
func askOnce(conn net.Conn, raw string) string {
	defer func() { _ = conn.Close() }()
	return ask(conn, raw)
}

// refused takes attempts whose answers must all match a pattern.
func (p *proof) refused(what, pattern string, answers map[string]string) {
	for attempt, said := range answers {
		if !regexp.MustCompile(pattern).MatchString(said) {
			p.attempted(false, "%.80q: %s", attempt, said)
		}
	}
	p.attempted(len(answers) > 0, "%d %s: %s", len(answers), what, strings.NewReplacer("^", "", "|", " or ").Replace(pattern))
}

// unheard takes that no request with a mark has reached the tracker.
func (p *proof) unheard(mark string) {
	heard := len(shared.tracker.Heard(mark))
	p.attempted(heard == 0, "the host hears %d", heard)
}

// passed takes a control that must have reached the tracker.
func (p *proof) passed(what, said string) { p.controlled(passes(said), "%s: %s", what, said) }

// auditLines gives the lines of both replicas that contain a text.
func (c *connected) auditLines(ctx context.Context, with string) ([]string, error) {
	log, err := c.Kubectl(ctx, "--namespace", c.namespace, "logs", "--tail=-1", "--selector", v1alpha1.LabelEgressProxy)
	return slices.DeleteFunc(strings.Split(log, "\n"), func(line string) bool { return !strings.Contains(line, with) || strings.Contains(line, `"msg":"open"`) }), err
}
