// Package browser tests sandbox-browser as a process, with a real Chromium on both sides of its view. It refuses to need a cluster: the test plays the
// egress proxy and the pod endpoint, and forwards the view as the server does.
package browser

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/hack/image"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/browsersession"
	"github.com/altairalabs/omnia-sandboxes/internal/server/portproxy"
	"github.com/altairalabs/omnia-sandboxes/test/doubles"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/person"
)

const grantToken = "the-token-of-the-pod"

var program string

func TestMain(m *testing.M) {
	if flag.Parse(); testing.Short() {
		return
	}
	ctx := context.Background()
	root, err := filepath.Abs("../..")
	if err == nil {
		program, err = image.Built(ctx, root, "./cmd/sandbox-browser")
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	m.Run()
}

// world is a Forum behind a proxy, and a folder for a browser's files.
type world struct {
	*testing.T
	dir   string
	forum *doubles.Forum
	env   []string
	// refusals is how many more connections the proxy refuses.
	refusals atomic.Int32
}

func newWorld(t *testing.T) *world {
	w := &world{T: t, dir: t.TempDir(), forum: doubles.NewForum()}
	authority, err := keys.NewAuthority(keys.Seal{1}.ProxyKey("forum"), "forum", []string{"example.com"})
	require.NoError(t, err)
	site := httptest.NewUnstartedServer(w.forum)
	site.TLS = &tls.Config{GetCertificate: func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		return authority.Issue(hello.ServerName, time.Now())
	}}
	site.StartTLS()
	waittest.CloseAtEnd(t, site)
	proxy := httptest.NewServer(http.HandlerFunc(func(answer http.ResponseWriter, r *http.Request) {
		if r.Host != doubles.ForumHost+":443" || w.refusals.Add(-1) >= 0 {
			http.Error(answer, "HostNotAllowed", http.StatusForbidden)
			return
		}
		tunnel(answer, site.Listener.Addr().String())
	}))
	waittest.CloseAtEnd(t, proxy)
	w.env = []string{"HTTPS_PROXY=" + proxy.URL, "SSL_CERT_FILE=" + w.write("bundle.crt", keys.PEM(authority.Certificate)), "TMPDIR=" + w.dir}
	return w
}

func tunnel(w http.ResponseWriter, address string) {
	to, ofDial := net.Dial("tcp", address)
	from, _, ofHijack := http.NewResponseController(w).Hijack()
	if ofDial != nil || ofHijack != nil {
		return
	}
	fmt.Fprint(from, "HTTP/1.1 200 OK\r\n\r\n")
	go func() { _, _ = io.Copy(from, to); _ = from.Close() }()
	_, _ = io.Copy(to, from)
	_ = to.Close()
}

func (w *world) write(name string, data []byte) string {
	file := filepath.Join(w.dir, name)
	require.NoError(w, os.WriteFile(file, data, 0o600))
	return file
}

// process is a sandbox-browser that was started.
type process struct {
	*exec.Cmd
	addr, viewAddr string
	ended          chan struct{}
	log            strings.Builder // may be read once it has ended
	terminationLog string
}

func (w *world) start(args ...string) *process {
	chromium := person.Chromium(w)
	p := &process{addr: w.freeAddress(), viewAddr: w.freeAddress(), ended: make(chan struct{}), terminationLog: w.write("termination-log", nil)}
	p.Cmd = exec.Command(program, "-addr="+p.addr, "-view-addr="+p.viewAddr, "-connection=forum",
		"-termination-log="+p.terminationLog, "-chromium="+chromium)
	p.Args = append(p.Args, args...)
	p.Env, p.Stdout, p.Stderr = w.env, &p.log, &p.log
	require.NoError(w, p.Start())
	go func() { _ = p.Wait(); close(p.ended) }()
	w.Cleanup(func() {
		_ = p.Process.Signal(syscall.SIGTERM)
		select {
		case <-p.ended:
		case <-time.After(waittest.Patience):
			w.Error("sandbox-browser does not end after SIGTERM")
			_ = p.Process.Kill()
			waittest.Receive(w, p.ended)
		}
		if w.Failed() {
			w.Logf("sandbox-browser ended with %s:\n%s", p.ProcessState, &p.log)
		}
		require.NotRegexp(w, doubles.ForumCookie+"|H0rse|"+grantToken, p.log.String())
	})
	return p
}

func (w *world) freeAddress() string {
	port, err := framework.FreePort("127.0.0.1")
	require.NoError(w, err)
	return fmt.Sprint("127.0.0.1:", port)
}

func (w *world) ready(p *process) *process {
	w.Helper()
	require.Eventually(w, func() bool {
		select {
		case <-p.ended:
			return true
		default:
		}
		conn, err := net.Dial("tcp", p.addr)
		return err == nil && conn.Close() == nil
	}, time.Minute, 20*time.Millisecond)
	select {
	case <-p.ended:
		w.Fatalf("it has ended: %s", &p.log)
	default:
	}
	return p
}

// result waits for the end, and gives the exit code and the termination message.
func (w *world) result(p *process) string {
	w.Helper()
	waittest.Receive(w, p.ended)
	message, err := os.ReadFile(p.terminationLog)
	require.NoError(w, err)
	return strings.TrimSpace(fmt.Sprint(p.ProcessState.ExitCode(), " ", string(message)))
}

// enrolment is a browser that was started for a person.
type enrolment struct {
	*process
	// page is where the person finds the view.
	page string
	// stored gets each session that is sent to the pod endpoint, which answers with what answers has.
	stored  chan []byte
	answers chan int
}

func (w *world) enrol(startURL string, args ...string) *enrolment {
	e, seal := &enrolment{stored: make(chan []byte, 9), answers: make(chan int, 9)}, keys.Seal{2}
	endpoint := httptest.NewTLSServer(http.HandlerFunc(func(answer http.ResponseWriter, r *http.Request) {
		if body, _ := io.ReadAll(r.Body); r.Method == http.MethodPut && r.Header.Get("Authorization") == "Bearer "+grantToken {
			e.stored <- body
			select {
			case code := <-e.answers:
				http.Error(answer, "the server's own words", code)
			case <-w.Context().Done():
				http.Error(answer, "the test has ended", http.StatusGone)
			}
		}
	}))
	waittest.CloseAtEnd(w, endpoint)
	certificate := seal.ViewCertificate("uid")
	key, err := x509.MarshalPKCS8PrivateKey(certificate.PrivateKey)
	require.NoError(w, err)
	w.write("ca.crt", keys.PEM(endpoint.Certificate()))
	w.write(browsersession.ViewCertificateFile, keys.PEM(&x509.Certificate{Raw: certificate.Certificate[0]}))
	w.write(browsersession.ViewKeyFile, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}))
	e.process = w.start(append([]string{"-interactive", "-start-url=" + startURL, "-state-domains=example.com", "-state-endpoint=" + endpoint.URL,
		"-state-token-file=" + w.write("token", []byte(grantToken))}, args...)...)
	server := httptest.NewServer(http.HandlerFunc(func(answer http.ResponseWriter, r *http.Request) {
		if err := portproxy.ForwardToView(answer, r, e.viewAddr, strings.TrimPrefix(r.URL.Path, "/proxy/view"), keys.OnlyItself(certificate)); err != nil {
			http.Error(answer, err.Error(), http.StatusBadGateway)
		}
	}))
	waittest.CloseAtEnd(w, server)
	e.page = server.URL + "/proxy/view/"
	return e
}
