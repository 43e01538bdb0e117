package console

import (
	"fmt"
	"net/http"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/await"
)

const (
	// refreshInterval is how often a page is refreshed without a change, for its ages, logs and Events.
	refreshInterval = 5 * time.Second
	// minInterval merges the changes of a busy cluster.
	minInterval = 250 * time.Millisecond
)

// signal wakes everybody who waits for the next change.
type signal struct {
	mu     sync.Mutex
	raised chan struct{}
}

func newSignal() *signal { return &signal{raised: make(chan struct{})} }

// next returns a channel that is closed at the next change.
func (s *signal) next() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.raised
}

func (s *signal) raise() {
	s.mu.Lock()
	defer s.mu.Unlock()
	close(s.raised)
	s.raised = make(chan struct{})
}

// serveEvents tells a page when to refresh itself. Each event reports whether the cluster is reachable. If the query parameter "of"
// is set, only changes to the claim or the session with that key trigger an event.
func (c *Console) serveEvents(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "text/event-stream")
	key := r.FormValue("of")
	state := func() string { return c.connection() + c.claims.versionOf(key) + c.sessions.versionOf(key) }
	var sent string
	var refresh <-chan time.Time
	for due := true; ; {
		changed := c.changes.next()
		if current := state(); due || key == "" || current != sent {
			fmt.Fprintf(w, "retry: 1000\ndata: %s\n\n", c.connection())
			_ = http.NewResponseController(w).Flush() // A broken connection ends the request's context.
			sent, refresh = current, c.Clock.After(refreshInterval)
		}
		if await.Timer(r.Context(), c.Clock.After(minInterval)) != nil {
			return
		}
		select {
		case <-changed:
			due = false
		case <-refresh:
			due = true
		case <-r.Context().Done():
			return
		}
	}
}

// connection returns "lost" while the cluster or the server does not answer, and "live" otherwise.
func (c *Console) connection() string {
	if err := c.claims.lastError(); err != nil && !apierrors.IsForbidden(err) {
		return "lost"
	}
	return "live"
}
