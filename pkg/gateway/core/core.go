// Package core finds, holds and ends sandboxes for the gateway's adapters. It knows none of the formats that clients
// speak. The API server decides who may have which sandbox, and for how long its answer may be reused. A request that
// a sandbox may have begun is never sent again.
//
// Replicas share no state, so whatever they must agree on is recorded in the claim. For example, a running call touches
// with keepRelease so that it does not undo a release at another replica, and reportedDisruption keeps the other
// replicas from reporting a lost pod again.
package core

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/cache"
	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	sandboxv1alpha1 "github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned/typed/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/await"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/jsonlog"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/preview"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
)

// Config is what a Gateway needs.
type Config struct {
	// API is called with the context of the caller's request.
	API sandboxv1alpha1.SandboxV1alpha1Interface
	// Reach returns what leads to a port of a sandbox, whatever host a URL names. Its requests have the context of the caller's.
	Reach func(sandbox *sandboxclient.Sandbox, port string) http.RoundTripper
	// Wait is how long a call waits for its sandbox.
	Wait  time.Duration
	Clock clock.WithDelayedExecution
	// Previews is where previews are served, if they are.
	Previews preview.Domain
	// Dialer reaches the pods of public previews. Without it, all previews are private.
	Dialer sandboxclient.Dialer
	// OwnSeal is set if API has a person's rights, and passes on no caller's token. The gateway then issues and
	// verifies the tokens of sandboxes itself, and Authenticate verifies keys.
	OwnSeal *keys.Seal
	// CallLog gets a line of JSON for each command, code and file operation. It may be nil.
	CallLog io.Writer
}

// Gateway is the state that all adapters share.
type Gateway struct {
	Config
	answers    *answers
	transports *transports
	holds      holds
	calls      *jsonlog.Log
	verified   *cache.LRUExpireCache // of a credential's hash to its caller
	// serving ends when Drain is called.
	serving context.Context
	drain   context.CancelFunc
}

// New returns a Gateway, which must be closed.
func New(config Config) *Gateway {
	serving, drain := context.WithCancel(context.Background())
	return &Gateway{
		Config:     config,
		serving:    serving,
		drain:      drain,
		answers:    newAnswers(config.API, config.Clock),
		transports: newTransports(),
		calls:      jsonlog.New(config.CallLog),
		verified:   cache.NewLRUExpireCacheWithClock(maxVerified, config.Clock),
	}
}

// Drain answers the callers of Runtime.KeepWaiting with NotReady, so that they go on waiting at another replica.
func (g *Gateway) Drain() { g.drain() }

// Close reports the last calls, and closes idle connections. The sandboxes stay.
func (g *Gateway) Close() {
	g.answers.flush(context.Background(), func(Route) bool { return true })
	g.transports.close()
}

// Release releases the route's sandbox, or all of its session if it names neither a sandbox nor an instance.
func (g *Gateway) Release(ctx context.Context, route Route) error {
	g.answers.flush(ctx, route.sameSession) // so the order of this replica's calls and releases depends on no clock
	_, err := g.release(ctx, route, v1alpha1.SandboxReleaseSpec{})
	return err
}

func (g *Gateway) release(ctx context.Context, route Route,
	spec v1alpha1.SandboxReleaseSpec) (released []v1alpha1.ReleasedClaim, err error) {
	spec.AgentRuntime, spec.SessionID = route.Runtime, route.Session
	if route.Sandbox != "" || route.Instance != "" {
		spec.Handle = route.Handle()
	}
	err = g.retry(ctx, func() error {
		answer, err := g.API.SandboxClaims(route.Namespace).Release(ctx, v1alpha1.AnyClaim,
			&v1alpha1.SandboxRelease{Spec: spec}, metav1.CreateOptions{})
		if err == nil {
			released = answer.Status.Claims
		}
		return err
	})
	return released, err
}

// retryWindow is how long a call to the API server is retried. It outlasts the restart of a server.
const retryWindow = 20 * time.Second

// retry repeats a call to the API server while that is unavailable. The call must be safe to repeat. If the server
// stays unavailable, the error has no status: one such as the aggregator's 404 would be taken for an answer about a
// sandbox.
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
		if await.Timer(ctx, g.Clock.After(delay.Step())) != nil {
			return ctx.Err()
		}
	}
}
