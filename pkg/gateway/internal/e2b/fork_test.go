package e2b

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
)

const forkRoute = "POST " + sandboxURL + "/fork"

func TestFork_ReturnsOneSandboxByDefault(t *testing.T) {
	f := newFixture(t, sandboxIn(v1alpha1.StateRunning))

	response := f.send(forkRoute, "{}")

	require.Equal(t, http.StatusCreated, response.Code)
	assert.JSONEq(t, `[{"sandbox": {
		"sandboxID": "`+sandboxID+`", "templateID": "shell", "clientID": "omnia", "envdVersion": "`+envdVersion+`",
		"domain": "previews.example.com", "envdAccessToken": "token", "trafficAccessToken": "token"
	}}]`, response.Body.String())
	assert.Equal(t, v1alpha1.SandboxAcquireSpec{
		SessionID: f.acquires[0].SessionID, Handle: "origin/default", Fork: true,
		Settings:   &v1alpha1.SandboxSettings{Snapshot: f.takes[0].Name},
		IssueToken: true, EndAt: after(5 * time.Minute), KeepUntil: after(5 * time.Minute),
	}, f.acquires[0])
}

func TestFork_StartsAllAtOnceFromOneSnapshot_AndTheirTimeoutsCountFromTheLast(t *testing.T) {
	f := newFixture(t, sandboxIn(v1alpha1.StateRunning))
	var starting sync.WaitGroup
	starting.Add(3)
	f.onAcquire = func(context.Context, func(v1alpha1.SandboxAcquireStatus)) error {
		starting.Done()
		starting.Wait()
		assert.Empty(t, f.deleted)
		f.clock.Step(10 * time.Second)
		return nil
	}

	waittest.Call(t, func() { f.send(forkRoute, `{"count": 3, "timeout": 5}`, idempotencyHeader, "same") })

	assert.Equal(t, []v1alpha1.SnapshotTakeSpec{{Name: f.takes[0].Name, TTLSeconds: 3600}}, f.takes)
	assert.Equal(t, []string{"snap-1"}, f.deleted)
	sessions := map[string]bool{}
	for _, spec := range f.acquires {
		sessions[spec.SessionID] = true
		assert.True(t, after(wait).Before(spec.EndAt), "it must not end while another starts")
	}
	assert.Len(t, sessions, 3)
	end := after(35 * time.Second)
	assert.Equal(t, slices.Repeat([]v1alpha1.SandboxTouchSpec{{KeepUntil: end, EndAt: end}}, 3), f.touches)
	assert.Empty(t, f.ended)
}

func TestFork_OneThatFails_IsReportedAndEnded_AndTheOthersStay(t *testing.T) {
	f := newFixture(t, sandboxIn(v1alpha1.StateRunning))
	var started atomic.Int32
	f.onAcquire = func(ctx context.Context, report func(v1alpha1.SandboxAcquireStatus)) error {
		if started.Add(1) > 2 {
			report(v1alpha1.SandboxAcquireStatus{Phase: v1alpha1.PhaseQueued, Message: "all 3 are in use"})
		}
		return ctx.Err()
	}

	response := f.send(forkRoute, `{"count": 3}`)

	require.Equal(t, http.StatusCreated, response.Code)
	var results []forkResult
	require.NoError(t, json.Unmarshal(response.Body.Bytes(), &results))
	require.Len(t, results, 3)
	failed := slices.DeleteFunc(results, func(r forkResult) bool { return r.Sandbox != nil && r.Error == nil })
	assert.Equal(t, []forkResult{{Error: &apiError{Code: 429, Message: "all 3 are in use"}}}, failed)
	assert.Len(t, f.ended, 1)
	assert.Equal(t, []string{"snap-1"}, f.deleted)
}

func TestFork_CallerLeaves_NoForkAndNoSnapshotStays(t *testing.T) {
	f := newFixture(t, sandboxIn(v1alpha1.StateRunning))
	ctx, leave := context.WithCancel(t.Context())
	f.onTouch = func() error {
		leave()
		return nil
	}

	f.sendWith(ctx, forkRoute, `{"count": 2}`)

	assert.ElementsMatch(t,
		[]string{f.acquires[0].SessionID + " origin/default", f.acquires[1].SessionID + " origin/default"}, f.ended)
	assert.Equal(t, []string{"snap-1"}, f.deleted)
}

func TestFork_BadInput_TakesNoSnapshot(t *testing.T) {
	for body, message := range map[string]string{
		`{"count": 0}`:     "count is 0",
		`{"count": 101}`:   "from 1 to 100",
		`{"timeout": -1}`:  "timeout is -1",
		`{"memory": true}`: "memory",
	} {
		f := newFixture(t, sandboxIn(v1alpha1.StateRunning))
		assertRefused(t, f.send(forkRoute, body), http.StatusBadRequest, message)
		assert.Empty(t, f.takes, body)
	}
}

func TestFork_InterruptedSnapshot_IsDeletedByItsName(t *testing.T) {
	f := newFixture(t, sandboxIn(v1alpha1.StateRunning))
	f.snapshotErr = context.Canceled
	f.send(forkRoute, "{}")
	assert.Equal(t, []string{f.takes[0].Name}, f.deleted)
}
