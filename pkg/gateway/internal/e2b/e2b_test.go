package e2b

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clocktesting "k8s.io/utils/clock/testing"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
)

// These tests check the translation between E2B's routes and Runtime. test/clients runs E2B's SDKs against the real
// server.

const (
	claimUID   = "01234567-89ab-cdef-0123-456789abcdef"
	sandboxID  = "0123456789abcdef0123456789abcdef"
	sandboxURL = "/sandboxes/" + sandboxID
	wait       = 50 * time.Second
)

var began = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

func after(d time.Duration) *metav1.Time { return &metav1.Time{Time: began.Add(d)} }

func sandboxIn(state v1alpha1.SandboxState) v1alpha1.SandboxInfo {
	return v1alpha1.SandboxInfo{
		ClaimUID: claimUID, SessionID: "session", Handle: "shell/default", State: state,
		CreatedAt: metav1.NewMicroTime(began),
	}
}

func statusError(code int32, reason metav1.StatusReason) error {
	return &apierrors.StatusError{ErrStatus: metav1.Status{Code: code, Reason: reason, Message: string(reason)}}
}

// fixture serves the routes, and is a Runtime that records its calls.
type fixture struct {
	t     *testing.T
	mux   *http.ServeMux
	clock *clocktesting.FakeClock

	// A test sets these. onAcquire and onTouch return the error of a call.
	admitErr, searchErr error
	found               v1alpha1.SandboxSearchStatus
	onAcquire           func(context.Context, func(v1alpha1.SandboxAcquireStatus)) error
	onTouch             func() error
	// onSearch takes the place of found.
	onSearch func(v1alpha1.SandboxSearchSpec) v1alpha1.SandboxSearchStatus

	snapshots
	builds

	mu       sync.Mutex // for the calls that forks make at once
	acquires []v1alpha1.SandboxAcquireSpec
	searches []v1alpha1.SandboxSearchSpec
	touches  []v1alpha1.SandboxTouchSpec
	ended    []string
	hosts    []v1alpha1.AllowedHosts
	admitted int // requests whose done has not been called
}

func newFixture(t *testing.T, existing ...v1alpha1.SandboxInfo) *fixture {
	f := &fixture{t: t, mux: http.NewServeMux(), clock: clocktesting.NewFakeClock(began)}
	f.found.Items = existing
	config := Config{Admit: f.admit, Decode: decode, Clock: f.clock, Wait: wait, PreviewHost: "previews.example.com"}
	Register(f.mux, config, func(h http.HandlerFunc) http.Handler { return h })
	return f
}

func decode(r *http.Request, into any) error {
	decoder := json.NewDecoder(r.Body)
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(into); err != nil && !errors.Is(err, io.EOF) {
		return apierrors.NewBadRequest(err.Error())
	}
	return nil
}

func (f *fixture) admit(r *http.Request) (*http.Request, Runtime, func(), error) {
	if f.admitErr != nil {
		return nil, nil, nil, f.admitErr
	}
	f.admitted++
	return r, f, func() { f.admitted-- }, nil
}

func record[Call any](f *fixture, calls *[]Call, call Call) {
	f.mu.Lock()
	defer f.mu.Unlock()
	*calls = append(*calls, call)
}

func (f *fixture) Acquire(ctx context.Context, spec v1alpha1.SandboxAcquireSpec,
	waiting func(v1alpha1.SandboxAcquireStatus)) (v1alpha1.SandboxAcquireStatus, error) {
	record(f, &f.acquires, spec)
	if f.onAcquire != nil {
		if err := f.onAcquire(ctx, waiting); err != nil {
			return v1alpha1.SandboxAcquireStatus{}, err
		}
	}
	info := sandboxIn(v1alpha1.StateRunning)
	return v1alpha1.SandboxAcquireStatus{Info: &info, Token: "token"}, nil
}

func (f *fixture) Search(_ context.Context, spec v1alpha1.SandboxSearchSpec) (v1alpha1.SandboxSearchStatus, error) {
	record(f, &f.searches, spec)
	if f.onSearch != nil {
		return f.onSearch(spec), nil
	}
	return f.found, f.searchErr
}

func (f *fixture) Touch(_ context.Context, _ *v1alpha1.SandboxInfo,
	spec v1alpha1.SandboxTouchSpec) (v1alpha1.SandboxTouchStatus, error) {
	record(f, &f.touches, spec)
	if f.onTouch != nil {
		return v1alpha1.SandboxTouchStatus{}, f.onTouch()
	}
	return v1alpha1.SandboxTouchStatus{}, nil
}

func (f *fixture) End(ctx context.Context, session, handle string) error {
	if ctx.Err() == nil {
		record(f, &f.ended, session+" "+handle)
	}
	return ctx.Err()
}

func (f *fixture) failAcquires(err error) {
	f.onAcquire = func(context.Context, func(v1alpha1.SandboxAcquireStatus)) error {
		return err
	}
}

// send serves a request such as "POST /sandboxes". headers are pairs of a name and a value.
func (f *fixture) send(route, body string, headers ...string) *httptest.ResponseRecorder {
	return f.sendWith(f.t.Context(), route, body, headers...)
}

func (f *fixture) sendWith(ctx context.Context, route, body string, headers ...string) *httptest.ResponseRecorder {
	f.t.Helper()
	method, target, _ := strings.Cut(route, " ")
	request := httptest.NewRequestWithContext(ctx, method, target, strings.NewReader(body))
	for i := 0; i < len(headers); i += 2 {
		request.Header.Set(headers[i], headers[i+1])
	}
	response := httptest.NewRecorder()
	f.mux.ServeHTTP(response, request)
	assert.Zero(f.t, f.admitted, "the request still counts against its caller's limit")
	return response
}

// assertRefused checks the status, and the body from which the SDKs read it.
func assertRefused(t *testing.T, response *httptest.ResponseRecorder, code int, message string) {
	t.Helper()
	var body struct {
		Code    int
		Message string
	}
	require.NoError(t, json.Unmarshal(response.Body.Bytes(), &body), response.Body.String())
	assert.Equal(t, code, response.Code, body.Message)
	assert.Equal(t, code, body.Code)
	assert.Contains(t, body.Message, message)
}

func TestRoutes_NeedAValidKey(t *testing.T) {
	f := newFixture(t, sandboxIn(v1alpha1.StateRunning))
	f.admitErr = apierrors.NewUnauthorized("no")
	for _, route := range []string{
		"POST /sandboxes", "POST /v2/sandboxes", "GET /sandboxes", "GET /v2/sandboxes", "GET " + sandboxURL,
		"POST " + sandboxURL + "/connect", "POST /v2" + sandboxURL + "/connect", "POST " + sandboxURL + "/timeout",
		"POST " + sandboxURL + "/pause", "DELETE " + sandboxURL, "GET /templates", metricsRoute,
		snapshotRoute, forkRoute, "GET /snapshots", "DELETE /templates/any", "POST /v3/templates",
		"POST /v2" + buildURL, "GET " + buildURL + "/status", "GET /templates/any/files/" + hash, "GET /templates/any/tags",
		"POST /templates/tags", "DELETE /templates/tags",
	} {
		assertRefused(t, f.send(route, "{}"), http.StatusUnauthorized, "kubectl sandbox key create")
	}
}

func TestRoutes_UnsupportedOnesNameAnAlternative(t *testing.T) {
	for route, alternative := range map[string]string{
		"GET /templates/any":        "list the templates",
		"GET /templates/any/builds": "list the templates",
		"POST /volumes":             "init --volume",
		"GET /secrets":              "Connection",
		"GET /v2/unknown":           "not supported",
	} {
		assertRefused(t, newFixture(t).send(route, ""), http.StatusNotImplemented, alternative)
	}
}

func TestErrors_GetTheStatusThatTheSDKsExpect(t *testing.T) {
	for _, tc := range []struct {
		err  error
		want int
	}{
		{statusError(403, v1alpha1.StatusReasonMaxPerSession), http.StatusTooManyRequests},
		{statusError(403, v1alpha1.StatusReasonMaxInstances), http.StatusTooManyRequests},
		{statusError(410, v1alpha1.StatusReasonSandboxEnded), http.StatusNotFound},
		{statusError(422, v1alpha1.StatusReasonUnknownSandbox), http.StatusNotFound},
		{statusError(409, v1alpha1.StatusReasonSandboxFailed), http.StatusInternalServerError},
		{statusError(409, v1alpha1.StatusReasonNoWorkspace), http.StatusBadRequest},
		{statusError(409, v1alpha1.StatusReasonNotBound), http.StatusBadRequest},
		{statusError(422, metav1.StatusReasonInvalid), http.StatusBadRequest},
		{statusError(403, metav1.StatusReasonForbidden), http.StatusForbidden},
		{&sandboxclient.NotReadyError{Waited: wait}, http.StatusGatewayTimeout},
	} {
		f := newFixture(t)
		f.failAcquires(tc.err)
		assertRefused(t, f.send("POST /sandboxes", "{}"), tc.want, tc.err.Error())
	}
}

func TestErrors_OfTheNetworkAreNotShownToTheCaller(t *testing.T) {
	f := newFixture(t)
	f.searchErr = errors.New("dial tcp 10.0.0.1:443: connection refused")

	response := f.send("GET /v2/sandboxes", "")

	assertRefused(t, response, http.StatusServiceUnavailable, "call again")
	assert.NotContains(t, response.Body.String(), "10.0.0.1")
}

func TestTimeAfter_RoundsUpToWholeSeconds(t *testing.T) {
	assert.Equal(t, after(time.Minute), TimeAfter(began, time.Minute))
	assert.Equal(t, after(61*time.Second), TimeAfter(began.Add(time.Nanosecond), time.Minute))
}
