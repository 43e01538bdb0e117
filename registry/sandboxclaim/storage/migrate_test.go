package storage

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/format1"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim"
)

// ofFormat1 stores the Bound claim of session s under this name, as format 1 did, and returns once the cache has it.
func ofFormat1(w *world, name string) *sandbox.SandboxClaim {
	w.t.Helper()
	w.hold("s", "shell/default")
	claim := w.get(sandboxclaim.Name("my-agent", "s", "shell/default"))
	w.ends(claim)
	claim.Name, claim.ResourceVersion = name, ""
	claim.Status.Phase, claim.Status.BoundAt = sandbox.PhaseBound, at(w.clock.Now())
	claim.Status.SandboxName, claim.Status.Addresses = name+"-sandbox", map[string]string{"mcp": "old:8080"}
	key, err := w.Claims.KeyFunc(w.agent(), name)
	require.NoError(w.t, err)
	require.NoError(w.t, w.Claims.Storage.Create(w.agent(), key, claim, &sandbox.SandboxClaim{}, 0, false))
	awaitCached(w, name)
	return w.get(name)
}

func awaitCached(w *world, name string) {
	require.Eventually(w.t, func() bool {
		_, err := w.writes.Cached(w.agent(), name)
		return err == nil
	}, patience, time.Millisecond)
}

var (
	format1Name = format1.Name("my-agent", "s", "shell/default")
	todaysName  = sandboxclaim.Name("my-agent", "s", "shell/default")
)

func TestMigrate_RenamesTheClaim_AndItsHandleFindsIt(t *testing.T) {
	w := newWorld(t, 10)
	old := ofFormat1(w, format1Name)
	for _, mustExist := range []bool{false, true} {
		body := acquireOf("s", "shell/default", 0)
		body.Spec.MustExist = mustExist
		_, err := w.acquire(w.agent(), anyClaim, body)
		assert.True(t, apierrors.IsServerTimeout(err), "no second claim is created before the migration: %v", err)
	}

	now, err := w.Migrate(t.Context(), namespace, old.Name, old.ResourceVersion)
	require.NoError(t, err)
	name := now.GetName()
	assert.Equal(t, todaysName, name)
	_, err = w.writes.Get(w.agent(), old.Name)
	assert.True(t, apierrors.IsNotFound(err), "%v", err)

	migrated := w.get(name)
	assert.Equal(t, old.UID, migrated.UID)
	assert.Equal(t, old.Spec, migrated.Spec)
	assert.Equal(t, old.CreationTimestamp, migrated.CreationTimestamp)
	assert.Equal(t, old.Status.QueuedAt, migrated.Status.QueuedAt)
	assert.True(t, v1alpha1.WrittenByAcquire(migrated.Status.Conditions))
	assert.Equal(t, sandbox.PhasePending, migrated.Status.Phase)
	assert.Empty(t, migrated.Status.Addresses)
	assert.Nil(t, migrated.Status.Wait)
	assert.False(t, format1.NeedsMigration(sandboxclaim.Versioned(migrated)))

	awaitCached(w, name) // until then an acquire is told to ask again
	answer, err := w.acquire(w.agent(), anyClaim, acquireOf("s", "shell/default", 0))
	require.NoError(t, err)
	assert.Equal(t, old.UID, answer.ClaimUID)
	assert.False(t, answer.Created)
	assert.Equal(t, v1alpha1.ReasonSandboxReplaced, answer.LastDisruption.Reason)
}

func TestMigrate_ClaimCreatedByHand_KeepsItsName(t *testing.T) {
	w := newWorld(t, 10)
	old := ofFormat1(w, "by-hand")
	now, err := w.Migrate(t.Context(), namespace, old.Name, old.ResourceVersion)
	require.NoError(t, err)
	name := now.GetName()
	assert.Equal(t, old.Name, name)
	assert.False(t, format1.NeedsMigration(sandboxclaim.Versioned(w.get(name))))
}

func TestMigrate_ClaimChangesMeanwhile_NothingIsWritten(t *testing.T) {
	w := newWorld(t, 10)
	other, old := w.replica(), ofFormat1(w, format1Name)
	release := func() {
		other.set(old.Name, func(s *sandbox.SandboxClaimStatus) { s.ReleaseAt = at(w.clock.Now()) })
	}
	w.reads.afterGet.Store(&release)
	_, err := w.Migrate(t.Context(), namespace, old.Name, old.ResourceVersion)
	assert.True(t, apierrors.IsConflict(err), "%v", err)
	assert.NotNil(t, w.get(old.Name).Status.ReleaseAt)
	_, err = w.writes.Get(w.agent(), todaysName)
	assert.True(t, apierrors.IsNotFound(err), "%v", err)
}

func TestMigrate_HandleHasASecondClaim_ThatOneStays(t *testing.T) {
	w := newWorld(t, 10)
	old := ofFormat1(w, format1Name)
	second := &sandbox.SandboxClaim{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: todaysName, UID: "second"}, Spec: old.Spec}
	key, err := w.Claims.KeyFunc(w.agent(), todaysName)
	require.NoError(t, err)
	require.NoError(t, w.Claims.Storage.Create(w.agent(), key, second, &sandbox.SandboxClaim{}, 0, false))

	now, err := w.Migrate(t.Context(), namespace, old.Name, old.ResourceVersion)
	require.NoError(t, err)
	assert.Equal(t, second.UID, now.GetUID())
	assert.Equal(t, second.UID, w.get(todaysName).UID)
	_, err = w.writes.Get(w.agent(), old.Name)
	assert.True(t, apierrors.IsNotFound(err), "%v", err)
}
