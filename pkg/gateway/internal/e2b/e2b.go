// Package e2b translates the REST routes that E2B's SDKs call into the core's operations. It stores nothing, and
// never pretends: what has no counterpart is refused with what to use instead.
package e2b

import (
	"context"
	"fmt"
	"net/http"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/callertoken"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/sandboxmetrics"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/core"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/internal/edge"
)

// Runtime is what the routes use of core.Runtime. Its calls have the credential of their context.
type Runtime interface {
	// Acquire waits until a sandbox is Bound, and tells waiting every few seconds what for.
	Acquire(ctx context.Context, spec v1alpha1.SandboxAcquireSpec, waiting func(v1alpha1.SandboxAcquireStatus)) (v1alpha1.SandboxAcquireStatus, error)
	Search(context.Context, v1alpha1.SandboxSearchSpec) (v1alpha1.SandboxSearchStatus, error)
	Touch(context.Context, *v1alpha1.SandboxInfo, v1alpha1.SandboxTouchSpec) (v1alpha1.SandboxTouchStatus, error)
	// Metrics does not count as use.
	Metrics(ctx context.Context, info *v1alpha1.SandboxInfo, history bool) ([]sandboxmetrics.Sample, error)
	// End releases a sandbox without grace.
	End(ctx context.Context, session, handle string) error
	// AwaitSnapshot returns a Ready snapshot. If it fails, it leaves none behind.
	AwaitSnapshot(context.Context, *v1alpha1.SandboxInfo, v1alpha1.SnapshotTakeSpec) (v1alpha1.SnapshotInfo, error)
	SearchSnapshots(context.Context, v1alpha1.SnapshotSearchSpec) (v1alpha1.SnapshotSearchStatus, error)
	DeleteSnapshot(ctx context.Context, snapshot string) (deleted bool, _ error)
	StartBuild(ctx context.Context, id string, spec v1alpha1.BuildStartSpec, options metav1.CreateOptions) (v1alpha1.BuildInfo, error)
	BuildProgress(ctx context.Context, id string, logOffset int32) (v1alpha1.BuildInfo, error)
	// AwaitBuild starts a build, and returns when it is Ready.
	AwaitBuild(context.Context, v1alpha1.BuildStartSpec) (v1alpha1.BuildInfo, error)
	FindUpload(ctx context.Context, hash string) (sandboxclient.Upload, error)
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

// ConfigOf returns the Config of a gateway.
func ConfigOf(g *core.Gateway, callers *edge.Callers) Config {
	admit := func(r *http.Request) (*http.Request, Runtime, func(), error) {
		key, isKey := callertoken.ReadKey(edge.CredentialOf(r))
		if !isKey {
			return nil, nil, nil, core.ErrInvalidKey
		}
		r, _, done, err := callers.Admit(r, key.Namespace, key.Runtime)
		return r, core.Runtime{Gateway: g, Route: core.Route{Namespace: key.Namespace, Runtime: key.Runtime}}, done, err
	}
	return Config{Admit: admit, Decode: edge.DecodeBody, Clock: g.Clock, Wait: g.Wait, PreviewHost: g.Previews.Host}
}

// exchange is one request with a valid key.
type exchange struct {
	Config
	runtime Runtime
	w       http.ResponseWriter
	r       *http.Request
}

const (
	noDetails = "this route for templates is not supported: list the templates, or a template's tags"
	noVolumes = "volumes can only be listed, and mounted by name: add a PersistentVolumeClaim or an image to the " +
		"class, as kubectl sandbox init --volume does, and reach its files through a sandbox"
	noSecrets = "secrets are not supported: use a Connection, which adds a credential to requests " +
		"without showing it to the sandbox, or envs"
	noRetention = "a paused sandbox has no retention of its own: the server's --suspension-retention ends every suspension"
)

// unsupported are the routes without a counterpart.
var unsupported = map[string]string{
	"/templates": noDetails, "/templates/": noDetails, "/v2/templates": noDetails,
	"/v2/templates/": noDetails,
	"/volumes":       noVolumes, "/volumes/": noVolumes, "/secrets": noSecrets, "/secrets/": noSecrets,
	"/sandboxes/{id}/paused-retention": noRetention,
	"/sandboxes/":                      "this route of E2B's API is not supported",
	"/v2/":                             "this route of E2B's API is not supported",
}

// Register adds the routes to a mux, each wrapped by wrap.
func Register(mux *http.ServeMux, config Config, wrap func(http.HandlerFunc) http.Handler) {
	routes := map[string]func(exchange) error{
		"POST /sandboxes": exchange.create, "POST /v2/sandboxes": exchange.create,
		"GET /sandboxes": exchange.list, "GET /v2/sandboxes": exchange.list, "GET /sandboxes/{id}": exchange.get,
		"POST /sandboxes/{id}/connect": exchange.connect, "POST /v2/sandboxes/{id}/connect": exchange.connect,
		"POST /sandboxes/{id}/timeout": exchange.setTimeout, "POST /sandboxes/{id}/pause": exchange.pause, "DELETE /sandboxes/{id}": exchange.kill,
		"GET /sandboxes/{id}/metrics": exchange.metrics, "POST /sandboxes/{id}/fork": exchange.fork,
		"POST /sandboxes/{id}/snapshots": exchange.createSnapshot, "GET /snapshots": exchange.listSnapshots,
		"PUT /sandboxes/{id}/network": exchange.updateNetwork, "GET /volumes": exchange.listVolumes,

		"GET /templates":                            exchange.listTemplates,
		"GET /v2/templates":                         exchange.listTemplates,
		"POST /v3/templates":                        exchange.requestBuild,
		"GET /templates/{id}/files/{hash}":          exchange.findUpload,
		"POST /v2/templates/{id}/builds/{build}":    exchange.startBuild,
		"GET /templates/{id}/builds/{build}/status": exchange.buildStatus,
		"GET /templates/{first}/{second}":           exchange.readTemplate,
		"POST /templates/tags":                      exchange.assignTags,
		"DELETE /templates/tags":                    exchange.removeTags,
		"DELETE /templates/{id}":                    exchange.deleteTemplate,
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
				writeError(w, err)
			}
		}))
	}
}

// refuse returns an error that only these routes have, so it needs no reason.
func refuse(status int, format string, args ...any) error {
	return &core.Refusal{Status: status, Message: fmt.Sprintf(format, args...)}
}

// apiError is an error as E2B's SDKs read it.
type apiError struct {
	Code    int    `json:"code"`
	Message string `json:"message"`
}

func writeError(w http.ResponseWriter, err error) {
	body := apiErrorOf(err)
	edge.WriteJSON(w, body.Code, body)
}

func apiErrorOf(err error) *apiError {
	refused := edge.E2B.Explain(err)
	switch refused.Status {
	case http.StatusUnauthorized:
		refused.Message = core.ErrInvalidKey.Error()
	case http.StatusGatewayTimeout: // it says how long the create has waited
		refused.Message = err.Error()
	}
	return &apiError{Code: refused.Status, Message: refused.Message}
}

// TimeAfter is core.TimeAfter.
var TimeAfter = core.TimeAfter
