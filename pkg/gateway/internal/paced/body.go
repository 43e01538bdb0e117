// Package paced reads request bodies that may last for any time, as long as their caller keeps sending.
package paced

import (
	"errors"
	"io"
	"net/http"
	"os"
	"sync"
	"time"
)

// SilenceTimeout ends an upload of which nothing arrives. Streams of input send a keep-alive more often.
const SilenceTimeout = 2 * time.Minute

// Body is the body of a request that is being passed on. A transport may still read it after the handler has returned,
// and after its end, when a deadline would cancel the request. So it reaches the connection only until then.
type Body struct {
	body       io.Reader
	connection *http.ResponseController
	grace      time.Duration

	mu    sync.Mutex
	ended error
	// deadline is that of the read that is waiting or has failed.
	deadline time.Time
}

// NewBody returns a request's body, which must be closed before the handler returns. The connection can be read for
// the grace period after that.
func NewBody(w http.ResponseWriter, r *http.Request, grace time.Duration) *Body {
	return &Body{body: r.Body, connection: http.NewResponseController(w), grace: grace}
}

func (b *Body) Read(into []byte) (int, error) {
	b.mu.Lock()
	ended := b.ended
	if ended == nil {
		b.deadline = time.Now().Add(SilenceTimeout)
		_ = b.connection.SetReadDeadline(b.deadline)
	}
	b.mu.Unlock()
	if ended != nil {
		return 0, ended
	}
	n, err := b.body.Read(into)
	b.mu.Lock()
	defer b.mu.Unlock()
	if !errors.Is(err, os.ErrDeadlineExceeded) {
		b.deadline = time.Time{}
	}
	if errors.Is(err, io.EOF) {
		b.ended = io.EOF
	}
	return n, err
}

// Stalled reports whether the caller has sent nothing for SilenceTimeout.
func (b *Body) Stalled() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return !b.deadline.IsZero() && !time.Now().Before(b.deadline)
}

// Close interrupts a read that is still waiting after the grace period. It never fails.
func (b *Body) Close() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.ended == nil {
		b.ended = http.ErrBodyReadAfterClose
		_ = b.connection.SetReadDeadline(time.Now().Add(b.grace))
	}
	return nil
}
