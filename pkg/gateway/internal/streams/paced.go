package streams

import (
	"bytes"
	"io"
	"net/http"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/internal/edge"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/internal/paced"
)

// A stream may last for any time, but its caller must keep sending, and keep reading.

const (
	// drainTimeout is how long the rest of a refused upload is read.
	drainTimeout = 5 * time.Second
	// A body of up to maxBuffered bytes is kept in memory, so that it can be sent again. A local gateway has only one
	// user, and keeps as much as a tool call may have: the API server's proxy takes a body before it finds out that the
	// sandbox does not listen.
	maxBuffered, maxBufferedLocally = 64 << 10, 4 << 20
)

// pacedWriter gives each write edge.WriteTimeout.
type pacedWriter struct{ http.ResponseWriter }

func (w pacedWriter) Write(data []byte) (int, error) {
	_ = http.NewResponseController(w.ResponseWriter).SetWriteDeadline(time.Now().Add(edge.WriteTimeout))
	return w.ResponseWriter.Write(data)
}

// Unwrap lets an http.ResponseController flush and hijack.
func (w pacedWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// paceBody prepares a request's body for being passed on, also by a second attempt if the first got no connection.
// Call done before the handler returns.
func (h *Handler) paceBody(w http.ResponseWriter, r *http.Request) (done func(), _ error) {
	if r.ContentLength == 0 {
		r.Body = http.NoBody
		return func() {}, nil
	}
	isLocal := h.OwnSeal != nil
	if size := r.ContentLength; size > 0 && (size <= maxBuffered || isLocal && size <= maxBufferedLocally) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return nil, apierrors.NewBadRequest("the body is incomplete: send it again")
		}
		r.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(body)), nil }
		r.Body, _ = r.GetBody()
		return func() {}, nil
	}
	body := paced.NewBody(w, r, 0)
	_ = http.NewResponseController(w).EnableFullDuplex() // a refusal may come before the end of the body
	w.Header().Set("Connection", "close")                // and what is left of it must not be read as the next request
	r.Body = io.NopCloser(body)
	return func() { _ = body.Close() }, nil
}

// drain discards what is left of a body of known size. Otherwise the connection would be reset, and a client that is
// still sending would never see why it was refused.
func drain(w http.ResponseWriter, body io.Reader, size int64) {
	if size > maxBuffered {
		_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(drainTimeout))
		_, _ = io.Copy(io.Discard, body)
	}
}

// drainChunks is drain for a body of unknown size, such as every form of E2B's JavaScript SDK. It must come before the
// stream is cut, because such a body cannot be read after an interruption.
func (s *stream) drainChunks(r *http.Request) {
	if r.ContentLength < 0 && r.Header.Get("Expect") == "" {
		defer time.AfterFunc(drainTimeout, s.cut).Stop()
		_, _ = io.Copy(io.Discard, r.Body)
	}
}
