package streams

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"net/http"
	"sync"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/internal/calllog"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/internal/edge"
)

// maxHeldPieces is how many pieces of maxBuffered bytes the log of calls may hold of large requests.
const maxHeldPieces = 512

// describe returns a request's entry for the log of calls; nil if it is not logged. Call done before the entry is
// written.
func (h *Handler) describe(r *http.Request, caller string) (_ *calllog.Entry, done func(), _ error) {
	done = func() {}
	if h.CallLog == nil {
		return nil, done, nil
	}
	entry, hasMessage := calllog.OfRequest(r)
	switch {
	case entry == nil:
		return nil, done, nil
	case !hasMessage:
		return entry, entry.FollowForm(r), nil
	case r.GetBody != nil:
		body, _ := r.GetBody() // it is in memory, and within the limits
		start, _ := readStart(body, func() bool { return true })
		entry.NoteRequest(messageOf(start))
		return entry, done, nil
	}
	pieces := 0
	start, err := readStart(r.Body, func() bool {
		if !h.held.Take(caller) {
			return false
		}
		pieces++
		return true
	})
	done = sync.OnceFunc(func() {
		for range pieces {
			h.held.Return(caller)
		}
	})
	if err == nil {
		entry.NoteRequest(messageOf(start))
		// MultiReader drops each part once it has been read, so a long command holds no memory.
		r.Body = io.NopCloser(io.MultiReader(bytes.NewReader(start), whenReached(done), r.Body))
	}
	return entry, done, err
}

// whenReached is an empty reader that calls a function.
type whenReached func()

func (f whenReached) Read([]byte) (int, error) {
	f()
	return 0, io.EOF
}

// readStart reads a body until it has the first message, or more than the tool server accepts. It asks mayGrow before
// each piece but the first.
func readStart(body io.Reader, mayGrow func() bool) ([]byte, error) {
	var start bytes.Buffer
	for {
		_, err := io.CopyN(&start, body, maxBuffered)
		size, enveloped := envelopeSize(start.Bytes())
		switch {
		case errors.Is(err, io.EOF), start.Len() > frameHeader+calllog.MaxMessage, enveloped && start.Len() >= size:
			return start.Bytes(), nil
		case err != nil:
			return nil, apierrors.NewBadRequest("the body is incomplete: send it again")
		case !mayGrow():
			return nil, edge.ErrBusy
		}
	}
}

// envelopeSize returns the size of the Connect envelope with which a body begins, if it does.
func envelopeSize(body []byte) (size int, enveloped bool) {
	if len(body) < frameHeader || body[0] != 0 {
		return 0, false
	}
	return frameHeader + int(binary.BigEndian.Uint32(body[1:])), true
}

func messageOf(body []byte) []byte {
	if size, enveloped := envelopeSize(body); enveloped {
		return body[frameHeader:min(size, len(body))]
	}
	return body
}
