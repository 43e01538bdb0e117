package storage

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/server/access"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim"
)

var projectEnded = refused{410, "SandboxEnded", "it mounted project a: declare that mount again, or declare scratch"}

// fillRecords gives the namespace as many records as it may have, and waits until the cache has them.
func (w *world) fillRecords() {
	for i := range maxDirectories {
		claim := w.declares(fmt.Sprint(i), "session")
		_, _, err := w.config.Workspaces.Directories.Read(w.agent(), claim.Name, claim.ResourceVersion)
		require.NoError(w.t, err)
	}
}

// deleteRecord starts the deletion of a record, which its finalizer holds up.
func (w *world) deleteRecord(name string) {
	w.t.Helper()
	_, _, err := w.config.Workspaces.Directories.Delete(sandboxclaim.WithoutSubresource(w.agent()), name,
		rest.ValidateAllObjectFunc, &metav1.DeleteOptions{})
	require.NoError(w.t, err)
}

func TestRecord_AtTheLimit_ScratchAndKnownHandlesGoOn(t *testing.T) {
	w := newWorld(t, 10)
	w.fillRecords()
	w.hold("s", "shell/default")
	w.ends(w.declares("0", "session"))
	w.declares("0", "project a")
}

// The other replica wins between this one's reads and its transaction.
func TestRecord_TwoDeclarationsAtOnce_IsTheWinners(t *testing.T) {
	for name, tt := range map[string]struct{ earlier, loser string }{
		"the first record":            {"scratch", "project b"},
		"over an earlier record":      {"session", "project b"},
		"scratch loses":               {"scratch", "scratch"},
		"scratch loses over a record": {"session", "scratch"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 10)
			other := w.replica()
			w.ends(w.declares("s", tt.earlier))
			w.reads.afterList.Store(ptr.To(func() { other.declares("s", "project a") }))
			_, err := w.acquire(w.forUser("ann", "s"), anyClaim, declaring("s", tt.loser, 0))
			refused{409, "DeclarationMismatch", "mounts project a"}.require(t, err)
			assert.Equal(t, projectA, w.record(shellClaim).Spec.Mount)
			assert.Equal(t, w.get(shellClaim).UID, w.record(shellClaim).Status.ClaimUID)
		})
	}
}

func TestRecord_HoweverTheClaimIsDeleted_RefusesAPlainAcquire(t *testing.T) {
	deleting := func(policy metav1.DeletionPropagation) func(*world) error {
		return func(w *world) error {
			_, gone, err := w.Claims.Delete(sandboxclaim.WithoutSubresource(w.agent()), shellClaim,
				rest.ValidateAllObjectFunc, &metav1.DeleteOptions{PropagationPolicy: &policy})
			if !gone {
				w.finalizers(shellClaim)
			}
			return err
		}
	}
	for name, end := range map[string]func(*world) error{
		"in the background": deleting(metav1.DeletePropagationBackground),
		"in the foreground": deleting(metav1.DeletePropagationForeground),
		"leaving orphans":   deleting(metav1.DeletePropagationOrphan),
		"with all others": func(w *world) error {
			_, err := w.Claims.DeleteCollection(sandboxclaim.WithoutSubresource(w.agent()), rest.ValidateAllObjectFunc,
				&metav1.DeleteOptions{}, nil)
			return err
		},
		"by a release": func(w *world) error {
			_, err := w.release(w.agent(), anyClaim, ofSession("s"))
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 10)
			w.declares("s", "project a")
			require.NoError(t, end(w))
			_, err := w.acquire(w.agent(), anyClaim, acquireOf("s", "shell/default", 0))
			projectEnded.require(t, err)
			assert.Equal(t, w.declares("s", "project a").UID, w.record(shellClaim).Status.ClaimUID)
		})
	}
}

func TestRecord_NotInTheCacheYet_StillRefuses(t *testing.T) {
	for name, tt := range map[string]struct {
		free      []string
		workspace string
	}{"a cold acquire": {}, "a warm acquire": {free: []string{"free"}}, "the session's workspace": {workspace: "session"}} {
		t.Run(name, func(t *testing.T) {
			w := withFree(t, tt.free...)
			w.registry.Spec.Sandboxes[0].Workspace = tt.workspace
			w.ends(w.declares("s", "project a"))
			w.recordReads.lagging.Store(true)
			_, err := w.acquire(w.agent(), anyClaim, acquireOf("s", "shell/default", 0))
			projectEnded.require(t, err)
			assert.True(t, w.isGone(shellClaim))
			assert.Equal(t, tt.free != nil, w.boxes.Free.Any(namespace, "my-agent", "shell"))
		})
	}
}

func TestRecord_ScratchIsDeclaredOverIt_KeepsTheSessionsFiles(t *testing.T) {
	w := withFree(t, "free")
	w.ends(w.declares("s", "session"))
	got, err := w.acquire(w.agent(), anyClaim, declaring("s", "scratch", 0))
	require.NoError(t, err, "scratch needs no token")
	assert.Nil(t, got.Mount)
	assert.Empty(t, w.boundTo("free"), "the record is the transaction's second write")
	record := w.record(shellClaim)
	assert.Equal(t, []string{"scratch", "", "sessions/" + shellClaim}, []string{record.Spec.Mount.Role, record.Spec.DeclaredBy, record.Spec.SessionPath})
	assert.Equal(t, []string{v1alpha1.FinalizerFiles}, record.Finalizers)

	w.ends(w.get(shellClaim))
	w.hold("s", "shell/default")
	assert.Equal(t, w.get(shellClaim).UID, w.boundTo("free"))
}

func updates(w *world, record *sandbox.WorkspaceDirectory) {
	w.t.Helper()
	_, _, err := w.config.Workspaces.Directories.Update(access.ByServer(sandboxclaim.WithoutSubresource(w.agent())),
		record.Name, rest.DefaultUpdatedObjectInfo(record),
		nil, rest.ValidateAllObjectUpdateFunc, false, &metav1.UpdateOptions{})
	require.NoError(w.t, err)
}

func TestRecord_OfASessionWorkspace_IsClaimedAgainPlainly(t *testing.T) {
	w, name := newWorld(t, 10), sandboxclaim.Name("my-agent", "s", "notes/default")
	w.hold("s", "notes/default")
	w.ends(w.get(name))
	swept := w.record(name)
	swept.Status.EndedAt = at(began)
	w.reads.afterList.Store(ptr.To(func() { updates(w, swept) })) // the sweeper writes while the claim is being created
	w.hold("s", "notes/default")
	assert.Equal(t, []sandbox.SandboxMount{{Role: "session"}}, w.get(name).Spec.Mounts)
	assert.Nil(t, w.record(name).Status.EndedAt)
	assert.Equal(t, []string{v1alpha1.FinalizerFiles}, w.record(name).Finalizers)
}

func TestRecord_BeingDeleted_TheAcquireWaitsUntilItsFilesAreGone(t *testing.T) {
	w := newWorld(t, 10)
	w.ends(w.declares("s", "session"))
	w.deleteRecord(shellClaim)
	_, err := w.acquire(w.forUser("ann", "s"), anyClaim, declaring("s", "session", 0))
	refused{500, "ServerTimeout", "and its files are still being deleted: ask again"}.require(t, err)

	fresh, out := w.replica(), make(chan outcome, 1) // its watch has no event of the earlier claim to deliver
	go func() {
		status, err := fresh.acquire(w.forUser("ann", "s"), anyClaim, declaring("s", "session", 25))
		out <- outcome{status, err}
	}()
	require.Eventually(t, func() bool { return w.clock.Waiters() == 2 }, patience, time.Millisecond, "it waits for its deadline, and to look again")
	old := w.record(shellClaim)
	old.Finalizers = nil
	updates(w, old)
	w.clock.Step(time.Second)
	require.Eventually(t, func() bool { return !w.isGone(shellClaim) }, patience, time.Millisecond)
	w.becomes(shellClaim, sandbox.PhaseBound, v1alpha1.ReasonSandboxReady, "")
	_, err = w.result(out)
	require.NoError(t, err)
	assert.NotEqual(t, old.UID, w.record(shellClaim).UID)
}

func TestRecord_OfAnEarlierAgentRuntime_GivesItsFilesToNobody(t *testing.T) {
	w := newWorld(t, 10)
	w.ends(w.declares("s", "session"))
	w.runtimes["my-agent"].UID = "another"
	_, err := w.acquire(w.forUser("ann", "s"), anyClaim, declaring("s", "session", 0))
	refused{500, "ServerTimeout", "being deleted"}.require(t, err)
}

// The store may have lost the record that the directory had before.
func TestRecord_OfASessionWhoseFirstDeclarationIsRefused_KeepsItsFiles(t *testing.T) {
	w := newWorld(t, 10)
	w.becomes(w.declares("s", "session").Name, sandbox.PhaseFailed, v1alpha1.ReasonMountNotPermitted, "")
	_, err := w.acquire(w.agent(), anyClaim, acquireOf("s", "shell/default", 0))
	require.Equal(t, v1alpha1.StatusReasonMountNotPermitted, apierrors.ReasonForError(err))
	assert.Nil(t, w.record(shellClaim).DeletionTimestamp)
	w.hold("s", "shell/default")
}
