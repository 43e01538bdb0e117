package toolserver

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/httpx"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/canary"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/trust"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/poduse"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/cleaning"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/diskuse"
)

const (
	// cleanTimeout is about what a new pod takes on a busy node.
	cleanTimeout = 10 * time.Second
	// useSocket answers with the number of the current use. Unlike a file, it cannot be left by an earlier container.
	useSocket = "@sandbox-use"
)

// awaitOrder returns once the server has let this container of a reusable pod serve, or ctx has ended. Nothing may read
// a volume before that. The NetworkPolicy may not be enforced yet, so no connection outlives this function.
func (o Options) awaitOrder(ctx context.Context) (*poduse.Guard, error) {
	listener, err := o.listen()
	if err != nil {
		return nil, err
	}
	defer func() { _ = listener.Close() }()
	pod := cleaning.NewPod(o.ReuseVolumes, listener.Addr().(*net.TCPAddr).Port)
	guard, err := poduse.NewGuard(o.ReuseKey, func(order poduse.Order) poduse.Report {
		return o.execute(ctx, pod, order)
	})
	if err != nil {
		return nil, fmt.Errorf("--reuse: %w", err)
	}
	web := &http.Server{ReadHeaderTimeout: 10 * time.Second}
	web.Handler = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "the sandbox is starting: call again", http.StatusServiceUnavailable)
	})
	guard.Protect(web)
	waiting, stop := context.WithCancel(ctx)
	defer stop()
	go func() {
		select {
		case <-guard.Opened():
			stop()
		case <-waiting.Done():
		}
	}()
	return guard, httpx.ServeGracefully(waiting, web, listener, shutdownTimeout)
}

func (o Options) execute(ctx context.Context, pod cleaning.Pod, order poduse.Order) poduse.Report {
	switch {
	case order.Record:
		original, err := pod.Record()
		if err != nil {
			return poduse.Report{Uncleanable: err.Error()}
		}
		return poduse.Report{Original: original}
	case order.Restore != "":
		if err := o.clean(ctx, pod, order); err != nil {
			return poduse.Report{Failure: err.Error()}
		}
	}
	return poduse.Report{}
}

func (o Options) clean(ctx context.Context, pod cleaning.Pod, order poduse.Order) error {
	ctx, cancel := context.WithTimeoutCause(ctx, cleanTimeout, fmt.Errorf("it took more than %s", cleanTimeout))
	defer cancel()
	if order.OtherImage && o.FullRoot {
		if err := pod.CheckNoLinks(ctx); err != nil {
			return err
		}
	}
	if err := pod.Restore(ctx, order.Restore, order.OtherImage); err != nil {
		return err
	}
	for _, proxy := range order.Proxies {
		if err := trust.AwaitIdle(ctx, proxy); err != nil {
			return fmt.Errorf("the egress proxy has not confirmed the end of the earlier claim: %w", err)
		}
	}
	return nil
}

// checkLayer runs when a reusable container stops, because the next container cannot see its layer.
func checkLayer() error {
	if layer, _ := diskuse.OfLayer("/", poduse.MaxLayer); layer.Used > poduse.MaxLayer {
		return poduse.ErrLargeLayer
	}
	return nil
}

// announceUse serves CheckUse for as long as the process lives.
func announceUse(number int32) error {
	listener, err := net.Listen("unix", useSocket)
	if err != nil {
		return err
	}
	go func() {
		_ = canary.AcceptEach(listener, func(conn net.Conn) { // the listener is never closed
			fmt.Fprint(conn, number)
			_ = conn.Close()
		})
	}()
	return nil
}

// CheckUse fails unless this container of a reusable pod serves the use with this number.
func CheckUse(number string) error {
	var current []byte
	if conn, err := net.Dial("unix", useSocket); err == nil {
		current, _ = io.ReadAll(conn) // the comparison fails too
		_ = conn.Close()
	}
	if string(current) != number {
		return errors.New("the sandbox has ended or is restarting, so the command was not run")
	}
	return nil
}
