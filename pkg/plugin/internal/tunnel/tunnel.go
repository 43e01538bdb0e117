// Package tunnel carries local TCP connections to a sandbox's ports through its tool server.
package tunnel

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/await"
)

const (
	// toolServerAnswerTimeout is how long the headers of an answer may take.
	toolServerAnswerTimeout = 30 * time.Second
	// lingerTimeout is the silence after which a tunnel ends whose local client has stopped sending. The API server's
	// proxy cannot pass on a half-closed connection, and such a client may still expect an answer.
	lingerTimeout = 2 * time.Second
)

// askToolServer sends a GET. Only the body of an upgraded connection can be read afterwards.
func askToolServer(ctx context.Context, toolServer http.RoundTripper, path string,
	header http.Header) (*http.Response, error) {
	ctx, cancel := context.WithTimeout(ctx, toolServerAnswerTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://sandbox"+path, nil)
	if err != nil {
		return nil, err
	}
	request.Header = header
	return toolServer.RoundTrip(request)
}

// Probe returns an error if the tool server cannot be reached.
func Probe(ctx context.Context, toolServer http.RoundTripper) error {
	answer, err := askToolServer(ctx, toolServer, "/healthz", http.Header{})
	if err != nil {
		return fmt.Errorf("the tool server's tunnel is out of reach: %w", err)
	}
	_ = answer.Body.Close()
	return nil
}

// Open connects to a port in the sandbox.
func Open(ctx context.Context, toolServer http.RoundTripper, port int) (io.ReadWriteCloser, error) {
	upgrade := http.Header{"Connection": {"Upgrade"}, "Upgrade": {"sandbox-tunnel"}}
	answer, err := askToolServer(ctx, toolServer, fmt.Sprintf("/tunnel/%d", port), upgrade)
	if err != nil {
		return nil, err
	}
	if stream, ok := answer.Body.(io.ReadWriteCloser); ok && answer.StatusCode == http.StatusSwitchingProtocols {
		return stream, nil
	}
	_ = answer.Body.Close()
	switch answer.StatusCode {
	case http.StatusBadGateway:
		return nil, errors.New("nothing listens there in the sandbox")
	case http.StatusTooManyRequests:
		return nil, errors.New("the sandbox has too many tunnels open: close some connections")
	}
	return nil, fmt.Errorf("the sandbox did not open a tunnel (status %d): "+
		"if it was started before the last upgrade, create a new one", answer.StatusCode)
}

// Join copies in both directions until the sandbox's side ends, and closes both.
func Join(ctx context.Context, clk clock.Clock, local net.Conn, remote io.ReadWriteCloser) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	context.AfterFunc(ctx, func() {
		_ = local.Close()
		_ = remote.Close()
	})
	answers := &activeWriter{Writer: local}
	go func() {
		defer cancel()
		_, _ = io.Copy(remote, local) // either side may end a connection in any way
		for await.Timer(ctx, clk.After(lingerTimeout)) == nil && answers.wasActive() {
		}
	}()
	_, _ = io.Copy(answers, remote)
}

// activeWriter records whether it is written to.
type activeWriter struct {
	io.Writer
	writing, written atomic.Bool
}

func (w *activeWriter) Write(data []byte) (int, error) {
	w.writing.Store(true)
	defer w.writing.Store(false)
	defer w.written.Store(true)
	return w.Writer.Write(data)
}

// wasActive reports whether a write is under way, or has ended since the last call.
func (w *activeWriter) wasActive() bool { return w.writing.Load() || w.written.Swap(false) }
