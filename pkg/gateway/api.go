package gateway

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"path"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/callertoken"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/e2b"
)

// maxAPIBody is more than the API server accepts.
const maxAPIBody = 128 << 10

// apiRequest is the body of a request for /api/ACTION/NAMESPACE/RUNTIME/SESSION[/SANDBOX]. Each action reads some of its fields.
type apiRequest struct {
	Settings        *v1alpha1.SandboxSettings `json:"settings"`
	IssueToken      bool                      `json:"issueToken"`
	KeepForSeconds  *float64                  `json:"keepForSeconds"`
	EndAfterSeconds *float64                  `json:"endAfterSeconds"`
	v1alpha1.PreviewLinkRequest
}

// apiActions are what our packages can ask for beside MCP. Each returns the body of its answer.
var apiActions = map[string]func(runtimeAPI, context.Context, apiRequest) (any, error){
	"acquire": runtimeAPI.serveAcquire, "lifetime": runtimeAPI.serveLifetime, "suspend": runtimeAPI.serveSuspend, "link": runtimeAPI.serveLink,
	"info": func(a runtimeAPI, ctx context.Context, _ apiRequest) (any, error) { return a.find(ctx) },
	"end": func(a runtimeAPI, ctx context.Context, _ apiRequest) (any, error) {
		return struct{}{}, a.End(ctx, a.route.Session, a.route.handle())
	},
}

func (h *handler) addAPI(mux *http.ServeMux) {
	for name, action := range apiActions {
		serve := h.withRuntime(func(a runtimeAPI, r *http.Request) (_ any, err error) {
			if a.route, err = routeOf(r); err != nil {
				return nil, apierrors.NewBadRequest(err.Error())
			}
			var body apiRequest
			if err := decodeBody(r, &body); err != nil {
				return nil, err
			}
			return action(a, r.Context(), body)
		})
		mux.Handle("POST /api/"+name+"/{namespace}/{runtime}/{session}", serve)
		mux.Handle("POST /api/"+name+"/{namespace}/{runtime}/{session}/{sandbox}", serve)
	}
	mux.Handle("POST /api/search/{namespace}/{runtime}", h.withRuntime(func(a runtimeAPI, r *http.Request) (any, error) {
		var spec v1alpha1.SandboxSearchSpec
		if !isName(a.route.Namespace) {
			return nil, apierrors.NewBadRequest(fmt.Sprintf("%q is not a valid namespace name: give the AgentRuntime's namespace", a.route.Namespace))
		}
		if err := decodeBody(r, &spec); err != nil {
			return nil, err
		}
		return a.Search(r.Context(), spec)
	}))
	e2b.Register(mux, e2b.Config{Admit: h.admitKey, Decode: decodeBody, Clock: h.Clock, Wait: h.Wait, PreviewHost: h.Previews.Host}, counted)
}

// withRuntime serves a request whose URL names a runtime.
func (h *handler) withRuntime(serve func(runtimeAPI, *http.Request) (any, error)) http.Handler {
	return counted(func(w http.ResponseWriter, r *http.Request) {
		route := Route{Namespace: r.PathValue("namespace"), Runtime: r.PathValue("runtime")}
		r, _, done, err := h.admit(r, route.Namespace, route.Runtime)
		var answer any
		if err == nil {
			defer done()
			answer, err = serve(runtimeAPI{h, route}, r)
		}
		if err != nil {
			status, refused := explain(err)
			writeRefusal(w, status, status, refused)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(answer) // the caller has gone
	})
}

// admitKey is e2b.Config.Admit.
func (h *handler) admitKey(r *http.Request) (*http.Request, e2b.Runtime, func(), error) {
	key, isKey := callertoken.ReadKey(credentialOf(r))
	if !isKey {
		return nil, nil, nil, errInvalidKey
	}
	r, _, done, err := h.admit(r, key.Namespace, key.Runtime)
	return r, runtimeAPI{h, Route{Namespace: key.Namespace, Runtime: key.Runtime}}, done, err
}

// decodeBody reads a body to its end, because net/http notices only then if the caller hangs up. It refuses unknown fields.
func decodeBody(r *http.Request, into any) error {
	body, err := io.ReadAll(http.MaxBytesReader(nil, r.Body, maxAPIBody))
	if _, tooLarge := errors.AsType[*http.MaxBytesError](err); tooLarge {
		return apierrors.NewRequestEntityTooLargeError("variables are limited to 32 KiB and metadata to 8 KiB: write larger values to a file in the sandbox")
	}
	if err == nil && len(body) > 0 {
		decoder := json.NewDecoder(bytes.NewReader(body))
		decoder.DisallowUnknownFields()
		err = decoder.Decode(into)
	}
	if err != nil {
		return apierrors.NewBadRequest(fmt.Sprintf("reading the body: %v", err))
	}
	return nil
}

// find returns the sandbox of the route.
func (a runtimeAPI) find(ctx context.Context) (*v1alpha1.SandboxInfo, error) {
	page, err := a.Search(ctx, v1alpha1.SandboxSearchSpec{SessionID: a.route.Session, Sandbox: a.route.Sandbox})
	if err != nil {
		return nil, err
	}
	found := slices.DeleteFunc(page.Items, func(info v1alpha1.SandboxInfo) bool { return path.Base(info.Handle) != path.Base(a.route.handle()) })
	switch len(found) {
	case 0:
		return nil, refuse(v1alpha1.StatusReasonSandboxEnded, "session %s has no sandbox %s: create one", a.route.Session, a.route.handle())
	case 1:
		return &found[0], nil
	}
	return nil, refuse(v1alpha1.StatusReasonUnknownSandbox, "session %s has several sandboxes: name one", a.route.Session)
}

// lifetime returns the keepUntil and the endAt of a request. It takes durations, so that the caller's clock does not matter.
func (a runtimeAPI) lifetime(body apiRequest) (keepUntil, endAt *metav1.Time, _ error) {
	var times [2]*metav1.Time
	for i, seconds := range []*float64{body.KeepForSeconds, body.EndAfterSeconds} {
		if seconds == nil {
			continue
		}
		if *seconds < 0 || *seconds > math.MaxInt32 {
			return nil, nil, apierrors.NewBadRequest("keepForSeconds and endAfterSeconds must be between 0 and 2147483647")
		}
		times[i] = e2b.TimeAfter(a.Clock.Now(), time.Duration(*seconds*float64(time.Second)))
	}
	return times[0], times[1], nil
}

func (a runtimeAPI) serveAcquire(ctx context.Context, body apiRequest) (_ any, err error) {
	spec := a.route.acquireSpec()
	spec.Settings, spec.IssueToken = body.Settings, body.IssueToken
	if spec.KeepUntil, spec.EndAt, err = a.lifetime(body); err != nil {
		return nil, err
	}
	status, err := a.Acquire(ctx, spec, nil)
	return map[string]any{"token": status.Token, "info": status.Info}, err
}

// touchFound touches the sandbox of the route.
func (a runtimeAPI) touchFound(ctx context.Context, spec v1alpha1.SandboxTouchSpec) (v1alpha1.SandboxTouchStatus, error) {
	info, err := a.find(ctx)
	if err != nil {
		return v1alpha1.SandboxTouchStatus{}, err
	}
	if info.State == v1alpha1.StateSuspended && !spec.Suspend {
		return v1alpha1.SandboxTouchStatus{}, refuse(v1alpha1.StatusReasonSuspended, "sandbox %s is suspended: connect to it first, which resumes it", info.ClaimName)
	}
	return a.Touch(ctx, info, spec)
}

func (a runtimeAPI) serveLifetime(ctx context.Context, body apiRequest) (_ any, err error) {
	var spec v1alpha1.SandboxTouchSpec
	if spec.KeepUntil, spec.EndAt, err = a.lifetime(body); err == nil {
		_, err = a.touchFound(ctx, spec)
	}
	return struct{}{}, err
}

func (a runtimeAPI) serveSuspend(ctx context.Context, _ apiRequest) (any, error) {
	_, err := a.touchFound(ctx, v1alpha1.SandboxTouchSpec{Suspend: true})
	return struct{}{}, err
}

func (a runtimeAPI) serveLink(ctx context.Context, body apiRequest) (any, error) {
	if !a.Previews.Enabled() {
		return nil, refuse(ReasonPreviewsDisabled,
			"previews are not enabled on this gateway: ask its operator to set gateway.previews.domain, or use kubectl sandbox mcp --listen")
	}
	status, err := a.touchFound(ctx, v1alpha1.SandboxTouchSpec{KeepRelease: true, Link: &body.PreviewLinkRequest})
	return status.Link, err
}
