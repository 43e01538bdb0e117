package front

import (
	"encoding/binary"
	"encoding/json"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/processapi"
)

const (
	// A Connect envelope begins with a byte of flags, and four bytes with the length of its message.
	envelopePrefix = 5
	flagEndStream  = 2
	// flushDelay is how long the first events wait, so that the whole answer of a short command is one packet.
	flushDelay = 5 * time.Millisecond
)

// readMessage reads one envelope, and returns how many bytes that took.
func readMessage(body io.Reader, message any) (int64, error) {
	var prefix [envelopePrefix]byte
	_, err := io.ReadFull(body, prefix[:])
	length := int64(binary.BigEndian.Uint32(prefix[1:]))
	if err != nil || prefix[0] != 0 || length > maxMessage {
		return 0, invalid("the body must begin with an uncompressed Connect envelope of at most 4 MiB: " +
			"pass long text through stdin")
	}
	data, err := io.ReadAll(io.LimitReader(body, length))
	if err != nil || int64(len(data)) < length {
		return 0, invalid("the body ends within its message of %d bytes: send all of it", length)
	}
	if err := json.Unmarshal(data, message); err != nil {
		return 0, invalid("reading the message: %v", err)
	}
	return envelopePrefix + length, nil
}

// eventStream writes the events of a process as a Connect stream. It ignores errors, because a write that fails ends
// the request's context.
type eventStream struct {
	w         http.ResponseWriter
	keepAlive time.Duration

	mu       sync.Mutex
	timer    *time.Timer // for the first flush, and then for keep-alives; nil before the start
	flushing bool
	over     bool // nothing but the last envelope may follow
}

func newEventStream(w http.ResponseWriter, keepAlive time.Duration) *eventStream {
	w.Header().Set("Content-Type", "application/connect+json")
	return &eventStream{w: w, keepAlive: keepAlive}
}

func (s *eventStream) start(pid int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.write(0, processapi.Response{Event: processapi.Event{Start: &processapi.StartEvent{PID: pid}}})
	s.timer = time.AfterFunc(flushDelay, s.tick)
}

func (s *eventStream) tick() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.over {
		return
	}
	if s.flushing {
		s.write(0, processapi.Response{Event: processapi.Event{KeepAlive: &struct{}{}}})
	}
	s.flushing = true
	s.flush()
}

func (s *eventStream) send(event processapi.Event) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.write(0, processapi.Response{Event: event})
	s.over = event.End != nil
	if s.flushing && !s.over { // the end of the stream follows at once
		s.flush()
	}
}

// end writes the last envelope, with the error if there is one.
func (s *eventStream) end(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.over = true
	started := s.timer != nil
	if started {
		s.timer.Stop()
	}
	var last any = empty{}
	if err != nil {
		failure := rpcErrorBodyOf(err)
		if !started && failure.Reason == "" {
			failure.Errno = startErrno(err)
		}
		last = map[string]any{"error": failure}
	}
	s.write(flagEndStream, last)
}

func (s *eventStream) write(flags byte, message any) {
	data, _ := json.Marshal(message) // these messages cannot fail
	_, _ = s.w.Write(binary.BigEndian.AppendUint32([]byte{flags}, uint32(len(data))))
	_, _ = s.w.Write(data)
}

func (s *eventStream) flush() {
	_ = http.NewResponseController(s.w).Flush()
	s.timer.Reset(s.keepAlive)
}
