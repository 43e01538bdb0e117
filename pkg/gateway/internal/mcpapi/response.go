package mcpapi

import (
	"fmt"
	"maps"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/internal/edge"
)

// heartbeat is how often a stream gets a comment. Proxies and clients end a connection that is silent for some
// minutes, as a command may be.
const heartbeat = 30 * time.Second

// response is the answer to one request, which the SDK and the heartbeat both write.
type response struct {
	http.ResponseWriter
	header http.Header // the SDK's, which it changes without the lock

	mu    sync.Mutex
	code  int // 0 until the header is written
	ended bool
}

func newResponse(w http.ResponseWriter) *response {
	return &response{ResponseWriter: w, header: http.Header{}}
}

func (r *response) Header() http.Header { return r.header }

func (r *response) WriteHeader(code int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.begin(code, r.header)
}

func (r *response) begin(code int, header http.Header) {
	if r.code == 0 {
		r.code = code
		header.Del("Connection") // The SDK's keep-alive would replace the close of a gateway that is stopping.
		maps.Copy(r.ResponseWriter.Header(), header)
		if isStream(header) { // or nginx would hold progress and the heartbeat back
			r.ResponseWriter.Header().Set("X-Accel-Buffering", "no")
		}
		r.ResponseWriter.WriteHeader(code)
	}
}

func (r *response) Write(data []byte) (int, error) { return r.write(r.header, data) }

func (r *response) write(header http.Header, data []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ended {
		return 0, net.ErrClosed
	}
	r.begin(http.StatusOK, header)
	connection := http.NewResponseController(r.ResponseWriter)
	_ = connection.SetWriteDeadline(time.Now().Add(edge.WriteTimeout))
	if !isStream(r.ResponseWriter.Header()) {
		if isStream(header) {
			return len(data), nil // too late for a heartbeat
		}
		return r.ResponseWriter.Write(data)
	}
	event := data
	if !isStream(header) { // The SDK sends some errors as plain JSON, even after progress.
		event = fmt.Appendf(nil, "data: %s\n\n", data)
	}
	if _, err := r.ResponseWriter.Write(event); err != nil {
		return 0, err
	}
	return len(data), connection.Flush()
}

func isStream(header http.Header) bool { return header.Get("Content-Type") == "text/event-stream" }

// beat sends a heartbeat. If that fails, the request ends.
func (r *response) beat() {
	_, _ = r.write(http.Header{"Content-Type": {"text/event-stream"}}, []byte(":\n\n"))
}

func (r *response) end() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.begin(http.StatusOK, r.header)
	r.ended = true
}
