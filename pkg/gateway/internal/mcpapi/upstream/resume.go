package upstream

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/await"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/core"
)

const (
	// maxResumes is how often in a row a stream is resumed without a new event.
	maxResumes = 5
	// maxRetry bounds the pause before that, which the server chooses.
	maxRetry = 30 * time.Second
)

// resumable is an event stream that is requested again if it ends early. A server allows that by giving its events IDs, and may then close the
// connection of a long call on purpose.
type resumable struct {
	session *Session
	body    io.ReadCloser
	events  *events
}

func (r *resumable) message(ctx context.Context) (*message, error) {
	for resumes := 0; ; resumes++ {
		before := r.events.lastID
		m, err := r.events.message()
		if r.events.lastID != before {
			resumes = 0
		}
		if err == nil || !core.IsBroken(err) || r.events.lastID == "" || resumes == maxResumes || ctx.Err() != nil {
			return m, err
		}
		if failed := r.resume(ctx); failed != nil {
			// The cause is not wrapped: it may be a core.NotSentError, but the call has begun.
			return nil, fmt.Errorf("%w, and the stream cannot be resumed: %s", err, failed.Error())
		}
	}
}

func (r *resumable) resume(ctx context.Context) error {
	_ = r.body.Close()
	if err := await.Timer(ctx, time.After(min(r.events.retry, maxRetry))); err != nil {
		return err
	}
	if err := r.session.pace.wait(ctx); err != nil {
		return err
	}
	answer, err := r.session.roundTrip(ctx, http.MethodGet, http.Header{"Last-Event-Id": {r.events.lastID}}, nil)
	if err != nil {
		return err
	}
	r.body = answer.Body
	if answer.StatusCode != http.StatusOK || !isEventStream(answer) {
		return statusOf(answer)
	}
	r.events.continueWith(answer.Body)
	return nil
}
