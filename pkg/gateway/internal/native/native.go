// Package native serves /api, at which our packages create, find, change and end sandboxes, and manage
// their snapshots, builds and proposals.
package native

import (
	"context"
	"encoding/json"
	"errors"
	"math"
	"net/http"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/core"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/internal/edge"
)

// An action serves POST /api/ACTION/NAMESPACE/RUNTIME/SESSION[/SANDBOX], and returns the body of its answer.
type action func(core.Runtime, *http.Request) (any, error)

var actions = map[string]action{
	"acquire":  onSandbox(acquire),
	"info":     onSandbox(info),
	"lifetime": onSandbox(setLifetime),
	"suspend":  onSandbox(suspend),
	"link":     onSandbox(link),
	"end":      onSandbox(end),
	"metrics":  onSandbox(metrics),
	"snapshot": onSandbox(snapshot),
	"propose":  onSandbox(propose),
	"plan":     onSandbox(plan),
	"hosts":    onSandbox(setHosts),
}

// Register adds the routes to a mux. Acquires have a limit of their own, maxAcquires. Otherwise those of a batch could
// lock out the calls that end the sandboxes for which they wait.
func Register(mux *http.ServeMux, g *core.Gateway, callers *edge.Callers, maxAcquires int) {
	handle := func(pattern string, callers *edge.Callers, serve action) {
		mux.Handle(pattern, edge.Counted(func(w http.ResponseWriter, r *http.Request) {
			route := core.Route{Namespace: r.PathValue("namespace"), Runtime: r.PathValue("runtime")}
			r, _, done, err := callers.Admit(r, route.Namespace, route.Runtime)
			var answer any
			if err == nil {
				defer done()
				answer, err = serve(core.Runtime{Gateway: g, Route: route}, r)
			}
			if err != nil {
				refused := edge.Native.Explain(err)
				edge.WriteRefusal(w, refused.Status, refused)
				return
			}
			edge.WriteJSON(w, http.StatusOK, answer)
		}))
	}
	for name, serve := range actions {
		limited := callers
		if name == "acquire" {
			limited = callers.WithOwnLimit(maxAcquires)
		}
		handle("POST /api/"+name+"/{namespace}/{runtime}/{session}", limited, serve)
		handle("POST /api/"+name+"/{namespace}/{runtime}/{session}/{sandbox}", limited, serve)
	}
	handle("POST /api/search/{namespace}/{runtime}", callers, onRuntime(search))
	handle("POST /api/snapshots/{namespace}/{runtime}", callers, onRuntime(searchSnapshots))
	handle("POST /api/delete-snapshot/{namespace}/{runtime}", callers, onRuntime(deleteSnapshot))
	handle("POST /api/build/{namespace}/{runtime}", callers, onRuntime(startBuild))
	handle("POST /api/build-progress/{namespace}/{runtime}", callers, onRuntime(buildProgress))
	handle("POST /api/find-upload/{namespace}/{runtime}", callers, onRuntime(findUpload))
	handle("POST /api/outcome/{namespace}/{runtime}", callers, onRuntime(outcome))
}

// onSandbox reads the route and the request of an action.
func onSandbox[Request any](serve func(context.Context, core.Runtime, Request) (any, error)) action {
	return func(runtime core.Runtime, r *http.Request) (_ any, err error) {
		if runtime.Route, err = edge.RouteOf(r); err != nil {
			return nil, err
		}
		var request Request
		if err := edge.DecodeBody(r, &request); err != nil {
			return nil, err
		}
		return serve(core.GuardFiles(r.Context(), r), runtime, request)
	}
}

// onRuntime reads the request of an action whose URL names no session.
func onRuntime[Request any](serve func(context.Context, core.Runtime, Request) (any, error)) action {
	return func(runtime core.Runtime, r *http.Request) (any, error) {
		if err := core.CheckNamespace(runtime.Route.Namespace); err != nil {
			return nil, apierrors.NewBadRequest(err.Error())
		}
		var request Request
		if err := edge.DecodeBody(r, &request); err != nil {
			return nil, err
		}
		return serve(r.Context(), runtime, request)
	}
}

func search(ctx context.Context, runtime core.Runtime, spec v1alpha1.SandboxSearchSpec) (any, error) {
	return runtime.Search(ctx, spec)
}

// ignored has the fields that each of the first six actions accepts, whether it reads them or not. Embedded in
// emptyRequest, they are deeper than a request's own fields, so encoding/json prefers those. Later actions need neither.
type ignored struct {
	Settings          json.RawMessage `json:"settings"`
	IssueToken        json.RawMessage `json:"issueToken"`
	KeepForSeconds    json.RawMessage `json:"keepForSeconds"`
	EndAfterSeconds   json.RawMessage `json:"endAfterSeconds"`
	Port              json.RawMessage `json:"port"`
	ExpirationSeconds json.RawMessage `json:"expirationSeconds"`
}

type emptyRequest struct{ ignored }

// lifetime has durations, so that the caller's clock does not matter.
type lifetime struct {
	KeepForSeconds  *float64 `json:"keepForSeconds"`
	EndAfterSeconds *float64 `json:"endAfterSeconds"`
}

func (l lifetime) from(now time.Time) (keepUntil, endAt *metav1.Time, _ error) {
	var times [2]*metav1.Time
	for i, seconds := range []*float64{l.KeepForSeconds, l.EndAfterSeconds} {
		if seconds == nil {
			continue
		}
		if *seconds < 0 || *seconds > math.MaxInt32 {
			return nil, nil, apierrors.NewBadRequest("keepForSeconds and endAfterSeconds must be between 0 and 2147483647")
		}
		times[i] = core.TimeAfter(now, time.Duration(*seconds*float64(time.Second)))
	}
	return times[0], times[1], nil
}

func info(ctx context.Context, runtime core.Runtime, _ emptyRequest) (any, error) {
	return runtime.Find(ctx)
}

type lifetimeRequest struct {
	lifetime
	emptyRequest
}

func setLifetime(ctx context.Context, runtime core.Runtime, request lifetimeRequest) (_ any, err error) {
	var spec v1alpha1.SandboxTouchSpec
	if spec.KeepUntil, spec.EndAt, err = request.from(runtime.Clock.Now()); err == nil {
		_, err = touch(ctx, runtime, spec)
	}
	return struct{}{}, err
}

type suspendAnswer struct {
	// Suspending asks the caller to repeat the request, because the snapshot is not Ready yet.
	Suspending bool `json:"suspending,omitempty"`
}

func suspend(ctx context.Context, runtime core.Runtime, _ emptyRequest) (any, error) {
	ctx, cancel := context.WithTimeout(ctx, v1alpha1.MaxWaitSeconds*time.Second) // Proxies end silent connections.
	defer cancel()
	status, err := touch(ctx, runtime, v1alpha1.SandboxTouchSpec{Suspend: true})
	if status.Suspending && errors.Is(err, context.DeadlineExceeded) {
		return suspendAnswer{Suspending: true}, nil
	}
	return suspendAnswer{}, err
}

type linkRequest struct {
	v1alpha1.PreviewLinkRequest
	emptyRequest
}

func link(ctx context.Context, runtime core.Runtime, request linkRequest) (any, error) {
	if !runtime.Previews.Enabled() {
		return nil, core.Refuse(core.ReasonPreviewsDisabled, "previews are not enabled on this gateway: "+
			"ask its operator to set gateway.previews.domain, or use kubectl sandbox mcp --listen")
	}
	status, err := touch(ctx, runtime, v1alpha1.SandboxTouchSpec{KeepRelease: true, Link: &request.PreviewLinkRequest})
	return status.Link, err
}

func end(ctx context.Context, runtime core.Runtime, _ emptyRequest) (any, error) {
	return struct{}{}, runtime.End(ctx, runtime.Route.Session, runtime.Route.Handle())
}

func metrics(ctx context.Context, runtime core.Runtime, _ struct{}) (any, error) {
	found, err := runtime.Find(ctx)
	if err != nil {
		return nil, err
	}
	samples, err := runtime.Metrics(ctx, found, false)
	if err != nil {
		return nil, err
	}
	return samples[len(samples)-1], nil
}

type hostsAnswer struct {
	ClaimUID types.UID `json:"claimUID"`
}

func setHosts(ctx context.Context, runtime core.Runtime, list v1alpha1.AllowedHosts) (any, error) {
	found, err := runtime.Find(ctx)
	if err != nil {
		return nil, err
	}
	return hostsAnswer{found.ClaimUID}, runtime.SetHosts(ctx, found, list)
}

// touch touches the sandbox of the route.
func touch(ctx context.Context, runtime core.Runtime,
	spec v1alpha1.SandboxTouchSpec) (v1alpha1.SandboxTouchStatus, error) {
	found, err := runtime.Find(ctx)
	if err != nil {
		return v1alpha1.SandboxTouchStatus{}, err
	}
	if found.State == v1alpha1.StateSuspended && !spec.Suspend {
		return v1alpha1.SandboxTouchStatus{}, core.Refuse(v1alpha1.StatusReasonSuspended,
			"sandbox %s is suspended: connect to it first, which resumes it", found.ClaimName)
	}
	return runtime.Touch(ctx, found, spec)
}
