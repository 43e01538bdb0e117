package projectversion

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/recordstore"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/recordstore/recordtest"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/registrytest"
)

// sync promotes into the project that the URL names, from a claim whose UID is that name too.
func (r *replica) sync() *PromoteREST {
	return r.versions.Action("sync", func(_ context.Context, name string, _ types.UID) (Source, error) {
		return Source{UID: types.UID(name), Describe: func() (v1alpha1.ProjectVersionSpec, error) {
			return v1alpha1.ProjectVersionSpec{
				Project: name, Cause: v1alpha1.CauseAsked, AgentRuntime: "agent", Directory: "sandboxes/box",
				Volume:   v1alpha1.WorkspaceVolume{ClaimName: "content"},
				ClaimRef: &v1alpha1.ClaimReference{UID: types.UID(name)},
			}, nil
		}}, nil
	})
}

type asked = sandbox.SandboxSyncSpec

var preview = asked{PromotionOptions: sandbox.PromotionOptions{Preview: true}}

func call(ctx context.Context, action *PromoteREST, name string, spec asked, wait int32) (sandbox.SandboxSyncStatus, error) {
	spec.WaitSeconds = &wait
	body := &sandbox.SandboxSync{Spec: spec}
	_, err := action.Create(ctx, name, body, nil, &metav1.CreateOptions{})
	return body.Status, err
}

func (r *replica) starts(action *PromoteREST, name string, spec asked) *sandbox.ProjectVersion {
	r.t.Helper()
	status, err := call(r.admin(), action, name, spec, 0)
	require.NoError(r.t, err)
	version, err := r.versions.get(r.admin(), status.Version)
	require.NoError(r.t, err)
	return version
}

// ends writes the end of a promotion, as the controller does.
func (r *replica) ends(name string, phase sandbox.PromotionPhase, added int32) string {
	r.t.Helper()
	require.NoError(r.t, recordtest.Change(recordstore.ByServer(r.admin(), r.versions.REST), r.versions.REST, name,
		func(v *sandbox.ProjectVersion) {
			v.Status.Phase, v.Status.Added, v.Status.EndedAt = phase, added, &metav1.MicroTime{Time: r.clock.Now()}
		}))
	return name
}

func (r *replica) deletes(name string) string {
	r.t.Helper()
	_, _, err := r.versions.Delete(r.admin(), name, rest.ValidateAllObjectFunc, &metav1.DeleteOptions{})
	require.NoError(r.t, err)
	return name
}

func TestPromote_AtOnceOnTwoReplicas_EachGetsTheNextNumber(t *testing.T) {
	store := registrytest.NewStore(server)
	replicas := []*replica{newReplica(t, store), newReplica(t, store)}
	numbers := make([]string, 8)
	var wg sync.WaitGroup
	for i := range numbers {
		wg.Go(func() {
			status, err := call(replicas[i%2].admin(), replicas[i%2].sync(), "a/x", asked{}, 0)
			assert.NoError(t, err)
			numbers[i] = status.Version[strings.LastIndex(status.Version, "-")+1:]
		})
	}
	waittest.Call(t, wg.Wait)
	assert.ElementsMatch(t, strings.Fields("1 2 3 4 5 6 7 8"), numbers)
	r := replicas[0]
	for _, project := range []string{"b/x", ".My Project_", "日本語", strings.Repeat("a", 300)} {
		assert.Zero(t, r.starts(r.sync(), project, preview).Spec.Number, project)
		assert.EqualValues(t, 1, r.starts(r.sync(), project, asked{}).Spec.Number, project)
	}
}

func TestPromote_Waits(t *testing.T) {
	for name, tt := range map[string]struct {
		meanwhile func(r *replica, version string, hangUp func())
		phase     sandbox.PromotionPhase
		retry     int32
	}{
		"until it has ended":        {func(r *replica, version string, _ func()) { r.ends(version, "Refused", 0) }, "Refused", 0},
		"until the wait is over":    {func(r *replica, _ string, _ func()) { r.clock.Step(v1alpha1.MaxWaitSeconds * time.Second) }, "Waiting", 1},
		"until the server stops":    {func(r *replica, _ string, _ func()) { r.versions.Close() }, "Waiting", 1},
		"until the caller hangs up": {func(_ *replica, _ string, hangUp func()) { hangUp() }, "Waiting", 1},
		"until it is deleted":       {func(r *replica, version string, _ func()) { r.deletes(version) }, "Waiting", 1},
	} {
		t.Run(name, func(t *testing.T) {
			r := alone(t)
			version, out := r.starts(r.sync(), "x", preview).Name, make(chan sandbox.SandboxSyncStatus, 1)
			ctx, hangUp := context.WithCancel(r.admin())
			defer hangUp()
			go func() {
				status, err := call(ctx, r.sync(), "x", asked{Version: version}, 3600)
				assert.NoError(t, err)
				out <- status
			}()
			require.Eventually(t, r.clock.HasWaiters, patience, time.Millisecond)
			tt.meanwhile(r, version, hangUp)
			require.Eventually(t, func() bool { return len(out) > 0 }, patience, time.Millisecond)
			got := <-out
			assert.Equal(t, []any{version, tt.phase, tt.retry}, []any{got.Version, got.Phase, got.RetryAfterSeconds})
		})
	}
}

func TestPromote_TooManyCallsWait_IsToldToAskAgain(t *testing.T) {
	r := alone(t)
	for range recordstore.MaxWaiting / 2 {
		require.True(t, r.versions.waits.Waiting.Take("agents"))
	}
	ctx, cancel := context.WithTimeout(r.admin(), patience)
	defer cancel()
	got, err := call(ctx, r.sync(), "x", asked{}, 25)
	require.NoError(t, err)
	require.NoError(t, ctx.Err(), "it has waited")
	assert.Positive(t, got.RetryAfterSeconds)
}

func TestPromote_TooManyVersions_IsRefused(t *testing.T) {
	for says, tt := range map[string]struct {
		count int
		phase sandbox.PromotionPhase
	}{"50 are waiting (at most 50): try again later": {maxInLine, "Waiting"}, "2000 ProjectVersions (at most 2000)": {maxVersions, "Completed"}} {
		r := alone(t)
		var wg sync.WaitGroup
		for i := range tt.count - 1 {
			wg.Go(func() {
				version := &sandbox.ProjectVersion{ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprint(i)}, Status: sandbox.ProjectVersionStatus{Phase: tt.phase}}
				_, err := r.versions.Create(recordstore.ByServer(r.admin(), r.versions.REST), version, nil,
					&metav1.CreateOptions{})
				assert.NoError(t, err)
			})
		}
		waittest.Call(t, wg.Wait)
		last := r.starts(r.sync(), "x", asked{})
		_, err := call(r.admin(), r.sync(), "x", preview, 0)
		recordtest.RequireRefused(t, err, 429, "MaxPromotions", says)
		assert.Equal(t, last.UID, r.starts(r.sync(), "x", asked{Version: last.Name}).UID, "waiting on needs no room")
		_, err = call(request.WithNamespace(r.admin(), "other"), r.sync(), "x", asked{}, 0)
		require.NoError(t, err)
	}
}

func TestPromote_VersionsTakeTooMuchMemory_IsRefused(t *testing.T) {
	r := alone(t)
	for i := range 32 {
		version := &sandbox.ProjectVersion{ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprint(i)}}
		version.Spec.Paths = []string{strings.Repeat("a", 1<<20)}
		_, err := r.versions.Create(recordstore.ByServer(r.admin(), r.versions.REST), version, nil,
			&metav1.CreateOptions{})
		require.NoError(t, err)
	}
	_, err := call(r.admin(), r.sync(), "x", preview, 0)
	recordtest.RequireRefused(t, err, 429, "MaxPromotions", "may take 32 MiB")
}

func TestPromote_ABadBodyOrADryRun_WritesNothing(t *testing.T) {
	r := alone(t)
	deny := func(context.Context, runtime.Object) error { return apierrors.NewBadRequest("a policy denies it") }
	for says, body := range map[string]runtime.Object{
		"leave it empty or make it the same": &sandbox.SandboxSync{ObjectMeta: metav1.ObjectMeta{Name: "y"}},
		"spec.version: Invalid value":        &sandbox.SandboxSync{Spec: asked{Version: "/"}},
		"a policy denies it":                 &sandbox.SandboxSync{},
	} {
		_, err := r.sync().Create(r.admin(), "x", body, deny, &metav1.CreateOptions{})
		require.ErrorContains(t, err, says)
	}
	_, err := r.sync().Create(r.admin(), "x", &sandbox.SandboxSync{}, nil, &metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
	require.NoError(t, err)
	stored, err := r.versions.All(r.admin())
	require.NoError(t, err)
	assert.Empty(t, stored)
}

func TestRetryAndUndo_FollowTheirVersion(t *testing.T) {
	r := alone(t)
	first := r.starts(r.sync(), "x", asked{})
	how := sandbox.PromotionOptions{Expect: "9f", Conflicts: sandbox.ConflictsKeepBoth, Exclude: []string{".env"}}
	retry := r.starts(r.versions.Retry(), r.ends(first.Name, "Refused", 0), asked{PromotionOptions: how, UID: first.UID})
	want := first.Spec
	want.Number, want.Cause, want.PromotionOptions, want.Of = 2, sandbox.CauseRetry, how, &sandbox.VersionReference{Name: first.Name, UID: first.UID}
	assert.Equal(t, want, retry.Spec)

	undo := r.starts(r.versions.Undo(), r.ends(retry.Name, "Completed", 1), asked{PromotionOptions: how})
	want.Number, want.Cause, want.Directory, want.ClaimRef, want.Of = 3, sandbox.CauseUndo, "", nil, &sandbox.VersionReference{Name: retry.Name, UID: retry.UID}
	want.AgentRuntime = ""
	assert.Equal(t, want, undo.Spec)
	assert.Equal(t, undo.UID, r.starts(r.versions.Undo(), retry.Name, asked{Version: undo.Name}).UID)

	_, err := call(r.admin(), r.versions.Undo(), first.Name, asked{Version: undo.Name}, 0)
	recordtest.RequireRefused(t, err, 404, "NotFound", undo.Name)
	_, err = call(r.admin(), r.versions.Undo(), retry.Name, asked{UID: first.UID}, 0)
	recordtest.RequireRefused(t, err, 409, "Conflict", "its UID does not match spec.uid: read it again")
}

func TestRetryAndUndo_OfOtherVersions_AreRefused(t *testing.T) {
	r := alone(t)
	ended := func(spec asked, phase sandbox.PromotionPhase, added int32) string {
		return r.ends(r.starts(r.sync(), "x", spec).Name, phase, added)
	}
	for situation, name := range map[string]string{
		"it waits":                 r.starts(r.sync(), "x", asked{}).Name,
		"it changed nothing":       ended(asked{}, "Completed", 0),
		"a preview":                ended(preview, "Completed", 1),
		"a preview that failed":    ended(preview, "Failed", 0),
		"an undo that was refused": r.ends(r.starts(r.versions.Undo(), ended(asked{}, "Completed", 1), asked{}).Name, "Refused", 1),
		"Completed, and deleted":   r.deletes(ended(asked{}, "Completed", 1)),
		"Failed, and deleted":      r.deletes(ended(asked{}, "Failed", 0)),
	} {
		t.Run(situation, func(t *testing.T) {
			_, err := call(r.admin(), r.versions.Undo(), name, asked{}, 0)
			recordtest.RequireRefused(t, err, 409, "NotUndoable", "name a Completed version that has changed files")
			_, err = call(r.admin(), r.versions.Retry(), name, asked{}, 0)
			recordtest.RequireRefused(t, err, 409, "NotRetriable",
				"name a promotion of a sandbox's work that Failed, was Refused or is PartlyPromoted")
		})
	}
}

func TestRetry_WithoutExclude_LeavesOutWhatItsVersionDid(t *testing.T) {
	r := alone(t)
	first := r.starts(r.sync(), "x", asked{PromotionOptions: sandbox.PromotionOptions{Exclude: []string{".env"}}})
	retry := r.starts(r.versions.Retry(), r.ends(first.Name, "Refused", 0), asked{})
	assert.Equal(t, []string{".env"}, retry.Spec.Exclude)
}
