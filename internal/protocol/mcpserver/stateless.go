package mcpserver

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"io"
	"net/http"
	"sync"
)

// A stateless server of the MCP SDK lacks what curl and clients of the revisions before 2026-07-28 need. This file adds
// that, and keeps nothing of a client beyond its requests in flight.

// SessionHeader names a client's MCP session. Here it only tells one client's request IDs from another's, so it stays good after a restart.
const SessionHeader = "Mcp-Session-Id"

// StatelessRequests are a server's requests in flight.
type StatelessRequests struct {
	cancels sync.Map // of requestKey to context.CancelFunc
}

// requestKey names a request as notifications/cancelled does.
type requestKey struct{ session, id string }

// Begin prepares a request whose body has been read. Its context also ends if the client cancels it by a second request, which the SDK would
// ignore. Call done when it is answered.
func (s *StatelessRequests) Begin(w http.ResponseWriter, r *http.Request, body []byte) (_ *http.Request, done func()) {
	ctx, cancel := context.WithCancel(r.Context())
	r = r.Clone(ctx)
	r.Body = io.NopCloser(bytes.NewReader(body))
	// A call by curl or wget needs no headers.
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("Accept", "*/*")

	var message struct {
		ID     json.RawMessage
		Method string
		Params struct{ RequestID json.RawMessage }
	}
	_ = json.Unmarshal(body, &message) // The SDK tells the client what is malformed.
	switch session := r.Header.Get(SessionHeader); {
	case message.Method == "initialize":
		w.Header().Set(SessionHeader, rand.Text())
	case message.Method == "notifications/cancelled":
		if other, ok := s.cancels.Load(requestKey{session, string(message.Params.RequestID)}); ok {
			other.(context.CancelFunc)()
		}
	case message.Method == "tools/call" && session != "":
		key := requestKey{session, string(message.ID)}
		s.cancels.Store(key, cancel)
		return r, func() { s.cancels.Delete(key); cancel() }
	}
	return r, cancel
}
