// Package httpx adds to net/http a graceful shutdown, calls to JSON services, and the removal of headers that steer a
// proxy. It imports nothing from Kubernetes, because the tool server needs it.
package httpx

import (
	"context"
	"net"
	"net/http"
	"time"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/headerlimit"
)

// ServeGracefully serves with the limit of package headerlimit until ctx ends, and then gives running requests the grace to end.
func ServeGracefully(ctx context.Context, web *http.Server, listener net.Listener, grace time.Duration) error {
	failed := make(chan error, 1)
	go func() { failed <- headerlimit.Serve(web, listener) }()
	select {
	case err := <-failed:
		return err
	case <-ctx.Done():
	}
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), grace)
	defer cancel()
	_ = web.Shutdown(last) // Close ends what is left.
	return web.Close()
}
