package sweeper

import (
	"context"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"sigs.k8s.io/controller-runtime/pkg/client"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

const (
	retention = 10 * time.Hour
	// never is after how many hours a test takes a record to stay for good.
	never        = 24
	deleteRecord = "delete WorkspaceDirectory"
)

// world is the sweeper, and the record a, whose claim has just ended.
type world struct {
	*setuptest.World
	r     *Reconciler
	asked int
}

// newWorld has a session-api that gives these answers, and then repeats the last.
func newWorld(t *testing.T, sessionURL string, answers ...Answer) *world {
	t.Helper()
	workspace := setuptest.Workspace()
	workspace.Status.Services = []omniav1alpha1.ServiceGroup{{Name: "default", SessionURL: sessionURL}}
	w := &world{World: setuptest.New(t, workspace, setuptest.Record("a"))}
	w.Workspaces.SessionRetention = retention
	w.r = &Reconciler{Clusters: w.Clusters, ask: func(_ context.Context, url, id string) (Answer, error) {
		assert.Equal(t, []string{sessionURL, "session-of-a"}, []string{url, id})
		w.asked++
		if answer := answers[min(w.asked, len(answers))-1]; answer != Unanswered {
			return answer, nil
		}
		return Unanswered, assert.AnError
	}}
	w.Settle(w.r, "a")
	return w
}

func (w *world) record() *v1alpha1.WorkspaceDirectory {
	w.Helper()
	record := &v1alpha1.WorkspaceDirectory{}
	require.True(w, w.Read("a", record))
	return record
}

// hoursUntilDeleted follows the requeues.
func (w *world) hoursUntilDeleted() int {
	w.Helper()
	for {
		after := w.Settle(w.r, "a").RequeueAfter
		if hours := int(w.Now.Since(setuptest.Began).Hours()); w.record().DeletionTimestamp != nil || hours >= never {
			return hours
		}
		require.Positive(w, after)
		w.Now.Step(after)
	}
}

func TestSweeper_AsksEveryHour_AndDeletesByTheAnswers(t *testing.T) {
	type answers = []Answer
	for name, tt := range map[string]struct {
		answers answers
		hours   int
	}{
		"held: stays":                        {answers{Held}, never},
		"no answer: stays":                   {answers{Unanswered}, never},
		"unknowable: after the retention":    {answers{Unknowable}, 10},
		"missing: the third time":            {answers{Missing}, 3},
		"held in between: counted anew":      {answers{Missing, Missing, Held, Missing}, 6},
		"no answer in between: not counted":  {answers{Missing, Unanswered, Missing}, 4},
		"an outage that ends: stays":         {append(slices.Repeat(answers{Doubtful}, 9), Held), never},
		"held for long: retained since then": {append(slices.Repeat(answers{Held}, 10), Doubtful), 20},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, "http://sessions", tt.answers...)
			assert.Equal(t, tt.hours, w.hoursUntilDeleted())
			assert.Equal(t, tt.hours, w.asked)
		})
	}
}

func TestSweeper_SessionAPIAnswers404ForEverything_NothingGoesEarly(t *testing.T) {
	for answersAt, hours := range map[string]int{"/readyz": 10, "/nothing": never} {
		mux := http.NewServeMux()
		mux.HandleFunc(answersAt, func(http.ResponseWriter, *http.Request) {})
		server := httptest.NewServer(mux)
		t.Cleanup(server.Close)
		w := newWorld(t, server.URL)
		w.r.ask = NewSessionAPI().Ask
		assert.Equal(t, hours, w.hoursUntilDeleted(), answersAt)
	}
}

func TestSweeper_WithoutSessionAPI(t *testing.T) {
	for name, tt := range map[string]struct {
		before func(*world)
		hours  int
	}{
		"after the retention":               {func(*world) {}, 10},
		"a new leader: no later":            {func(w *world) { w.Now.Step(90 * time.Minute); w.r = &Reconciler{Clusters: w.Clusters} }, 10},
		"a restored store: retained anew":   {func(w *world) { w.Now.Step(12 * time.Hour); w.r.StoreSince = w.Now.Now() }, 22},
		"the runtime cannot be read: stays": {func(w *world) { w.Fails["get AgentRuntime"] = assert.AnError }, never},
		"a promotion needs its files: stays": {func(w *world) {
			spec := v1alpha1.ProjectVersionSpec{Project: setuptest.Project, Directory: "sessions/a"}
			w.Create(workspacerules.NextVersion(setuptest.Namespace, spec, nil, setuptest.Began))
		}, never},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, "")
			tt.before(w)
			assert.Equal(t, tt.hours, w.hoursUntilDeleted())
		})
	}
}

func TestSweeper_ANewClaim_Wins(t *testing.T) {
	acquire := func(w *world) {
		w.Create(setuptest.Claim("a"))
		setuptest.Update(w.World, "a", w.record(), func(record *v1alpha1.WorkspaceDirectory) { record.Status.ClaimUID = "new" })
	}
	for name, meanwhile := range map[string]func(*world){
		"in the cache":             acquire,
		"not yet in the cache":     func(w *world) { acquire(w); w.Lags["SandboxClaim a"] = nil },
		"just before the deletion": func(w *world) { w.Before[deleteRecord] = func(client.Object) { acquire(w) } },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, "")
			w.Now.Step(retention)
			meanwhile(w)
			assert.Zero(t, w.Settle(w.r, "a"))
			assert.Nil(t, w.record().DeletionTimestamp)
			w.Delete("a", &v1alpha1.SandboxClaim{})
			clear(w.Before)
			assert.Equal(t, 20, w.hoursUntilDeleted(), "the retention begins when that claim ends")
		})
	}
}

func TestSweeper_ACallFails_TheRecordStays_AndItIsTriedAgain(t *testing.T) {
	for _, call := range []string{"confirm", "read SandboxClaim", deleteRecord} {
		w := newWorld(t, "")
		w.r.Confirm = func(context.Context) error { return w.Fails["confirm"] }
		w.Fails[call] = assert.AnError
		w.Now.Step(retention)
		_, _, err := w.Reconcile(w.r, "a")
		require.ErrorIs(t, err, assert.AnError, call)
		assert.Nil(t, w.record().DeletionTimestamp, call)
		clear(w.Fails)
		assert.Equal(t, 10, w.hoursUntilDeleted(), call)
	}
}
