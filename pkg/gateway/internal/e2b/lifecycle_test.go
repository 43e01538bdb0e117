package e2b

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
)

const (
	connect    = "POST " + sandboxURL + "/connect"
	setTimeout = "POST " + sandboxURL + "/timeout"
	pause      = "POST " + sandboxURL + "/pause"
	kill       = "DELETE " + sandboxURL
)

func TestLifecycle_UnknownSandboxIs404(t *testing.T) {
	for _, route := range []string{"GET " + sandboxURL, connect, setTimeout, pause, kill} {
		f := newFixture(t)
		assertRefused(t, f.send(route, "{}"), http.StatusNotFound, sandboxID)
		assert.Equal(t, []v1alpha1.SandboxSearchSpec{{UID: claimUID}}, f.searches, route)
	}
}

// A search with an empty UID would match every sandbox.
func TestKill_MalformedIDEndsNothing(t *testing.T) {
	f := newFixture(t, sandboxIn(v1alpha1.StateRunning))
	assertRefused(t, f.send("DELETE /sandboxes/malformed", ""), http.StatusNotFound, "malformed")
	assert.Empty(t, f.ended)
}

func TestKill_EndsOnlyTheNamedHandle(t *testing.T) {
	f := newFixture(t, sandboxIn(v1alpha1.StateSuspended))
	assert.Equal(t, http.StatusNoContent, f.send(kill, "").Code)
	assert.Equal(t, []string{"session shell/default"}, f.ended)
}

func TestConnect_AcquiresOnlyTheExistingSandbox(t *testing.T) {
	for state, code := range map[v1alpha1.SandboxState]int{
		v1alpha1.StateRunning: http.StatusOK, v1alpha1.StateSuspended: http.StatusCreated,
	} {
		f := newFixture(t, sandboxIn(state))

		response := f.send(connect, `{"timeout": 60}`)

		assert.Equal(t, code, response.Code, state)
		assert.Contains(t, response.Body.String(), `"envdAccessToken":"token"`)
		require.Len(t, f.acquires, 1)
		spec := f.acquires[0]
		assert.True(t, spec.MustExist && spec.IssueToken, state)
		assert.EqualValues(t, claimUID, spec.UID, state)
	}
}

func TestConnect_AcceptsOnlyTheSizeThatTheSandboxHas(t *testing.T) {
	paused := sandboxIn(v1alpha1.StateSuspended)
	paused.CPU = ptr.To(resource.MustParse("1500m"))
	paused.Memory = ptr.To(resource.MustParse("1Gi"))
	f := newFixture(t, paused)
	for _, body := range []string{`{"cpuCount": 4}`, `{"cpuCount": 2, "memoryMB": 512}`} {
		assertRefused(t, f.send(connect, body), http.StatusBadRequest, "has cpuCount 2 and memoryMB 1024")
	}
	assert.Empty(t, f.acquires)
	assert.Equal(t, http.StatusCreated, f.send(connect, `{"cpuCount": 2, "memoryMB": 1024}`).Code)
}

func TestConnect_EitherGivesTheSandbox_OrLeavesItPaused(t *testing.T) {
	queued := v1alpha1.SandboxAcquireStatus{Phase: v1alpha1.PhaseQueued}
	notReady := &sandboxclient.NotReadyError{}
	for name, tt := range map[string]struct {
		waiting  v1alpha1.SandboxAcquireStatus
		err      error
		becomes  v1alpha1.SandboxState
		code     int
		suspends bool
	}{
		"the runtime is full":          {queued, context.Canceled, v1alpha1.StateStarting, http.StatusTooManyRequests, true},
		"it starts too slowly":         {err: notReady, becomes: v1alpha1.StateStarting, code: http.StatusGatewayTimeout, suspends: true},
		"another request may have it":  {err: notReady, becomes: v1alpha1.StateRunning, code: http.StatusGatewayTimeout},
		"its timeout could not be set": {becomes: v1alpha1.StateRunning, code: http.StatusCreated},
	} {
		f := newFixture(t, sandboxIn(v1alpha1.StateSuspended))
		f.onTouch = func() error { return errors.New("connection refused") }
		f.onAcquire = func(_ context.Context, waiting func(v1alpha1.SandboxAcquireStatus)) error {
			f.found.Items = []v1alpha1.SandboxInfo{sandboxIn(tt.becomes)}
			waiting(tt.waiting)
			return tt.err
		}

		assert.Equal(t, tt.code, f.send(connect, `{"timeout": 10}`).Code, name)
		assert.Equal(t, tt.suspends, slices.Contains(f.touches, v1alpha1.SandboxTouchSpec{Suspend: true}), name)
	}
}

func TestConnect_WhoseCallerHasHungUp_PausesTheSandboxAgain(t *testing.T) {
	f := newFixture(t, sandboxIn(v1alpha1.StateSuspended))
	ctx, hangUp := context.WithCancel(t.Context())
	hangUp()
	f.sendWith(ctx, connect, "{}")
	assert.Equal(t, []v1alpha1.SandboxTouchSpec{{Suspend: true}}, f.touches)
}

// A touch could shorten the sandbox's life, which E2B's connect never does.
func TestConnect_RunningSandboxIsExtendedByTheAcquireAlone(t *testing.T) {
	f := newFixture(t, sandboxIn(v1alpha1.StateRunning))

	require.Equal(t, http.StatusOK, f.send(connect, `{"timeout": 10}`).Code)

	assert.Equal(t, after(10*time.Second), f.acquires[0].EndAt)
	assert.Empty(t, f.touches)
}

func TestSetTimeoutAndPause_TouchARunningSandbox(t *testing.T) {
	f := newFixture(t, sandboxIn(v1alpha1.StateRunning))

	assert.Equal(t, http.StatusNoContent, f.send(setTimeout, `{"timeout": 60}`).Code)
	assert.Equal(t, http.StatusNoContent, f.send(pause, "").Code)

	end := after(time.Minute)
	assert.Equal(t, []v1alpha1.SandboxTouchSpec{{KeepUntil: end, EndAt: end}, {Suspend: true}}, f.touches)
}

func TestSetTimeoutAndPause_PausedSandboxIs409(t *testing.T) {
	f := newFixture(t, sandboxIn(v1alpha1.StateSuspended))
	assertRefused(t, f.send(setTimeout, `{"timeout": 60}`), http.StatusConflict, "connect to it")
	assertRefused(t, f.send(pause, ""), http.StatusConflict, "already paused")
	assert.Empty(t, f.touches)
}

func TestSetTimeoutAndConnect_NegativeTimeoutIs400(t *testing.T) {
	f := newFixture(t, sandboxIn(v1alpha1.StateRunning))
	for _, route := range []string{setTimeout, connect} {
		assertRefused(t, f.send(route, `{"timeout": -1}`), http.StatusBadRequest, "timeout is -1")
	}
	assert.Empty(t, f.touches)
	assert.Empty(t, f.acquires)
}

func TestPause_RefusedTouchIs404OnlyIfTheSandboxHasEnded(t *testing.T) {
	f := newFixture(t, sandboxIn(v1alpha1.StateRunning))
	forbidden := statusError(403, metav1.StatusReasonForbidden)
	f.onTouch = func() error { return forbidden }
	assertRefused(t, f.send(pause, ""), http.StatusForbidden, "Forbidden")

	f.onTouch = func() error {
		f.found.Items = nil
		return forbidden
	}
	assertRefused(t, f.send(pause, ""), http.StatusNotFound, "not found")
}

func TestPause_MemoryIsRefusedOnlyIfTheProgramAskedForIt(t *testing.T) {
	for _, tc := range []struct {
		lang, version string
		refused       bool
	}{
		{"js", "2.51.0", true},
		{"python", "2.51.0", true},
		{"python", "2.50.0", false},
		{"JS", "3.0.0", true},
		{"js", "2.50.0", false}, // it always asks for memory
		{"js", "", false},
	} {
		for route, body := range map[string]string{pause: `{"memory": true}`, create: `{"autoPauseMemory": true}`} {
			f := newFixture(t, sandboxIn(v1alpha1.StateRunning))
			response := f.send(route, body, "lang", tc.lang, "package_version", tc.version)
			if tc.refused {
				assertRefused(t, response, http.StatusBadRequest, "cannot keep memory")
			} else {
				assert.Less(t, response.Code, http.StatusMultipleChoices, "%s with %v", route, tc)
			}
		}
	}
}
