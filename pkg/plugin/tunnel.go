package plugin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

const (
	// toolServerAnswerTimeout is how long the headers of an answer may take.
	toolServerAnswerTimeout = 30 * time.Second
	// lingerTimeout is the silence after which a tunnel ends whose local client has stopped sending. The API server's
	// proxy cannot pass on a half-closed connection, and such a client may still expect an answer.
	lingerTimeout = 2 * time.Second
)

// forwardByTunnel leads local ports to a sandbox until ctx ends or the claim is gone.
func (p *plugin) forwardByTunnel(ctx context.Context, claim *v1alpha1.SandboxClaim, toolServer http.RoundTripper,
	addresses []string, pairs []portPair) error {
	defer p.keepInUse(ctx, claim)()
	var running sync.WaitGroup
	defer running.Wait()
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	warnings := log.New(p.ErrOut, "Warning: ", 0)
	serve := func(local net.Conn, port int) {
		defer func() { _ = local.Close() }()
		remote, err := openTunnel(ctx, toolServer, port)
		switch {
		case err == nil:
			p.join(ctx, local, remote)
		case ctx.Err() == nil:
			warnings.Printf("a connection to port %d failed: %s", port, oneLine(err.Error()))
			if _, _, gone := p.podOf(ctx, claim.Name); gone != nil {
				end(gone)
			}
		}
	}
	for _, pair := range pairs {
		listeners, err := listenOnAll(addresses, pair.local)
		for _, listener := range listeners {
			context.AfterFunc(ctx, func() { _ = listener.Close() })
		}
		if err != nil {
			return fmt.Errorf("%w: choose a free LOCAL_PORT, and an --address of this machine", err)
		}
		for _, listener := range listeners {
			fmt.Fprintf(p.Out, "Forwarding from %s -> %d\n", listener.Addr(), pair.remote)
			running.Go(func() {
				for {
					local, err := listener.Accept()
					if err != nil {
						end(err)
						return
					}
					running.Go(func() { serve(local, pair.remote) })
				}
			})
		}
	}
	<-ctx.Done()
	return context.Cause(ctx)
}

// listenOnAll listens on the same port of each address. localhost means 127.0.0.1, and ::1 if the machine has it. The
// caller closes the listeners, also after an error.
func listenOnAll(addresses []string, port int) (listeners []net.Listener, _ error) {
	if len(addresses) == 0 {
		return nil, errors.New("--address is empty")
	}
	var tried []string
	listen := func(address string) error {
		if slices.Contains(tried, address) {
			return nil
		}
		tried = append(tried, address)
		ip := net.ParseIP(address)
		if ip == nil {
			return fmt.Errorf("--address %q is neither localhost nor an IP address", address)
		}
		network := "tcp6"
		if ip.To4() != nil {
			network = "tcp4"
		}
		listener, err := net.Listen(network, net.JoinHostPort(address, strconv.Itoa(port)))
		if err != nil {
			return err
		}
		listeners = append(listeners, listener)
		port = listener.Addr().(*net.TCPAddr).Port
		return nil
	}
	for _, address := range addresses {
		localhost := address == "localhost"
		if localhost {
			address = "127.0.0.1"
		}
		if err := listen(address); err != nil {
			return listeners, err
		}
		if localhost {
			_ = listen("::1")
		}
	}
	return listeners, nil
}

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

func openTunnel(ctx context.Context, toolServer http.RoundTripper, port int) (io.ReadWriteCloser, error) {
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

// join copies in both directions until the sandbox's side ends, and closes both.
func (p *plugin) join(ctx context.Context, local net.Conn, remote io.ReadWriteCloser) {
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
		for p.sleep(ctx, lingerTimeout) == nil && answers.wasActive() {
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
