// Package edge is what the gateway's adapters have in common over HTTP: who is admitted, how a URL names a sandbox, and
// which status a refusal gets.
package edge

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/fairshare"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/callertoken"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/core"
)

// WriteTimeout ends the call of a client that no longer reads.
const WriteTimeout = 5 * time.Minute

// ErrBusy refuses a caller that has used up its share.
var ErrBusy = apierrors.NewTooManyRequests("your calls in flight are too many or too large: call again when one has finished", 1)

// Callers verifies credentials, and limits the calls in flight.
type Callers struct {
	*Reviews
	calls *fairshare.Limit[string]
}

// NewCallers admits maxCalls calls at once. One caller gets half of them at most.
func NewCallers(g *core.Gateway, authenticate core.Authenticate, maxCalls int) *Callers {
	verify := func(ctx context.Context, credential string) (string, error) {
		return g.Verify(ctx, credential, authenticate)
	}
	return &Callers{Reviews: NewReviews(verify, maxCalls), calls: fairshare.New[string](maxCalls)}
}

// WithOwnLimit returns the same callers, for calls that do not count against the limit of the others.
func (c *Callers) WithOwnLimit(maxCalls int) *Callers {
	return &Callers{Reviews: c.Reviews, calls: fairshare.New[string](maxCalls)}
}

// CredentialOf returns a request's own token or key.
func CredentialOf(r *http.Request) string {
	if scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " "); strings.EqualFold(scheme, "Bearer") {
		return strings.TrimSpace(token)
	}
	return r.Header.Get("X-API-Key")
}

// Admit verifies a request's own token or key for a runtime, and counts the request as a call until done is called.
func (c *Callers) Admit(r *http.Request, namespace, runtime string) (_ *http.Request, caller string, done func(), _ error) {
	credential := CredentialOf(r)
	if _, isGrant := callertoken.ReadGrant(credential); isGrant {
		return nil, "", nil, apierrors.NewUnauthorized(
			"a sandbox's token gives access only to its processes, files and ports: send your own token or key")
	}
	caller, err := c.Identify(r, credential)
	if err != nil {
		return nil, "", nil, err
	}
	if key, isKey := callertoken.ReadKey(credential); isKey && (key.Namespace != namespace || key.Runtime != runtime) {
		return nil, "", nil, apierrors.NewForbidden(omniav1alpha1.Resource("agentruntimes"), runtime,
			fmt.Errorf("this key is only for AgentRuntime %s/%s", key.Namespace, key.Runtime))
	}
	if !c.calls.Take(caller) {
		return nil, "", nil, ErrBusy
	}
	return r.WithContext(core.WithToken(r.Context(), credential)), caller, func() { c.calls.Return(caller) }, nil
}
