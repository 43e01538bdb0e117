// Package podendpoint answers the pods that need something from the server, on a port of its own. A pod proves who it is by a token that is bound to it, and
// that the Kubernetes API refuses. The package tells no pod anything about another namespace, and never has a Connection's credential.
package podendpoint

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"

	"k8s.io/client-go/kubernetes"

	"github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned"
	"github.com/altairalabs/omnia-sandboxes/pkg/egress/rules"
	"github.com/altairalabs/omnia-sandboxes/pkg/keys"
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
}

// Endpoint is the pod endpoint of one replica.
type Endpoint struct {
	Config
	callers *callers
	state   *state
	waits   waits
	// authorities has the endpoint's certificate authority by its seal.
	authorities sync.Map
}

// New returns an endpoint. It starts nothing.
func New(cfg Config) *Endpoint {
	e := &Endpoint{Config: cfg, callers: newCallers(cfg.Host)}
	e.state = newState(cfg.Own, e.waits.wake)
	return e
}

// Serve serves until ctx ends. It begins once it knows all Sandboxes and Connections: an empty answer would revoke everything.
func (e *Endpoint) Serve(ctx context.Context, listener net.Listener) error {
	server := &http.Server{
		Handler:        e.handler(),
		TLSConfig:      &tls.Config{GetCertificate: e.certificate, MinVersion: tls.VersionTLS13},
		MaxHeaderBytes: maxHeaderBytes, ReadHeaderTimeout: readTimeout, IdleTimeout: readTimeout,
		ReadTimeout: maxWait + readTimeout, WriteTimeout: maxWait + readTimeout,
		HTTP2:       &http.HTTP2Config{MaxConcurrentStreams: 4, MaxReadFrameSize: 16 << 10, MaxReceiveBufferPerConnection: maxBodyBytes},
		BaseContext: func(net.Listener) context.Context { return ctx },
		ErrorLog:    slog.NewLogLogger(slog.DiscardHandler, slog.LevelError), // anybody can fail a handshake
	}
	if !e.state.start(ctx) {
		return nil
	}
	context.AfterFunc(ctx, func() { _ = server.Close() })
	if err := server.ServeTLS(listener, "", ""); ctx.Err() == nil {
		return fmt.Errorf("serving the pod endpoint: %w", err)
	}
	return nil
}

func (e *Endpoint) handler() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("POST "+rules.RulesPath, forProxy(e.rules))
	mux.Handle("GET "+rules.AuthorityPath, forProxy(e.authority))
	return http.MaxBytesHandler(e.callers.authenticate(mux), maxBodyBytes)
}

func (e *Endpoint) certificate(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	ring := e.Keys()
	seal := ring[len(ring)-1] // the oldest, because running pods do not know one that was just added
	authority, known := e.authorities.Load(seal)
	if !known {
		authority, _ = e.authorities.LoadOrStore(seal, seal.PodEndpointAuthority())
	}
	return authority.(*keys.Authority).Issue(keys.PodEndpointHost, time.Now())
}

func writeJSON(w http.ResponseWriter, answer any) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(answer) // if the pod has gone, nobody is left to tell
}
