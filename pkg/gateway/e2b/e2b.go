// Package e2b translates the REST routes that E2B's SDKs call into the native API. It stores nothing, and never pretends: what has no
// counterpart is refused with what to use instead.
package e2b

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
)

// Runtime is the native API for the sandboxes of one AgentRuntime. Its calls have the credential of their context.
type Runtime interface {
	// Acquire waits until a sandbox is Bound, and tells waiting every few seconds what for.
	Acquire(ctx context.Context, spec v1alpha1.SandboxAcquireSpec, waiting func(v1alpha1.SandboxAcquireStatus)) (v1alpha1.SandboxAcquireStatus, error)
	Search(context.Context, v1alpha1.SandboxSearchSpec) (v1alpha1.SandboxSearchStatus, error)
	Touch(context.Context, *v1alpha1.SandboxInfo, v1alpha1.SandboxTouchSpec) (v1alpha1.SandboxTouchStatus, error)
	// End releases a sandbox without grace.
	End(ctx context.Context, session, handle string) error
}

// Config is what the routes need.
type Config struct {
	// Admit verifies a request's key. It returns the request with that credential, and the key's runtime. done is called after the request.
	Admit func(*http.Request) (_ *http.Request, _ Runtime, done func(), _ error)
	// Decode reads a request's JSON, and refuses unknown fields: one may be a restriction.
	Decode func(r *http.Request, into any) error
	Clock  clock.PassiveClock
	// Wait is how long Runtime.Acquire waits.
	Wait time.Duration
	// PreviewHost is the domain of previews; empty if there is none.
	PreviewHost string
}

// exchange is one request with a valid key.
type exchange struct {
	Config
	runtime Runtime
	w       http.ResponseWriter
	r       *http.Request
}

const (
	noTemplates = "building templates and taking snapshots are not supported: build an image, write a SandboxClass for it, and name that in the ToolRegistry"
	noVolumes   = "volumes are not supported: use a class with a workspace, whose files outlive a pause"
	noSecrets   = "secrets are not supported: use a Connection, which adds a credential to requests without showing it to the sandbox, or envs"
	noNetwork   = "the network of a sandbox cannot be changed: its class defines it, so use kubectl sandbox allow"
)

// unsupported are the routes without a counterpart.
var unsupported = map[string]string{
	"/templates": noTemplates, "/templates/": noTemplates, "/v2/templates": noTemplates, "/v2/templates/": noTemplates,
	"/v3/templates": noTemplates, "/snapshots": noTemplates, "/sandboxes/{id}/snapshots": noTemplates,
	"/volumes": noVolumes, "/volumes/": noVolumes, "/secrets": noSecrets, "/secrets/": noSecrets, "/sandboxes/{id}/network": noNetwork,
	"/sandboxes/{id}/fork":    "forking is not supported: create another sandbox and copy the files, or mount the same project in both",
	"/sandboxes/{id}/metrics": "the metrics of a sandbox are not served here: a sandbox is a pod, so use kubectl top pod or your cluster's monitoring",
	"/sandboxes/":             "this route of E2B's API is not supported", "/v2/": "this route of E2B's API is not supported",
}

// Register adds the routes to a mux, each wrapped by wrap.
func Register(mux *http.ServeMux, config Config, wrap func(http.HandlerFunc) http.Handler) {
	routes := map[string]func(exchange) error{
		"POST /sandboxes": exchange.create, "POST /v2/sandboxes": exchange.create,
		"GET /sandboxes": exchange.list, "GET /v2/sandboxes": exchange.list, "GET /sandboxes/{id}": exchange.get,
		"POST /sandboxes/{id}/connect": exchange.connect, "POST /v2/sandboxes/{id}/connect": exchange.connect,
		"POST /sandboxes/{id}/timeout": exchange.setTimeout, "POST /sandboxes/{id}/pause": exchange.pause, "DELETE /sandboxes/{id}": exchange.kill,
	}
	for pattern, message := range unsupported {
		routes[pattern] = func(exchange) error { return refuse(http.StatusNotImplemented, "%s", message) }
	}
	for pattern, serve := range routes {
		mux.Handle(pattern, wrap(func(w http.ResponseWriter, r *http.Request) {
			r, runtime, done, err := config.Admit(r)
			if err == nil {
				defer done()
				err = serve(exchange{config, runtime, w, r})
			}
			if err != nil {
				refused := refusalOf(err)
				writeJSON(w, refused.Code, refused)
			}
		}))
	}
}

func writeJSON(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body) // the caller has gone
}

// refusal is an error as E2B's SDKs read it.
type refusal struct {
	Code    int    `json:"code"`
	Message string `json:"message"`
}

func (r *refusal) Error() string { return r.Message }

func refuse(code int, format string, args ...any) error {
	return &refusal{code, fmt.Sprintf(format, args...)}
}

// codes are for the reasons whose status would mean something else to an SDK.
var codes = map[metav1.StatusReason]int{
	v1alpha1.StatusReasonMaxPerSession: http.StatusTooManyRequests, v1alpha1.StatusReasonMaxInstances: http.StatusTooManyRequests,
	v1alpha1.StatusReasonSandboxEnded: http.StatusNotFound, v1alpha1.StatusReasonUnknownSandbox: http.StatusNotFound,
	v1alpha1.StatusReasonSandboxFailed: http.StatusInternalServerError,
	v1alpha1.StatusReasonNoWorkspace:   http.StatusBadRequest, v1alpha1.StatusReasonNotBound: http.StatusBadRequest,
}

func refusalOf(err error) *refusal {
	if known, ok := errors.AsType[*refusal](err); ok {
		return known
	}
	if waited, ok := errors.AsType[*sandboxclient.NotReadyError](err); ok {
		return &refusal{http.StatusGatewayTimeout, waited.Error()}
	}
	ofServer, ok := errors.AsType[*apierrors.StatusError](err)
	switch {
	case !ok:
		return &refusal{http.StatusServiceUnavailable, "the Kubernetes API is not responding: call again"}
	case apierrors.IsUnauthorized(err):
		return &refusal{http.StatusUnauthorized, "the key is wrong, has expired or was revoked: get one with kubectl sandbox key create"}
	case codes[ofServer.ErrStatus.Reason] != 0:
		return &refusal{codes[ofServer.ErrStatus.Reason], err.Error()}
	case ofServer.ErrStatus.Code == http.StatusUnprocessableEntity:
		return &refusal{http.StatusBadRequest, err.Error()}
	}
	return &refusal{int(ofServer.ErrStatus.Code), err.Error()}
}

// TimeAfter returns the time after a duration, rounded up to the whole seconds in which a claim stores it.
func TimeAfter(now time.Time, duration time.Duration) *metav1.Time {
	return &metav1.Time{Time: now.Add(duration + time.Second - 1).Truncate(time.Second)}
}
