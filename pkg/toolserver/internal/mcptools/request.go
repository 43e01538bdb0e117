package mcptools

import (
	"context"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"
)

const (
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

// admit prepares a request for the SDK.
func (s *Server) admit(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, mcp.DefaultMaxRequestBodyBytes))
		if err != nil {
			http.Error(w, err.Error()+": send at most 4 MiB, and write a larger file in pieces with append", http.StatusRequestEntityTooLarge)
			return
		}
		r, done := s.Limits.requests.Begin(w, r, body)
		defer done()
		inFlight := &request{ctx: r.Context(), largeMessage: s.Limits.largeMessage}
		inFlight.awaitTurn(len(body))
		next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), requestContextKey{}, inFlight)))
	})
}
