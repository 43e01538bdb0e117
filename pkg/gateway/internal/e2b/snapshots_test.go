package e2b

import (
	"context"
	"net/http"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

const snapshotRoute = "POST " + sandboxURL + "/snapshots"

// snapshots is the part of the fixture that records the calls about snapshots.
type snapshots struct {
	// A test sets these.
	snapshotErr error
	stored      v1alpha1.SnapshotSearchStatus

	takes            []v1alpha1.SnapshotTakeSpec
	snapshotSearches []v1alpha1.SnapshotSearchSpec
	deleted          []string
}

func snapshotNamed(name string) v1alpha1.SnapshotInfo {
	return v1alpha1.SnapshotInfo{ID: "snap-1", Name: name, Origin: v1alpha1.SnapshotOrigin{Handle: "origin/second"}}
}

func (s *snapshots) AwaitSnapshot(_ context.Context, _ *v1alpha1.SandboxInfo,
	spec v1alpha1.SnapshotTakeSpec) (v1alpha1.SnapshotInfo, error) {
	s.takes = append(s.takes, spec)
	return snapshotNamed(spec.Name), s.snapshotErr
}

func (s *snapshots) SearchSnapshots(_ context.Context,
	spec v1alpha1.SnapshotSearchSpec) (v1alpha1.SnapshotSearchStatus, error) {
	s.snapshotSearches = append(s.snapshotSearches, spec)
	return s.stored, s.snapshotErr
}

func (s *snapshots) DeleteSnapshot(ctx context.Context, snapshot string) (bool, error) {
	if ctx.Err() == nil {
		s.deleted = append(s.deleted, snapshot)
	}
	return len(s.stored.Items) > 0, ctx.Err()
}

func TestSnapshot_IsKept_AndIdentifiedWithATag(t *testing.T) {
	for _, tc := range []struct{ body, name, answer string }{
		{`{}`, "", `{"snapshotID": "snap-1:default", "names": []}`},
		{`{"name": "a", "memory": false}`, "a", `{"snapshotID": "a:default", "names": ["a:default"]}`},
		{`{"name": "a:default"}`, "a", `{"snapshotID": "a:default", "names": ["a:default"]}`},
		{`{"name": "a:v2"}`, "a:v2", `{"snapshotID": "a:v2", "names": ["a:v2"]}`},
	} {
		f := newFixture(t, sandboxIn(v1alpha1.StateRunning))

		response := f.send(snapshotRoute, tc.body)

		assert.Equal(t, http.StatusCreated, response.Code, tc.body)
		assert.JSONEq(t, tc.answer, response.Body.String())
		assert.Equal(t, []v1alpha1.SnapshotTakeSpec{{Name: tc.name, Keep: true}}, f.takes)
	}
}

func TestSnapshotReference_LeadsBackToAnyName(t *testing.T) {
	for _, name := range []string{"a", "task__1.2", "a:v2", "a:default", "default", "snap-1"} {
		parsed, valid := parseSnapshot(referenceTo(name))
		assert.True(t, valid, name)
		assert.Equal(t, name, parsed)
	}
}

func TestSnapshot_RefusesWhatItCannotHonour(t *testing.T) {
	for body, message := range map[string]string{
		`{"memory": true}`:     "cannot keep memory",
		`{"name": "team/a"}`:   "at most 128 letters",
		`{"name": ":default"}`: "at most 128 letters",
		`{"ttl": 1}`:           "ttl",
	} {
		f := newFixture(t, sandboxIn(v1alpha1.StateRunning))
		assertRefused(t, f.send(snapshotRoute, body), http.StatusBadRequest, message)
		assert.Empty(t, f.takes, body)
	}
}

func TestSnapshotAndFork_AreRetriedOnlyIfNothingHasBegun(t *testing.T) {
	for _, route := range []string{snapshotRoute, forkRoute} {
		f := newFixture(t, sandboxIn(v1alpha1.StateRunning))
		f.snapshotErr = assert.AnError
		response := f.send(route, "{}")
		assertRefused(t, response, http.StatusServiceUnavailable, "not responding")
		assert.Equal(t, "false", response.Header().Get("Should-Retry"), route)
		assert.Empty(t, f.acquires, route)

		f.searchErr = assert.AnError
		response = f.send(route, "{}")
		assertRefused(t, response, http.StatusServiceUnavailable, "not responding")
		assert.Empty(t, response.Header().Get("Should-Retry"), route)

		assertRefused(t, newFixture(t).send(route, "{}"), http.StatusNotFound, "was not found")
	}
}

func TestListSnapshots_PassesFiltersAndPagesOn(t *testing.T) {
	f := newFixture(t)
	f.stored = v1alpha1.SnapshotSearchStatus{Items: []v1alpha1.SnapshotInfo{snapshotNamed("a")}, Continue: "next"}

	response := f.send("GET /snapshots?name=a%3Adefault&limit=2&nextToken=this&sandboxID="+sandboxID, "")

	assert.JSONEq(t, `[{"snapshotID": "a:default", "names": ["a:default"]}]`, response.Body.String())
	assert.Equal(t, "next", response.Header().Get("X-Next-Token"))
	want := v1alpha1.SnapshotSearchSpec{Snapshot: "a", ClaimUID: claimUID, Limit: 2, Continue: "this"}
	assert.Equal(t, []v1alpha1.SnapshotSearchSpec{want}, f.snapshotSearches)
}

func TestListSnapshots_NeverIgnoresAFilter(t *testing.T) {
	f := newFixture(t)
	for _, query := range []string{"name=", "name=:default", "name=team/a", "sandboxID=", "sandboxID=unknown"} {
		assert.JSONEq(t, "[]", f.send("GET /snapshots?"+query, "").Body.String(), query)
	}
	for _, query := range []string{"tag=a", "name=a&name=b", "limit=many", "name=%zz"} {
		assert.Equal(t, http.StatusBadRequest, f.send("GET /snapshots?"+query, "").Code, query)
	}
	assert.Empty(t, f.snapshotSearches)
}

func TestDeleteSnapshot_Is204OnlyIfThereWasOne(t *testing.T) {
	f := newFixture(t)
	assertRefused(t, f.send("DELETE /templates/a", ""), http.StatusNotFound, "was not found")
	f.stored.Items = []v1alpha1.SnapshotInfo{snapshotNamed("")}
	assert.Equal(t, http.StatusNoContent, f.send("DELETE /templates/snap-1%3Adefault", "").Code)
	assertRefused(t, f.send("DELETE /templates/team%2Fa", ""), http.StatusNotFound, "was not found")
	assert.Equal(t, []string{"a", "snap-1"}, f.deleted)
}

func TestCreate_TemplateIsFirstASandboxOfTheToolRegistry(t *testing.T) {
	f := newFixture(t)
	f.stored.Items = []v1alpha1.SnapshotInfo{snapshotNamed("shell")}

	require.Equal(t, http.StatusCreated, f.send(create, `{"templateID": "shell"}`).Code)

	assert.Empty(t, f.acquires[0].Settings.Snapshot)
	assert.Empty(t, f.snapshotSearches)
}

func TestCreate_TemplateIsOtherwiseASnapshot_WhoseOriginNamesTheSandbox(t *testing.T) {
	for template, want := range map[string]struct {
		snapshot string
		acquires int
	}{
		"prepared": {"prepared", 2}, "shell:default": {"shell", 1}, "snap-1:default": {"snap-1", 1}, "a_b": {"a_b", 1},
	} {
		f := newFixture(t)
		f.stored.Items = []v1alpha1.SnapshotInfo{snapshotNamed(want.snapshot)}
		f.onAcquire = func(context.Context, func(v1alpha1.SandboxAcquireStatus)) error {
			if len(f.acquires) < want.acquires {
				return statusError(422, v1alpha1.StatusReasonUnknownSandbox)
			}
			return nil
		}

		response := f.send(create, `{"templateID": "`+template+`", "metadata": {"a": "b"}}`)

		require.Equal(t, http.StatusCreated, response.Code, template)
		require.Len(t, f.acquires, want.acquires, template)
		last := f.acquires[want.acquires-1]
		assert.Equal(t, "origin/default", last.Handle)
		assert.Equal(t, &v1alpha1.SandboxSettings{Snapshot: want.snapshot, Metadata: map[string]string{"a": "b"}},
			last.Settings)
		assert.Equal(t, []v1alpha1.SnapshotSearchSpec{{Snapshot: want.snapshot}}, f.snapshotSearches)
		assert.Empty(t, f.ended)
	}
}

func TestCreate_UnknownTemplate_Is404UnlessTheSearchFails(t *testing.T) {
	for _, tc := range []struct {
		err  error
		want int
	}{
		{nil, http.StatusNotFound},
		{assert.AnError, http.StatusServiceUnavailable},
	} {
		f := newFixture(t)
		f.snapshotErr = tc.err
		assert.Equal(t, tc.want, f.send(create, `{"templateID": "a:default"}`).Code, tc.err)
		assert.Empty(t, f.acquires)
	}
}
