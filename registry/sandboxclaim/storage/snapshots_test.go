package storage

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/registry/rest"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/sandboxspec"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/internal/server/access"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/callers"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxsnapshot"
)

const maxSnapshots = 3

func (w *world) newSnapshots() *sandboxsnapshot.Snapshots {
	snapshots, err := sandboxsnapshot.New(w.etcd.Scheme, w.etcd, w.clock, maxSnapshots)
	require.NoError(w.t, err)
	w.t.Cleanup(snapshots.Destroy)
	require.Eventually(w.t, func() bool { return snapshots.ReadinessCheck() == nil }, patience, time.Millisecond)
	return snapshots
}

// withSnapshotOrigin has a Bound claim of the session s with these settings, in a class with snapshots.
func withSnapshotOrigin(t *testing.T, settings sandbox.SandboxSettings) *world {
	w := newPermissiveWorld(t)
	w.config.Sandboxes = func(ctx context.Context, _ string) (*v1alpha1.Sandbox, error) {
		class, _, err := w.config.Classes(ctx, namespace, v1alpha1.ClassReference{}, txn.FromStore)
		class = sandboxspec.WithSettings(class,
			*restutil.Convert(&settings, v1alpha1.Convert_sandbox_SandboxSettings_To_v1alpha1_SandboxSettings))
		return &v1alpha1.Sandbox{Spec: v1alpha1.SandboxSpec{Class: *class}}, err
	}
	w.reconfigure()
	_, err := w.acquire(w.agent(), anyClaim, acquireWith("s", settings))
	require.NoError(t, err)
	w.becomes(shellClaim, sandbox.PhaseBound, v1alpha1.ReasonSandboxReady, "")
	w.set(shellClaim, func(s *sandbox.SandboxClaimStatus) { s.SandboxName = "box" })
	return w
}

func (w *world) take(ctx context.Context, requestID, name string) (*sandbox.SnapshotInfo, error) {
	body := &sandbox.SnapshotTake{Spec: sandbox.SnapshotTakeSpec{RequestID: requestID, Name: name, WaitSeconds: new(int32(0))}}
	_, err := w.TakeSnapshot.Create(ctx, shellClaim, body, nil, &metav1.CreateOptions{})
	return body.Status, err
}

// finishes makes a snapshot Ready, as the controller does.
func finishes(w *world, id string) {
	ready := rest.DefaultUpdatedObjectInfo(nil, func(_ context.Context, _, old runtime.Object) (runtime.Object, error) {
		next := old.DeepCopyObject().(*sandbox.SandboxSnapshot)
		next.Status = sandbox.SandboxSnapshotStatus{Phase: "Ready", ImageID: "sha256:1", TakenAt: &metav1.Time{Time: began}}
		return next, nil
	})
	_, _, err := w.config.Snapshots.Update(access.ByServer(sandboxclaim.WithoutSubresource(w.agent())), id, ready, nil,
		rest.ValidateAllObjectUpdateFunc, false, &metav1.UpdateOptions{})
	require.NoError(w.t, err)
}

// taken returns the ID of a new Ready snapshot.
func (w *world) taken(requestID, name string) string {
	w.t.Helper()
	w.clock.Step(time.Second)
	info, err := w.take(w.agent(), requestID, name)
	require.NoError(w.t, err)
	finishes(w, info.ID)
	return info.ID
}

func listSnapshots(w *world, ctx context.Context,
	spec sandbox.SnapshotSearchSpec) (ids []string, next string, err error) {
	body := &sandbox.SnapshotSearch{Spec: spec}
	_, err = w.SearchSnapshots.Create(ctx, anyClaim, body, nil, &metav1.CreateOptions{})
	for _, info := range body.Status.Items {
		ids = append(ids, info.ID)
	}
	return ids, body.Status.Continue, err
}

func removeSnapshot(w *world, ctx context.Context, runtimeName, snapshot string) (bool, error) {
	body := &sandbox.SnapshotRemove{Spec: sandbox.SnapshotRemoveSpec{AgentRuntime: runtimeName, Snapshot: snapshot}}
	_, err := w.RemoveSnapshot.Create(ctx, anyClaim, body, nil, &metav1.CreateOptions{})
	return body.Status.Deleted, err
}

// startsFrom acquires a session's sandbox, and returns its claim.
func startsFrom(w *world, body *sandbox.SandboxAcquire) *sandbox.SandboxClaim {
	w.t.Helper()
	got, err := w.acquire(w.agent(), anyClaim, body)
	require.NoError(w.t, err)
	require.Equal(w.t, body.Spec.Settings.Snapshot, got.Settings.Snapshot, "the answer confirms it")
	return w.get(got.ClaimName)
}

func TestTake_Repeated_IsAboutTheSameSnapshot_UntilThatIsDeleted(t *testing.T) {
	w := withSnapshotOrigin(t, sandbox.SandboxSettings{})
	first, err := w.take(w.agent(), "one", "base")
	require.NoError(t, err)
	assert.EqualValues(t, v1alpha1.SnapshotPending, first.Phase)
	again, err := w.take(w.agent(), "one", "")
	require.NoError(t, err)
	assert.Equal(t, first.ID, again.ID)
	assert.Equal(t, "base", again.Name)

	deleted, err := removeSnapshot(w, w.agent(), "my-agent", "base")
	require.NoError(t, err)
	assert.False(t, deleted, "it does not have the name yet")
	_, err = removeSnapshot(w, w.agent(), "my-agent", first.ID)
	require.NoError(t, err)
	_, err = w.take(w.agent(), "one", "")
	refused{404, "SnapshotNotFound", "deleted before it was finished"}.require(t, err)
}

func TestTake_IsRefused_WithTheRemedy(t *testing.T) {
	w := withSnapshotOrigin(t, sandbox.SandboxSettings{})
	id := lifecycle.SnapshotID(&v1alpha1.SandboxClaim{}, "any")
	for name, says := range map[string]string{"two words": "only letters", id: "has the form of a snapshot's ID"} {
		_, err := w.take(w.agent(), "bad", name)
		refused{422, "Invalid", says}.require(t, err)
	}
	_, err := w.take(w.agent(), "", "")
	refused{422, "Invalid", "spec.requestID"}.require(t, err)

	for _, requestID := range []string{"1", "2", "3"} {
		w.taken(requestID, "")
	}
	_, err = w.take(w.agent(), "4", "")
	refused{403, "MaxSnapshots", "--snapshot-namespace-count"}.require(t, err)

	w.becomes(shellClaim, sandbox.PhasePending, v1alpha1.ReasonPodNotReady, "")
	_, err = w.take(w.agent(), "5", "")
	refused{409, "NotBound", "acquire it and wait"}.require(t, err)
}

func TestSnapshots_AreClosedToAnotherRuntime_ALaterOneOfTheSameName_AndASandboxsToken(t *testing.T) {
	w := withSnapshotOrigin(t, sandbox.SandboxSettings{})
	id := w.taken("one", "base")
	other := w.runtimes["my-agent"].DeepCopy()
	other.Name = "other"
	other.UID = "other-uid"
	w.runtimes["other"] = other
	stranger := w.as("other-facade")

	_, err := w.take(stranger, "two", "")
	requireStatus(t, err, 403, metav1.StatusReasonForbidden)
	_, _, err = listSnapshots(w, stranger, sandbox.SnapshotSearchSpec{AgentRuntime: "my-agent"})
	requireStatus(t, err, 403, metav1.StatusReasonForbidden)
	_, err = removeSnapshot(w, stranger, "my-agent", id)
	requireStatus(t, err, 403, metav1.StatusReasonForbidden)

	w.runtimes["my-agent"].UID = "later-uid"
	for name, ctx := range map[string]context.Context{"other": stranger, "my-agent": w.agent()} {
		ids, _, err := listSnapshots(w, ctx, sandbox.SnapshotSearchSpec{AgentRuntime: name})
		require.NoError(t, err)
		assert.Empty(t, ids, name)
		deleted, err := removeSnapshot(w, ctx, name, id)
		require.NoError(t, err)
		assert.False(t, deleted, name)
		body := acquireWith("new", sandbox.SandboxSettings{Snapshot: id})
		body.Spec.AgentRuntime = name
		_, err = w.acquire(ctx, anyClaim, body)
		refused{404, "SnapshotNotFound", id}.require(t, err)
	}

	w, grants := withGrants(t)
	_, err = w.take(grants["token"], "one", "")
	assert.Equal(t, callers.ErrBeyondGrant, err)
	_, _, err = listSnapshots(w, grants["token"], sandbox.SnapshotSearchSpec{AgentRuntime: "my-agent"})
	assert.Equal(t, callers.ErrBeyondGrant, err)
	_, err = removeSnapshot(w, grants["token"], "my-agent", id)
	assert.Equal(t, callers.ErrBeyondGrant, err)
}

func TestSnapshotName_MovesToTheNewest_ButAReplacementKeepsItsSnapshot(t *testing.T) {
	w := withSnapshotOrigin(t, sandbox.SandboxSettings{})
	older, unnamed := w.taken("one", "base"), w.taken("two", "")
	first := startsFrom(w, acquireWith("first", sandbox.SandboxSettings{Snapshot: "base"}))
	newer := w.taken("three", "base")
	assert.Equal(t, newer,
		startsFrom(w, acquireWith("second", sandbox.SandboxSettings{Snapshot: "base"})).Spec.SnapshotRef.Name)

	ids, next, err := listSnapshots(w, w.agent(), sandbox.SnapshotSearchSpec{AgentRuntime: "my-agent", Limit: 1})
	require.NoError(t, err)
	assert.Equal(t, []string{newer}, ids)
	ids, next, err = listSnapshots(w, w.agent(), sandbox.SnapshotSearchSpec{AgentRuntime: "my-agent", Continue: next})
	require.NoError(t, err)
	assert.Equal(t, []string{unnamed}, ids)
	assert.Empty(t, next)

	_, err = removeSnapshot(w, w.agent(), "my-agent", "base")
	require.NoError(t, err)
	_, err = w.acquire(w.agent(), anyClaim, acquireWith("third", sandbox.SandboxSettings{Snapshot: "base"}))
	refused{404, "SnapshotNotFound", `no snapshot "base"`}.require(t, err)

	w.becomes(first.Name, sandbox.PhaseFailed, v1alpha1.ReasonSandboxNeverReady, "")
	replacement := startsFrom(w, acquireWith("first", sandbox.SandboxSettings{Snapshot: "base"}))
	assert.NotEqual(t, first.UID, replacement.UID)
	assert.Equal(t, older, replacement.Spec.SnapshotRef.Name)
}

func TestAcquire_WhileItsSnapshotIsDeleted_CreatesNoClaim(t *testing.T) {
	w := withSnapshotOrigin(t, sandbox.SandboxSettings{})
	id := w.taken("one", "")
	w.config.Keys = onCall(w.config.Keys, 3, func() { // the last read before the claim is written
		_, err := removeSnapshot(w, w.agent(), "my-agent", id)
		require.NoError(t, err)
	})
	w.reconfigure()
	_, err := w.acquire(w.agent(), anyClaim, acquireWith("late", sandbox.SandboxSettings{Snapshot: id}))
	refused{404, "SnapshotNotFound", id}.require(t, err)
}

func TestAcquire_WhileTheNameMoves_GetsTheNewerSnapshot(t *testing.T) {
	w := withSnapshotOrigin(t, sandbox.SandboxSettings{})
	older := w.taken("one", "base")
	var newer string
	w.config.Keys = onCall(w.config.Keys, 3, func() {
		_, err := removeSnapshot(w, w.agent(), "my-agent", older)
		require.NoError(t, err)
		newer = w.taken("two", "base")
	})
	w.reconfigure()
	claim := startsFrom(w, acquireWith("late", sandbox.SandboxSettings{Snapshot: "base"}))
	assert.Equal(t, newer, claim.Spec.SnapshotRef.Name)
}

// onCall returns a function that is like wrapped, but first does something else when it is called for the nth time.
func onCall[T any](wrapped func() T, n int, happens func()) func() T {
	return func() T {
		if n--; n == 0 {
			happens()
		}
		return wrapped()
	}
}

func TestAFork_HasAllSettingsOfItsOrigin_AndAnyOtherClaimOnlyImageAndSize(t *testing.T) {
	cpu := new(resource.MustParse("2"))
	origin := sandbox.SandboxSettings{
		Image: "example.com/a", CPU: cpu, NoNetwork: true,
		Variables: map[string]string{"KEY": "secret"}, Metadata: map[string]string{"run": "one"},
	}
	w := withSnapshotOrigin(t, origin)
	id := w.taken("one", "")

	plain := startsFrom(w, acquireWith("plain", sandbox.SandboxSettings{Snapshot: id}))
	assert.Equal(t, &sandbox.SandboxSettings{Snapshot: id, Image: "example.com/a:latest", CPU: cpu}, plain.Spec.Settings)
	assert.Nil(t, plain.Status.Variables)

	forking := func(session string, settings sandbox.SandboxSettings) *sandbox.SandboxAcquire {
		body := acquireWith(session, settings)
		body.Spec.Fork = true
		return body
	}
	fork := startsFrom(w, forking("fork", sandbox.SandboxSettings{Snapshot: id}))
	assert.True(t, fork.Spec.Settings.NoNetwork)
	assert.Equal(t, origin.Metadata, fork.Spec.Metadata)
	variables, err := sandboxclaim.NewVariables(w.config.Keys, nil, nil).Open(fork)
	require.NoError(t, err)
	assert.Equal(t, origin.Variables, variables)

	_, err = w.acquire(w.agent(), anyClaim, forking("more", sandbox.SandboxSettings{Snapshot: id, AutoResume: true}))
	refused{422, "Invalid", "a fork has the settings of its origin"}.require(t, err)
	require.NoError(t, w.deleteClaim(w.get(shellClaim)))
	_, err = w.acquire(w.agent(), anyClaim, forking("late", sandbox.SandboxSettings{Snapshot: id}))
	refused{410, "SandboxEnded", "the sandbox to fork has ended"}.require(t, err)
}

func TestASnapshot_GrantsNothingThatTodaysClassDenies(t *testing.T) {
	w := withSnapshotOrigin(t, sandbox.SandboxSettings{Image: "example.com/a"})
	id := w.taken("one", "")
	restore := func(settings sandbox.SandboxSettings) error {
		settings.Snapshot = id
		_, err := w.acquire(w.agent(), anyClaim, acquireWith("new", settings))
		return err
	}
	otherImage := sandbox.SandboxSettings{Image: "example.com/b"}
	refused{422, "SnapshotNotRestorable", "fits only the image example.com/a"}.require(t, restore(otherImage))

	class, _, _ := w.config.Classes(t.Context(), namespace, v1alpha1.ClassReference{}, txn.FromStore)
	class.Snapshots = new(false)
	refused{422, "SnapshotNotRestorable", "has no snapshots"}.require(t, restore(sandbox.SandboxSettings{}))
	_, err := w.take(w.agent(), "two", "")
	refused{422, "SnapshotsUnavailable", "set its snapshots to true"}.require(t, err)

	class.AllowedSettings = nil
	refused{403, "SettingNotPermitted", "allowedSettings.images"}.require(t, restore(sandbox.SandboxSettings{}))
}

func TestSuspendAtEnd_WithoutAStore_IsRefused(t *testing.T) {
	w := withSnapshotOrigin(t, sandbox.SandboxSettings{})
	w.storeErr = snapshotapi.ErrNoStore
	_, err := w.acquire(w.agent(), anyClaim, acquireWith("new", sandbox.SandboxSettings{SuspendAtEnd: true}))
	refused{422, "SnapshotsUnavailable", "the snapshot store is not installed"}.require(t, err)
}

func TestASnapshot_WhoseImageHasGone_SaysThatItNeedsIt(t *testing.T) {
	w := withSnapshotOrigin(t, sandbox.SandboxSettings{})
	w.taken("one", "base")
	body := acquireWith("new", sandbox.SandboxSettings{Snapshot: "base"})
	w.becomes(startsFrom(w, body).Name, sandbox.PhaseFailed, v1alpha1.ReasonImageNotFound, "manifest unknown")
	_, err := w.acquire(w.agent(), anyClaim, body)
	refused{422, "ImageNotFound", "snapshot base needs the image " + image}.require(t, err)
}

func TestAFreeSandbox_IsTakenForASnapshot_ButTheClaimWaitsForTheRestore(t *testing.T) {
	w := withSnapshotOrigin(t, sandbox.SandboxSettings{})
	id := w.taken("one", "")
	class, _, _ := w.config.Classes(t.Context(), namespace, v1alpha1.ClassReference{}, txn.FromStore)
	v1alpha1.SetDefaults_SandboxClassSpec(class)
	pooled, _ := sandboxspec.Resolve(class, sandboxspec.Request{}, sandboxspec.Environment{})
	w.stands("free", func(spec *sandbox.SandboxSpec) {
		require.NoError(t, v1alpha1.Convert_v1alpha1_SandboxClassSpec_To_sandbox_SandboxClassSpec(&pooled.Class, &spec.Class, nil))
	})

	claim := startsFrom(w, acquireWith("new", sandbox.SandboxSettings{Snapshot: id}))
	assert.Equal(t, claim.UID, w.boundTo("free"))
	assert.Equal(t, sandbox.PhasePending, claim.Status.Phase)
	assert.Equal(t, v1alpha1.ReasonRestoring, v1alpha1.ReadyCondition(claim.Status.Conditions).Reason)
	assert.Empty(t, claim.Status.Addresses)
}
