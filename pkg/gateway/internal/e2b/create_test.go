package e2b

import (
	"context"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
)

const create = "POST /sandboxes"

func TestCreate_ReturnsTheSandboxWithItsToken(t *testing.T) {
	f := newFixture(t)

	response := f.send(create, `{"templateID": "shell"}`)

	require.Equal(t, http.StatusCreated, response.Code)
	assert.JSONEq(t, `{
		"sandboxID": "`+sandboxID+`", "templateID": "shell", "clientID": "omnia", "envdVersion": "`+envdVersion+`",
		"domain": "previews.example.com", "envdAccessToken": "token", "trafficAccessToken": "token"
	}`, response.Body.String())
	require.Len(t, f.acquires, 1)
	assert.Equal(t, v1alpha1.SandboxAcquireSpec{
		SessionID: f.acquires[0].SessionID, Handle: "shell/default", Settings: &v1alpha1.SandboxSettings{},
		IssueToken: true, EndAt: after(5 * time.Minute), KeepUntil: after(5 * time.Minute),
	}, f.acquires[0])
	assert.Empty(t, f.touches)
	assert.Empty(t, f.ended)
}

func TestCreate_TranslatesSettings(t *testing.T) {
	for body, want := range map[string]v1alpha1.SandboxSettings{
		`{"envVars": {"A": "b"}}`:                                     {Variables: map[string]string{"A": "b"}},
		`{"metadata": {"a": "b"}}`:                                    {Metadata: map[string]string{"a": "b"}},
		`{"autoPause": true}`:                                         {SuspendAtEnd: true},
		`{"autoResume": {"enabled": true}}`:                           {AutoResume: true},
		`{"allow_internet_access": false}`:                            {RequireNoEgress: true, NoNetwork: true},
		`{"allow_internet_access": true, "secure": false}`:            {},
		`{"network": {"denyOut": ["0.0.0.0/0"]}}`:                     {RequireNoEgress: true, NoNetwork: true},
		`{"network": {"denyOut": ["192.0.2.0/24", {}]}}`:              {RequireNoEgress: true},
		`{"network": {"denyOut": ["0.0.0.0/0"], "allowOut": ["a"]}}`:  {RequireNoEgress: true},
		`{"network": {"allowOut": ["example.com"]}}`:                  {RequireNoEgress: true},
		`{"network": {"allowPublicTraffic": false}}`:                  {PrivatePreviews: true},
		`{"network": {"allowPublicTraffic": "true"}}`:                 {PrivatePreviews: true},
		`{"network": {"allowPublicTraffic": true}}`:                   {},
		`{"network": {"denyOut": [], "rules": {}, "anything": null}}`: {},
	} {
		f := newFixture(t)
		require.Equal(t, http.StatusCreated, f.send(create, body).Code, body)
		assert.Equal(t, &want, f.acquires[0].Settings, body)
	}
}

func TestCreate_AsksForTheSize(t *testing.T) {
	f := newFixture(t)
	require.Equal(t, http.StatusCreated, f.send(create, `{"cpuCount": 2, "memoryMB": 4096}`).Code)
	assert.Equal(t, "2", f.acquires[0].Settings.CPU.String())
	assert.Equal(t, "4Gi", f.acquires[0].Settings.Memory.String())
}

func TestCreate_RefusesWhatItCannotHonourBeforeItAcquires(t *testing.T) {
	for body, message := range map[string]string{
		`{"iam": {"tokens": {}}}`:               "iam",
		`{"mcp": {"any": {}}}`:                  "MCP gateway",
		`{"network": {"maskRequestHost": "a"}}`: "network.maskRequestHost",
		`{"timeout": -1}`:                       "timeout is -1",
		`{"cpuCount": -2}`:                      "must not be negative",
		`{"memoryMB": 9007199254740992}`:        "9007199254740992",
		`{"pausedRetentionSeconds": 3600}`:      "--suspension-retention",
		`{"pausedRetentionSeconds": null}`:      "--suspension-retention",
		`{"newRestriction": true}`:              "newRestriction",
	} {
		f := newFixture(t)
		assertRefused(t, f.send(create, body), http.StatusBadRequest, message)
		assert.Empty(t, f.acquires, body)
	}
}

func TestCreate_TemplateThatIsNotAValidNameIsNotFound(t *testing.T) {
	f := newFixture(t)
	assertRefused(t, f.send(create, `{"templateID": "shell/other"}`), http.StatusNotFound, "ToolRegistry")
	assert.Empty(t, f.acquires)
}

func TestCreate_DefaultTemplateMeansTheOnlySandboxOrElseItsName(t *testing.T) {
	const only = v1alpha1.OnlySandbox + "/default"
	for template, want := range map[string][]string{
		"":                    {only, "base/default"},
		"base":                {only, "base/default"},
		"code-interpreter-v1": {only, "code-interpreter-v1/default"},
		"shell":               {"shell/default"},
	} {
		f := newFixture(t)
		f.failAcquires(statusError(422, v1alpha1.StatusReasonUnknownSandbox))

		assert.Equal(t, http.StatusNotFound, f.send(create, `{"templateID": "`+template+`"}`).Code)

		var tried []string
		for _, spec := range f.acquires {
			tried = append(tried, spec.Handle)
		}
		assert.Equal(t, want, tried, template)
	}
}

func TestCreate_OnlyTheSameIdempotencyKeyGivesTheSameSession(t *testing.T) {
	f := newFixture(t)
	sessionOf := func(key string) string {
		f.send(create, "{}", idempotencyHeader, key)
		return f.acquires[len(f.acquires)-1].SessionID
	}
	first, withoutKey := sessionOf("a"), sessionOf("")

	assert.Equal(t, first, sessionOf("a"))
	assert.NotEqual(t, first, sessionOf("b"))
	assert.NotEqual(t, withoutKey, sessionOf(""))
}

func TestCreate_TimeoutCountsFromWhenTheSandboxRuns(t *testing.T) {
	f := newFixture(t)
	f.onAcquire = func(context.Context, func(v1alpha1.SandboxAcquireStatus)) error {
		f.clock.Step(20 * time.Second)
		return nil
	}

	require.Equal(t, http.StatusCreated, f.send(create, `{"timeout": 10}`).Code)

	assert.Equal(t, after(wait), f.acquires[0].EndAt, "it must not end while it starts")
	end := after(30 * time.Second)
	assert.Equal(t, []v1alpha1.SandboxTouchSpec{{KeepUntil: end, EndAt: end}}, f.touches)
}

func TestCreate_FullRuntimeIs429AndLeavesNoClaim(t *testing.T) {
	f := newFixture(t)
	f.onAcquire = func(ctx context.Context, report func(v1alpha1.SandboxAcquireStatus)) error {
		report(v1alpha1.SandboxAcquireStatus{Phase: v1alpha1.PhasePending})
		assert.NoError(t, ctx.Err(), "a sandbox that is starting is waited for")
		report(v1alpha1.SandboxAcquireStatus{Phase: v1alpha1.PhaseQueued, Message: "all 3 are in use"})
		return ctx.Err()
	}

	assertRefused(t, f.send(create, `{"templateID": "shell"}`), http.StatusTooManyRequests, "all 3 are in use")
	assert.Equal(t, []string{f.acquires[0].SessionID + " shell/default"}, f.ended)
}

func TestCreate_WaitsForCapacityThatIsBeingFreed(t *testing.T) {
	for code, outcome := range map[int]error{
		http.StatusCreated: nil, http.StatusTooManyRequests: &sandboxclient.NotReadyError{},
	} {
		f := newFixture(t)
		f.found.WithinLimit = true
		f.onAcquire = func(ctx context.Context, report func(v1alpha1.SandboxAcquireStatus)) error {
			report(v1alpha1.SandboxAcquireStatus{Phase: v1alpha1.PhaseQueued, ClaimUID: claimUID})
			assert.NoError(t, ctx.Err())
			return outcome
		}
		assert.Equal(t, code, f.send(create, `{"templateID": "shell"}`).Code)
		assert.Equal(t, []v1alpha1.SandboxSearchSpec{{UID: claimUID}}, f.searches)
	}
}

func TestCreate_SandboxOfACallerThatHasLeftIsEnded(t *testing.T) {
	f := newFixture(t)
	ctx, leave := context.WithCancel(t.Context())
	leave()

	f.sendWith(ctx, create, "{}")

	assert.Len(t, f.ended, 1)
}

func TestCreate_FailureNeverEndsTheSandboxOfAnotherRequest(t *testing.T) {
	timedOut := &sandboxclient.NotReadyError{}
	running := []v1alpha1.SandboxInfo{sandboxIn(v1alpha1.StateRunning)}
	for name, tc := range map[string]struct {
		acquireErr, searchErr error
		started               []v1alpha1.SandboxInfo
		wantEnded             int
	}{
		"nobody was given it":    {acquireErr: timedOut, wantEnded: 1},
		"it runs":                {acquireErr: timedOut, started: running},
		"its state is unknown":   {acquireErr: timedOut, searchErr: statusError(503, "")},
		"it has other settings":  {acquireErr: statusError(409, v1alpha1.StatusReasonDeclarationMismatch)},
		"the request is invalid": {acquireErr: statusError(422, "Invalid")},
	} {
		f := newFixture(t, tc.started...)
		f.failAcquires(tc.acquireErr)
		f.searchErr = tc.searchErr

		f.send(create, "{}", idempotencyHeader, "once")

		assert.Len(t, f.ended, tc.wantEnded, name)
	}
}
