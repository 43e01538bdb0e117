package toolserver

import (
	"context"
	"io"
	"net/http"
	"strings"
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

// refuseWebPages is needed because any page can reach a forwarded port, by DNS rebinding even as its own origin. Browsers send Origin with
// every POST. A GET of the page's own origin has none, so that is recognised by a browser's other headers.
func refuseWebPages(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fromPage := r.Header.Get("Referer") != "" || r.Header.Get("Sec-Fetch-Site") != "" || strings.HasPrefix(r.UserAgent(), "Mozilla/")
		if r.Header.Get("Origin") != "" || fromPage && r.Method == http.MethodGet && r.URL.Path != "/healthz" {
			http.Error(w, "web pages may not call these tools: send the request without an Origin header", http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// admit prepares a request for the SDK.
func (s *server) admit(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, mcp.DefaultMaxRequestBodyBytes))
		if err != nil {
			http.Error(w, err.Error()+": send at most 4 MiB, and write a larger file in pieces with append", http.StatusRequestEntityTooLarge)
			return
		}
		r, done := s.requests.Begin(w, r, body)
		defer done()
		inFlight := &request{ctx: r.Context(), largeMessage: s.largeMessage}
		inFlight.awaitTurn(len(body))
		next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), requestContextKey{}, inFlight)))
	})
}
