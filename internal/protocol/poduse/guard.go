package poduse

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/subtle"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"sync"
)

// Guard is the tool server's side of the protocol.
type Guard struct {
	key     ed25519.PublicKey
	nonce   string
	execute func(Order) Report
	opened  chan struct{}

	mu     sync.Mutex
	order  *Order // nil until the first has arrived
	report Report
}

// NewGuard returns a Guard that accepts the orders of a public key, given in hex. It executes only the first.
func NewGuard(key string, execute func(Order) Report) (*Guard, error) {
	public, err := hex.DecodeString(key)
	if err != nil || len(public) != ed25519.PublicKeySize {
		return nil, errors.New("the key is invalid: give an Ed25519 public key in hex")
	}
	return &Guard{key: public, nonce: rand.Text(), execute: execute, opened: make(chan struct{})}, nil
}

// Opened is closed once an order has succeeded.
func (g *Guard) Opened() <-chan struct{} { return g.opened }

// Number returns the number of the use, once the Guard has opened.
func (g *Guard) Number() int32 {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.order.Number
}

// admittedKey leads to a connection's *bool, which is true once it has presented the ID.
type admittedKey struct{}

// Protect puts the Guard in front of a server's handler. Only /healthz needs no ID.
func (g *Guard) Protect(web *http.Server) {
	web.ConnContext = func(ctx context.Context, _ net.Conn) context.Context {
		return context.WithValue(ctx, admittedKey{}, new(bool))
	}
	next := web.Handler
	web.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch admitted := r.Context().Value(admittedKey{}).(*bool); {
		case *admitted:
			next.ServeHTTP(w, r)
		case r.URL.Path == "/healthz" && r.Method == http.MethodGet:
			r = r.Clone(r.Context())
			clear(r.Header) // some headers set variables, whatever the path
			next.ServeHTTP(w, r)
		case r.URL.Path == path && r.Method == http.MethodPut:
			g.serveOrder(w, r)
		case r.URL.Path == path && g.admits(r.Header.Get(idHeader)):
			*admitted = true
			w.WriteHeader(http.StatusNoContent)
		default:
			w.Header().Set(nonceHeader, g.nonce)
			http.Error(w, "this pod serves only its current claim: call through the gateway",
				http.StatusMisdirectedRequest)
		}
	})
}

func (g *Guard) admits(id string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.order != nil && g.report.Failure == "" && subtle.ConstantTimeCompare([]byte(id), []byte(g.order.ID)) == 1
}

func (g *Guard) serveOrder(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(io.LimitReader(r.Body, maxMessage)) // a part has no valid signature
	signature, _ := hex.DecodeString(r.Header.Get(signatureHeader))
	var order Order
	signed := ed25519.Verify(g.key, body, signature) && json.Unmarshal(body, &order) == nil
	if !signed || order.Nonce != g.nonce || order.ID == "" {
		http.Error(w, "this is not the server's order for this container", http.StatusForbidden)
		return
	}
	_ = json.NewEncoder(w).Encode(g.accept(order)) // the server repeats an order that gets no response
}

func (g *Guard) accept(order Order) Report {
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case g.order == nil:
		if g.report = g.execute(order); g.report.Failure == "" {
			close(g.opened)
		}
	case g.order.Number != order.Number:
		return Report{Failure: "the container has served another claim"}
	}
	g.order = &order // The ID differs if the kubelet had not yet reported this container at the first order.
	return g.report
}
