// Package graceful ends an HTTP server in good order. It refuses to wait for ever for a request, and imports nothing of Kubernetes.
package graceful

import (
	"context"
	"net"
	"net/http"
	"time"

	"github.com/altairalabs/omnia-sandboxes/pkg/headerlimit"
)

// Serve serves with the limit of package headerlimit until ctx ends, and then gives running requests the grace to end.
func Serve(ctx context.Context, web *http.Server, listener net.Listener, grace time.Duration) error {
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
