package framework

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/test/doubles"
)

const (
	// TrackerHost and FilesHost are names at which egress proxies find the Tracker.
	TrackerHost, FilesHost = "tracker.example.com", "files.example.com"
	// TrackerToken is the token of its user robot.
	TrackerToken = "s3cret-of-the-robot"
)

// Tracker is a service outside the cluster that needs a token. It answers for every name below example.com.
type Tracker struct {
	// CABundle is what a Connection must trust.
	CABundle string
	// Forum answers in its place for doubles.ForumHost.
	Forum *doubles.Forum
	*http.Server

	outside Network
	others  sync.Map // of a host to the http.Handler that answers for it

	mu    sync.Mutex
	heard []*http.Request
}

// ServeTracker serves a Tracker at the outside's port 443 until it is closed.
func (o *Outside) ServeTracker() (*Tracker, error) {
	var seal keys.Seal
	_, _ = rand.Read(seal[:])
	authority, err := keys.NewAuthority(seal.ProxyKey("tracker"), "tracker", []string{"example.com"})
	if err != nil {
		return nil, err
	}
	t := &Tracker{CABundle: string(keys.PEM(authority.Certificate)), Forum: doubles.NewForum()}
	t.outside = Network(o.server.pid())
	t.Server = &http.Server{Handler: http.HandlerFunc(t.answer), ErrorLog: slog.NewLogLogger(slog.DiscardHandler, 0), TLSConfig: &tls.Config{
		GetCertificate: func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
			return authority.Issue(hello.ServerName, time.Now())
		},
	}}
	return t, t.outside.Within(func() error {
		listener, err := net.Listen("tcp4", ":443")
		if err == nil {
			go func() { _ = t.ServeTLS(listener, "", "") }()
		}
		return err
	})
}

// OpenTracker opens an outside with a Tracker, and gives what closes both.
func (c *Cluster) OpenTracker(ctx context.Context) (*Tracker, func(), error) {
	outside, err := c.OpenOutside(ctx)
	if err != nil {
		return nil, nil, err
	}
	t, err := outside.ServeTracker()
	if err != nil {
		return nil, nil, errors.Join(err, outside.Close())
	}
	return t, func() { _, _ = t.Close(), outside.Close() }, nil
}

func (t *Tracker) answer(w http.ResponseWriter, r *http.Request) {
	if r.URL.RawQuery != "" {
		t.mu.Lock()
		t.heard = append(t.heard, r.Clone(context.Background()))
		t.mu.Unlock()
	}
	if other, found := t.others.Load(r.Host); found {
		other.(http.Handler).ServeHTTP(w, r)
		return
	}
	token := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
	switch name := path.Base(r.URL.Path); {
	case r.Host == doubles.ForumHost:
		t.Forum.ServeHTTP(w, r)
	case name == "echo":
		for header, values := range r.Header {
			w.Header()["Echo-"+header] = values
		}
		_ = r.Header.Write(w)
	case name == "endless": // a slow download
		for pace := time.Tick(50 * time.Millisecond); r.Context().Err() == nil; <-pace {
			fmt.Fprintln(w, "more")
			_ = http.NewResponseController(w).Flush()
		}
	case name == "redirect":
		http.Redirect(w, r, r.URL.Query().Get("to"), http.StatusFound)
	case name == "socket":
		if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
			fmt.Fprint(conn, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n")
			_, _ = io.Copy(conn, conn)
			_ = conn.Close()
		}
	case !strings.HasPrefix(token, TrackerToken):
		http.Error(w, "who are you?", http.StatusUnauthorized)
	case name == "refs": // of a git repository
		fmt.Fprintf(w, "%s\trefs/heads/robot\n", strings.Repeat("a", 40))
	default: // what follows TrackerToken tells one of the robot's tokens from another
		fmt.Fprintf(w, "{\"user\":\"robot%s\"}\n", strings.TrimPrefix(token, TrackerToken))
	}
}

// Handle has a handler answer for a host in the Tracker's place.
func (t *Tracker) Handle(host string, handler http.Handler) { t.others.Store(host, handler) }

// ServeTCP serves each connection to an address of the outside, until the test ends.
func (t *Tracker) ServeTCP(test testing.TB, address string, serve func(*net.TCPConn)) {
	t.outside.ServeTCP(test, address, serve)
}

// Heard gives the requests that had this mark in their query.
func (t *Tracker) Heard(mark string) []*http.Request {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(t.heard), func(r *http.Request) bool { return !strings.Contains(r.URL.RawQuery, mark) })
}

// Connection is the Connection tracker, which adds the token of TrackerSecret.
func (t *Tracker) Connection(namespace string) *v1alpha1.Connection {
	return &v1alpha1.Connection{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "tracker"}, Spec: v1alpha1.ConnectionSpec{
		ConnectionAccess: v1alpha1.ConnectionAccess{Hosts: []string{TrackerHost}}, CABundle: t.CABundle,
		Credentials: []v1alpha1.Credential{{Type: v1alpha1.CredentialBearer, SecretRef: v1alpha1.SecretKeyReference{Name: "tracker", Key: "token"}}},
	}}
}

// TrackerSecret has TrackerToken.
func TrackerSecret(namespace string) *corev1.Secret {
	return &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "tracker"}, StringData: map[string]string{"token": TrackerToken}}
}
