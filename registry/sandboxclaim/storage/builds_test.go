package storage

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/callertoken"
	"github.com/altairalabs/omnia-sandboxes/internal/server/access"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/callers"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxbuild"
)

func (w *world) newBuilds(maxCount int) *sandboxbuild.Builds {
	builds, err := sandboxbuild.New(w.etcd.Scheme, w.etcd, maxCount)
	require.NoError(w.t, err)
	w.t.Cleanup(builds.Destroy)
	require.Eventually(w.t, func() bool { return builds.ReadinessCheck() == nil }, patience, time.Millisecond)
	return builds
}

func buildID(number int) string { return fmt.Sprintf("00000000-0000-0000-0000-%012d", number) }

func startBuild(w *world, ctx context.Context, id string, spec sandbox.BuildStartSpec) error {
	spec.AgentRuntime = "my-agent"
	_, err := w.StartBuild.Create(ctx, id, &sandbox.BuildStart{Spec: spec}, nil, &metav1.CreateOptions{})
	return err
}

func TestStartBuild_TakesOneRecipe_AlsoFromASecondRequest(t *testing.T) {
	w := newPermissiveWorld(t)
	id, recipe := buildID(1), sandbox.BuildStartSpec{Recipe: &sandbox.BuildRecipe{Image: "app"}}

	require.NoError(t, startBuild(w, w.agent(), id, sandbox.BuildStartSpec{Names: []string{"name"}}))
	require.NoError(t, startBuild(w, w.agent(), id, recipe))
	require.NoError(t, startBuild(w, w.agent(), id, recipe))

	build, err := w.config.Builds.Find(w.agent(), id)
	require.NoError(t, err)
	assert.Equal(t, []string{"name"}, build.Spec.Names)
	assert.Equal(t, "app", build.Spec.Recipe.Image)
	assert.Nil(t, build.Status.ExpiresAt)
	err = startBuild(w, w.agent(), id, sandbox.BuildStartSpec{Recipe: &sandbox.BuildRecipe{}})
	refused{409, "DeclarationMismatch", "choose a new UUID"}.require(t, err)
}

func TestStartBuild_Refusals(t *testing.T) {
	w := newPermissiveWorld(t)
	step := func(step sandbox.BuildStep) *sandbox.BuildRecipe {
		return &sandbox.BuildRecipe{Steps: []sandbox.BuildStep{step}}
	}
	for want, spec := range map[string]sandbox.BuildStartSpec{
		"spec.names[1]: Duplicate":         {Names: []string{"a", "a"}},
		"spec.settings: Forbidden":         {Settings: sandbox.SandboxSettings{Variables: map[string]string{"A": "1"}}},
		"spec.recipe.image: Forbidden":     {Recipe: &sandbox.BuildRecipe{Image: "a", Snapshot: "b"}},
		"spec.recipe.steps[0].instruction": {Recipe: step(sandbox.BuildStep{Instruction: "ONBUILD"})},
		"spec.recipe.steps[0].args":        {Recipe: step(sandbox.BuildStep{Instruction: "ENV", Args: []string{"A"}})},
		"spec.evictable: Forbidden":        {Evictable: true, Keep: true},
		"spec.recipe.steps[0].stage":       {Recipe: step(sandbox.BuildStep{Instruction: "FROM", Stage: 2})},
		"line 2: FROM scratch":             {Dockerfile: &sandbox.Dockerfile{Text: "FROM a\nFROM scratch"}},
		"spec.dockerfile.files: Required":  {Dockerfile: &sandbox.Dockerfile{Text: "FROM a\nCOPY b c"}},
		"spec.dockerfile.steps: Too many":  {Dockerfile: &sandbox.Dockerfile{Text: "FROM a" + strings.Repeat("\nRUN b", 501)}},
	} {
		err := startBuild(w, w.agent(), buildID(1), spec)
		assert.True(t, apierrors.IsInvalid(err), want)
		assert.ErrorContains(t, err, want)
	}
	assert.ErrorContains(t, startBuild(w, w.agent(), "mine", sandbox.BuildStartSpec{}), "UUID")
	assert.True(t, apierrors.IsForbidden(startBuild(w, w.as("stranger"), buildID(1), sandbox.BuildStartSpec{})))

	for number := range maxSnapshots {
		require.NoError(t, startBuild(w, w.agent(), buildID(number), sandbox.BuildStartSpec{}))
	}
	refused{403, "MaxSnapshots", "unfinished builds"}.require(t,
		startBuild(w, w.agent(), buildID(9), sandbox.BuildStartSpec{}))
}

func TestRemove_ARunningBuild_IsLeftToTheControllerOnlyIfItIsEvictable(t *testing.T) {
	w := newPermissiveWorld(t)
	for number, evictable := range []bool{true, false} {
		spec := sandbox.BuildStartSpec{Recipe: &sandbox.BuildRecipe{}, Evictable: evictable}
		spec.Settings.Metadata = map[string]string{"run": "first"}
		require.NoError(t, startBuild(w, w.agent(), buildID(number), spec))
		build, err := w.config.Builds.Find(w.agent(), buildID(number))
		require.NoError(t, err)
		build.Status.Phase = v1alpha1.SnapshotRunning
		require.NoError(t, w.config.Builds.Replace(w.agent(), build))

		deleted, err := removeSnapshot(w, w.agent(), "my-agent", build.Name)
		require.NoError(t, err)
		assert.True(t, deleted)

		build, err = w.config.Builds.Find(w.agent(), build.Name)
		require.NoError(t, err)
		require.Equal(t, evictable, build != nil)
		assert.True(t, build == nil || build.Status.Abandoned)
	}
}

// largeBuild takes 6 MiB of memory, as about four of the largest requests do.
var largeBuild = sandbox.BuildStartSpec{Recipe: &sandbox.BuildRecipe{Start: make([]string, 6<<16)}}

func TestStartBuild_LargeRecipes_ArePaced_AndFillTheBudget(t *testing.T) {
	w := newPermissiveWorld(t)
	builds := w.newBuilds(1000)
	w.config.Builds = builds
	w.reconfigure()
	start := func(number int, spec sandbox.BuildStartSpec) error {
		w.clock.Step(time.Hour)
		return startBuild(w, w.agent(), buildID(number), spec)
	}
	require.NoError(t, startBuild(w, w.agent(), buildID(0), largeBuild))
	require.NoError(t, startBuild(w, w.agent(), buildID(1), largeBuild))
	assert.True(t, apierrors.IsTooManyRequests(startBuild(w, w.agent(), buildID(2), largeBuild)))
	for number := 2; number < 5; number++ {
		require.NoError(t, start(number, largeBuild))
	}

	full := refused{403, "MaxSnapshots", "32 MiB in total"}
	full.require(t, start(5, largeBuild))
	require.NoError(t, start(5, sandbox.BuildStartSpec{}))
	full.require(t, start(5, largeBuild))

	for order, number := range []int{3, 1} {
		build, err := builds.Find(w.agent(), buildID(number))
		require.NoError(t, err)
		build.Status.Phase = v1alpha1.SnapshotReady
		build.Status.ExpiresAt = &metav1.Time{Time: began.Add(time.Duration(order) * time.Minute)}
		require.NoError(t, builds.Replace(w.agent(), build))
	}
	require.NoError(t, start(5, largeBuild))
	for number := range 6 {
		build, err := builds.Find(w.agent(), buildID(number))
		require.NoError(t, err)
		assert.Equal(t, number == 3, build == nil, "only the build that ended first is deleted: %d", number)
	}
}

func connectUpload(w *world, ctx context.Context, path string) error {
	_, err := w.Upload.Connect(ctx, anyClaim, &sandbox.SandboxProxyOptions{Path: path}, nil)
	return err
}

func TestBuilds_NeedAClassWithSnapshots(t *testing.T) {
	w := newWorld(t, 10)
	unavailable := refused{422, "SnapshotsUnavailable", "init --snapshots"}
	unavailable.require(t, startBuild(w, w.agent(), buildID(1), sandbox.BuildStartSpec{}))
	unavailable.require(t, connectUpload(w, w.agent(), "/my-agent/"+strings.Repeat("a", 64)))
}

func TestUploadToken_OpensOnlyItsOwnUpload(t *testing.T) {
	w := newPermissiveWorld(t)
	hash := strings.Repeat("a", 64)
	with := func(grant callertoken.Grant) context.Context {
		ctx := access.ByGateway(w.agent())
		*access.CallerOf(ctx) = access.Caller{Namespace: namespace, Runtime: "my-agent", Grant: &grant}
		return ctx
	}
	grant := callertoken.UploadGrant(namespace, "my-agent", hash, began)

	require.NoError(t, connectUpload(w, with(grant), "/my-agent/"+hash))

	assert.Equal(t, callers.ErrBeyondGrant, connectUpload(w, with(grant), "/my-agent/"+strings.Repeat("b", 64)))
	assert.ErrorContains(t, connectUpload(w, with(grant), "/other/"+hash), "only for AgentRuntime")
	assert.Equal(t, callers.ErrBeyondGrant, startBuild(w, with(grant), buildID(1), sandbox.BuildStartSpec{}))
	_, err := w.acquire(with(grant), anyClaim, &sandbox.SandboxAcquire{Spec: sandbox.SandboxAcquireSpec{AgentRuntime: "my-agent"}})
	assert.Equal(t, callers.ErrBeyondGrant, err)
	assert.True(t, grant.Expired(began.Add(time.Hour)))
	assert.Equal(t, callers.ErrBeyondGrant,
		connectUpload(w, with(callertoken.Grant{Claim: shellClaim}), "/my-agent/"+hash))
}
