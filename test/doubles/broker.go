// Package doubles plays the services outside that agent sessions talk to: a token broker with its attestation service, and a receiver of usage reports. It
// refuses to be secure: its tokens are random text, anybody can make its evidence, and it checks no bearer.
package doubles

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/agentapi"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/attest"
)

const (
	// EvidencePath answers evidence for ?runtime_data=<nonce>, as a confidential guest does. ReplayPath answers evidence for another nonce.
	EvidencePath, ReplayPath = "/aa/evidence", "/replayed/evidence"
	// TokenPrefix begins each of a Broker's tokens, so that a test can search for them.
	TokenPrefix = "outside-token-"
)

// Evidence is what a Broker accepts for a nonce.
func Evidence(nonce string) []byte { return []byte("evidence for " + nonce) }

// Broker is an outside broker, an attestation service and a source of evidence.
type Broker struct {
	mux  http.ServeMux
	down atomic.Bool

	mu       sync.Mutex
	releases map[string]*release
}

type release struct {
	asked  attest.CreateRequest
	status attest.Status
}

// NewBroker returns one that is up.
func NewBroker() *Broker {
	b := &Broker{releases: map[string]*release{}}
	b.mux.HandleFunc("POST /v1/token", func(w http.ResponseWriter, r *http.Request) {
		if grant, ok := read[agentapi.Grant](w, r); ok {
			write(w, mint(grant))
		}
	})
	b.mux.HandleFunc("POST /v1/releases", b.create)
	b.mux.HandleFunc("GET /v1/releases/{id}", b.with(func(w http.ResponseWriter, _ *http.Request, found *release) { write(w, found.status) }))
	b.mux.HandleFunc("DELETE /v1/releases/{id}", b.with(func(_ http.ResponseWriter, r *http.Request, _ *release) { delete(b.releases, r.PathValue("id")) }))
	b.mux.HandleFunc("POST /v1/releases/{id}/token", b.with(fetch))
	b.mux.HandleFunc("GET "+EvidencePath, func(w http.ResponseWriter, r *http.Request) { _, _ = w.Write(Evidence(r.FormValue("runtime_data"))) })
	b.mux.HandleFunc("GET "+ReplayPath, func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(Evidence("an earlier nonce")) })
	return b
}

// SetDown makes it answer every call with 503, or ends that.
func (b *Broker) SetDown(down bool) { b.down.Store(down) }

func (b *Broker) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if b.down.Load() {
		http.Error(w, "the broker is down", http.StatusServiceUnavailable)
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.mux.ServeHTTP(w, r)
}

func (b *Broker) create(w http.ResponseWriter, r *http.Request) {
	if asked, ok := read[attest.CreateRequest](w, r); ok {
		id := rand.Text()
		b.releases[id] = &release{asked: asked, status: attest.Status{State: attest.Pending}}
		write(w, map[string]string{"id": id})
	}
}

// with gives a handler the release that the path names.
func (b *Broker) with(handle func(http.ResponseWriter, *http.Request, *release)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if found := b.releases[r.PathValue("id")]; found != nil {
			handle(w, r, found)
			return
		}
		http.NotFound(w, r)
	}
}

// fetch judges evidence. A refusal is final.
func fetch(w http.ResponseWriter, r *http.Request, found *release) {
	shown, ok := read[attest.FetchRequest](w, r)
	if !ok {
		return
	}
	if found.status.State == attest.Refused || shown.Nonce != found.asked.Nonce || !bytes.Equal(shown.Evidence, Evidence(found.asked.Nonce)) {
		found.status = attest.Status{State: attest.Refused, Message: "the evidence does not fit the nonce"}
		http.Error(w, found.status.Message, http.StatusForbidden)
		return
	}
	found.status.State = attest.Released
	write(w, mint(found.asked.Grant))
}

func mint(g agentapi.Grant) agentapi.Token {
	return agentapi.Token{
		Token: TokenPrefix + rand.Text(), ExpiresAt: time.Now().Add(time.Duration(g.TTLSeconds) * time.Second),
		SpiffeID: fmt.Sprintf("spiffe://broker.example.com/ns/%s/agent/%s/session/%s", g.Namespace, g.Agent, g.Session),
	}
}

// read decodes a request's body, or answers 400.
func read[T any](w http.ResponseWriter, r *http.Request) (body T, ok bool) {
	err := json.NewDecoder(http.MaxBytesReader(w, r.Body, 1<<20)).Decode(&body)
	if err != nil {
		http.Error(w, "send JSON: "+err.Error(), http.StatusBadRequest)
	}
	return body, err == nil
}

func write(w http.ResponseWriter, answer any) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(answer) // whoever asked sees the broken answer
}
