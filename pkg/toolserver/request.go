package toolserver

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"
)

const (
	sessionHeader = "Mcp-Session-Id"
	// largeSize is the size from which a message waits for its turn.
	largeSize = 64 << 10
	// maxTurn ends the turn of a slow client or a long command, so that it does not hold up the others.
	maxTurn = 2 * time.Second
)

// request is an HTTP request in flight.
type request struct {
	ctx          context.Context
	largeMessage chan struct{}
	once         sync.Once
}

type requestContextKey struct{}

// requestKey names a request as notifications/cancelled does.
type requestKey struct{ session, id string }

// awaitTurn has large messages handled one at a time. The SDK copies each many times, so a few at once would fill a small container.
func (r *request) awaitTurn(size int) {
	if size < largeSize {
		return
	}
	r.once.Do(func() {
		select {
		case r.largeMessage <- struct{}{}:
			turn, cancel := context.WithTimeout(r.ctx, maxTurn)
			context.AfterFunc(turn, func() { cancel(); <-r.largeMessage })
		case <-r.ctx.Done():
		}
	})
}

// admit refuses web pages, and prepares every other request for the SDK.
func (s *server) admit(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// Any page can reach a forwarded port, by DNS rebinding even as its own origin. Browsers send Origin with every POST.
		if r.Header.Get("Origin") != "" {
			http.Error(w, "web pages may not call these tools: send the request without an Origin header", http.StatusForbidden)
			return
		}
		body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, mcp.DefaultMaxRequestBodyBytes))
		if err != nil {
			http.Error(w, err.Error()+": send at most 4 MiB, and write a larger file in pieces with append", http.StatusRequestEntityTooLarge)
			return
		}
		ctx, cancel := context.WithCancel(r.Context())
		defer cancel()
		defer s.trackCancellation(w.Header(), r.Header.Get(sessionHeader), body, cancel)()
		inFlight := &request{ctx: ctx, largeMessage: s.largeMessage}
		inFlight.awaitTurn(len(body))

		r = r.Clone(context.WithValue(ctx, requestContextKey{}, inFlight))
		r.Body = io.NopCloser(bytes.NewReader(body))
		// A call by curl or wget needs no headers.
		r.Header.Set("Content-Type", "application/json")
		r.Header.Set("Accept", cmp.Or(r.Header.Get("Accept"), "*/*"))
		next.ServeHTTP(w, r)
	})
}

// trackCancellation serves clients of the revisions before 2026-07-28, which may cancel by a second request without hanging up. A stateless
// SDK server ignores that. The session ID only tells one client's request IDs from another's, so it stays good after a restart.
func (s *server) trackCancellation(answer http.Header, session string, body []byte, cancel context.CancelFunc) (forget func()) {
	var message struct {
		ID     json.RawMessage
		Method string
		Params struct{ RequestID json.RawMessage }
	}
	_ = json.Unmarshal(body, &message) // The SDK tells the client what is malformed.
	switch {
	case message.Method == "initialize":
		answer.Set(sessionHeader, rand.Text())
	case message.Method == "notifications/cancelled":
		if other, ok := s.cancels.Load(requestKey{session, string(message.Params.RequestID)}); ok {
			other.(context.CancelFunc)()
		}
	case message.Method == "tools/call" && session != "":
		key := requestKey{session, string(message.ID)}
		s.cancels.Store(key, cancel)
		return func() { s.cancels.Delete(key) }
	}
	return func() {}
}
