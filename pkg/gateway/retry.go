package gateway

import (
	"context"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
)

// retryWindow is how long a call to the API server is retried. It outlasts the restart of a server.
const retryWindow = 20 * time.Second

// retry repeats a call to the API server while that is unavailable. The call must be safe to repeat. If the server stays
// unavailable, the error has no status: one such as the aggregator's 404 would be taken for an answer about a sandbox.
func (g *Gateway) retry(ctx context.Context, call func() error) error {
	deadline, delay := g.Clock.Now().Add(retryWindow), connectBackoff
	for {
		err := call()
		if err == nil || !sandboxclient.IsTransient(err) || apierrors.IsTooManyRequests(err) { // client-go has retried a 429
			return err
		}
		if !g.Clock.Now().Before(deadline) {
			return fmt.Errorf("the Kubernetes API is unavailable: %s", err.Error())
		}
		select {
		case <-g.Clock.After(delay.Step()):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
