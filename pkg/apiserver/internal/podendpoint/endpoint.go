// Package podendpoint answers the pods that need something from the server, on a port of its own. A pod proves who it is by a token that is bound to it, and
// that the Kubernetes API refuses. The package tells no pod anything about another namespace, and never has a Connection's Secret.
package podendpoint

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strconv"
	"sync"
	"time"

	"k8s.io/client-go/kubernetes"
	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/headerlimit"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/agentapi"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/browsersession"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
	"github.com/altairalabs/omnia-sandboxes/internal/server/broker"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

const (
	maxBodyBytes   = 64 << 10
	maxHeaderBytes = 16 << 10
	readTimeout    = 10 * time.Second
	maxWait        = 25 * time.Second
)

// Config is what the endpoint needs.
type Config struct {
	// Host reviews tokens, and has the pods. Own is this server's own group.
	Host kubernetes.Interface
	Own  versioned.Interface
	Keys func() keys.Ring
	// SessionOf gives the session of a claim from memory; empty if there is no such claim.
	SessionOf func(ctx context.Context, namespace, claim string) string
	// IssuerHost is the name at which tools find the keys of session tokens.
	IssuerHost string
	Sessions   setup.Sessions
	// Revocations gives all AgentRevocations from memory.
	Revocations func(context.Context) ([]v1alpha1.AgentRevocation, error)
	Clock       clock.PassiveClock
	// StoreSince is when the store was accepted in place of another; the zero time if it was not.
	StoreSince time.Time
}

// Endpoint is the pod endpoint of one replica.
type Endpoint struct {
	Config
	callers *callers
	state   *state
	cluster cluster
	waits   waits
	// authorities has the endpoint's certificate authorities by seal and host.
	authorities sync.Map
}

// New returns an endpoint. It starts nothing.
func New(cfg Config) *Endpoint {
	e := &Endpoint{Config: cfg, callers: newCallers(cfg.Host)}
	e.state = newState(cfg.Own, e.waits.wake)
	e.cluster = newCluster(cfg.Host, e.waits.wakeProxies)
	return e
}

// Serve serves until ctx ends. It begins once it knows all Sandboxes and Connections: an empty answer would revoke everything.
func (e *Endpoint) Serve(ctx context.Context, listener net.Listener) error {
	server := &http.Server{
		Handler:        e.handler(),
		MaxHeaderBytes: maxHeaderBytes, ReadHeaderTimeout: readTimeout, IdleTimeout: readTimeout,
		ReadTimeout: maxWait + readTimeout, WriteTimeout: maxWait + readTimeout,
		HTTP2:       &http.HTTP2Config{MaxConcurrentStreams: 4, MaxReadFrameSize: 16 << 10, MaxReceiveBufferPerConnection: maxBodyBytes},
		BaseContext: func(net.Listener) context.Context { return ctx },
		ErrorLog:    slog.NewLogLogger(slog.DiscardHandler, slog.LevelError), // anybody can fail a handshake
	}
	if !e.state.start(ctx) || !e.cluster.start(ctx) {
		return nil
	}
	context.AfterFunc(ctx, func() { _ = server.Close() })
	secure := &tls.Config{
		GetCertificate: e.certificate, MinVersion: tls.VersionTLS13, NextProtos: []string{"h2", "http/1.1"},
	}
	if err := headerlimit.Serve(server, tls.NewListener(listener, secure)); ctx.Err() == nil {
		return fmt.Errorf("serving the pod endpoint: %w", err)
	}
	return nil
}

func (e *Endpoint) handler() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("POST "+rules.RulesPath, forProxy(e.rules))
	mux.Handle("GET "+rules.AuthorityPath, forProxy(e.authority))
	mux.Handle("POST "+agentapi.BootstrapPath, forSandbox(e.bootstrap))
	mux.Handle("POST "+agentapi.ResultPath, forSandbox(e.result))
	mux.Handle("POST "+agentapi.ActivityPath, forSandbox(e.activity))
	mux.Handle("GET "+browsersession.ViewPath, forSandbox(e.view))
	mux.Handle("GET "+browsersession.FetchPath("{connection}"), forSandbox(e.fetch))
	public := http.NewServeMux()
	public.Handle("/", http.MaxBytesHandler(e.callers.authenticate(mux), maxBodyBytes))
	public.Handle("PUT "+browsersession.StorePath, http.MaxBytesHandler(e.callers.authenticate(forSandbox(e.store)), browsersession.MaxBytes))
	if issuer, builtin := e.Sessions.Broker.(*broker.Builtin); builtin { // an outside broker answers for its own tokens
		mux.Handle("POST "+broker.IntrospectPath, issuer.Introspection(e.active))
		public.Handle("GET "+broker.DiscoveryPath, e.callers.anybody(issuer.Discovery))
		public.Handle("GET "+broker.KeysPath, e.callers.anybody(issuer.KeySet))
	}
	return public
}

// waitOf is for how long a call waits for a change.
func waitOf(r *http.Request) (time.Duration, error) {
	seconds, err := strconv.ParseUint(cmp.Or(r.URL.Query().Get("wait"), "0"), 10, 16)
	return min(time.Duration(seconds)*time.Second, maxWait), err
}

func (e *Endpoint) certificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	seal := e.Keys().Oldest()
	host, derive := keys.PodEndpointHost, seal.PodEndpointAuthority
	if hello.ServerName == e.IssuerHost {
		host, derive = e.IssuerHost, func() *keys.Authority { return seal.IssuerAuthority(e.IssuerHost) }
	}
	key := [2]any{seal, host}
	authority, known := e.authorities.Load(key)
	if !known {
		authority, _ = e.authorities.LoadOrStore(key, derive())
	}
	return authority.(*keys.Authority).Issue(host, time.Now())
}

// rawJSON is written as it is. Encoding it again could make it longer than its reader accepts.
type rawJSON []byte

func writeJSON(w http.ResponseWriter, body any) {
	w.Header().Set("Content-Type", "application/json")
	if text, ok := body.(rawJSON); ok {
		_, _ = w.Write(text)
		return
	}
	_ = json.NewEncoder(w).Encode(body) // if the pod has gone, nobody is left to tell
}
