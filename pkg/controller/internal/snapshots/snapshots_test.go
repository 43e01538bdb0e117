package snapshots

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	expiring "k8s.io/apimachinery/pkg/util/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/sandboxpod"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

// world has the controller, the store, and the claim a with its running pod.
type world struct {
	*setuptest.World
	r           *Reconciler
	store       *setuptest.Store
	sandbox     *v1alpha1.Sandbox
	awaitQueued func()
}

func newWorld(t *testing.T, objects ...client.Object) *world {
	claim := setuptest.Claim("a")
	s := setuptest.Sandbox(claim)
	setuptest.WithSnapshots(s)
	claim.Status.Phase = v1alpha1.PhaseBound
	claim.Status.SandboxName = s.Name
	w := &world{World: setuptest.New(t, append(objects, claim, s)...), sandbox: s}
	pod := sandboxpod.Pod(s, s.Status.PodName)
	w.Create(pod)
	setuptest.Update(w.World, pod.Name, pod, func(pod *corev1.Pod) { setuptest.Running(pod, setuptest.ImageID, 0) })
	w.store = w.InstallStore()
	require.NoError(t, addIndexes(t.Context(), w.Clusters))
	w.newLeader()
	return w
}

func (w *world) newLeader() {
	w.r = &Reconciler{Clusters: w.Clusters, replaced: expiring.NewExpiringWithClock(w.Now)}
	w.awaitQueued = w.StartTasks(&w.r.transfers)
}

// reconciled reconciles a snapshot once, and returns it; nil if it has gone.
func (w *world) reconciled(name string) *v1alpha1.SandboxSnapshot {
	w.Helper()
	_, err := w.r.Reconcile(w.Context(), setup.Named(setuptest.Namespace, name)[0])
	require.NoError(w, err)
	snapshot := &v1alpha1.SandboxSnapshot{}
	if !w.Read(name, snapshot) {
		return nil
	}
	return snapshot
}

// takes has the store answer the orders for the snapshot new, and returns its status after the last.
func (w *world) takes(answers ...snapshotapi.Report) (v1alpha1.SandboxSnapshotStatus, snapshotapi.Take) {
	w.Helper()
	require.Equal(w, v1alpha1.SnapshotRunning, w.reconciled("new").Status.Phase)
	var order snapshotapi.Take
	for _, answer := range answers {
		w.store.Answer(&order, answer)
	}
	w.awaitQueued()
	return w.reconciled("new").Status, order
}

func failure(cause snapshotapi.Cause) snapshotapi.Report {
	return snapshotapi.Report{Error: snapshotapi.Errorf(cause, "what the store said")}
}

func claimFrom(snapshot *v1alpha1.SandboxSnapshot) *v1alpha1.SandboxClaim {
	claim := setuptest.Claim("fork")
	claim.Spec.SnapshotRef = lifecycle.ReferenceTo(snapshot)
	return claim
}

func TestTake_WaitsForABusyStore_AndIsReadyWhenThatHasTheArchive(t *testing.T) {
	w := newWorld(t, setuptest.Snapshot("new"))
	status, order := w.takes(failure(snapshotapi.Busy), snapshotapi.Report{Done: true, Bytes: 42, SHA256: "abc"})

	assert.Equal(t, snapshotapi.Key{Namespace: setuptest.Namespace, UID: "uid-of-new"}, order.Key)
	assert.Equal(t, snapshotapi.Pod{Address: "10.1.0.1:8080", Sandbox: string(w.sandbox.UID)}, order.Pod)
	assert.EqualValues(t, 500, order.MaxBytes)
	assert.Equal(t, v1alpha1.SnapshotReady, status.Phase)
	assert.EqualValues(t, 42, status.Bytes)
	assert.Equal(t, "abc", status.Hash)
	assert.Equal(t, setuptest.ImageID, status.ImageID)
	assert.Equal(t, 100*time.Hour, status.ExpiresAt.Sub(setuptest.Began))
	assert.Empty(t, w.store.Deleted)
}

func TestTake_ThatTheStoreHasStarted_FailsWithoutASecondAttempt_AndLeavesNoArchive(t *testing.T) {
	for cause, want := range map[snapshotapi.Cause][2]string{
		snapshotapi.Interrupted:  {v1alpha1.ReasonInterrupted, "take the snapshot again"},
		snapshotapi.Restarted:    {v1alpha1.ReasonOriginLost, "was restarted"},
		snapshotapi.TimedOut:     {v1alpha1.ReasonTimedOut, "--snapshot-timeout"},
		snapshotapi.TooLarge:     {v1alpha1.ReasonTooLarge, "exceed 500 B"},
		snapshotapi.Full:         {v1alpha1.ReasonStoreFull, "store is full"},
		snapshotapi.RefusedByPod: {v1alpha1.ReasonArchiveFailed, "what the store said"},
		snapshotapi.StoreFailed:  {v1alpha1.ReasonStoreUnavailable, "what the store said"},
	} {
		w := newWorld(t, setuptest.Snapshot("new"))
		status, _ := w.takes(failure(cause))
		assert.Equal(t, v1alpha1.SnapshotFailed, status.Phase, cause)
		assert.Equal(t, want[0], status.Reason)
		assert.Contains(t, status.Message, want[1])
		assert.Len(t, w.store.Deleted, 1, cause)
	}
}

func TestTake_BeyondTheNamespacesSize_IsRemoved_AndAFullNamespaceStartsNone(t *testing.T) {
	held := setuptest.ReadySnapshot("held")
	held.Status.Bytes = 900
	w := newWorld(t, held, claimFrom(held), setuptest.Snapshot("new"), setuptest.Snapshot("next"))
	w.Delete("held", held)

	status, _ := w.takes(snapshotapi.Report{Done: true, Bytes: 101})
	assert.Equal(t, v1alpha1.ReasonStoreFull, status.Reason, "a deleted snapshot counts while a claim needs it")
	require.Len(t, w.store.Deleted, 1)
	assert.Equal(t, "uid-of-new", <-w.store.Deleted)

	w.Create(setuptest.ReadySnapshot("last"))
	assert.Equal(t, v1alpha1.ReasonStoreFull, w.reconciled("next").Status.Reason)
}

func TestTake_OfASandboxThatHasLostItsFiles_Fails(t *testing.T) {
	for name, happens := range map[string]func(*world){
		"the claim has ended": func(w *world) { w.Delete("a", &v1alpha1.SandboxClaim{}) },
		"the pod is deleted":  func(w *world) { w.Delete(w.sandbox.Status.PodName, &corev1.Pod{}) },
		"a restart is recorded": func(w *world) {
			setuptest.Update(w.World, "a", &v1alpha1.SandboxClaim{}, func(claim *v1alpha1.SandboxClaim) {
				claim.Status.LastDisruption = &v1alpha1.Disruption{At: metav1.MicroTime{Time: setuptest.Began.Add(time.Second)}}
			})
		},
		"a restart is not recorded yet": func(w *world) {
			setuptest.Update(w.World, w.sandbox.Name, w.sandbox, func(s *v1alpha1.Sandbox) { s.Status.Restarts = new(int32(0)) })
			setuptest.Update(w.World, w.sandbox.Status.PodName, &corev1.Pod{}, func(pod *corev1.Pod) {
				setuptest.Running(pod, setuptest.ImageID, 1)
			})
		},
	} {
		w := newWorld(t, setuptest.Snapshot("new"))
		happens(w)
		status, _ := w.takes()
		assert.Equal(t, v1alpha1.ReasonOriginLost, status.Reason, name)
	}
}

func TestNewLeader_FailsARunningSnapshot_AndRemovesItsArchiveAgainAfterTheTimeout(t *testing.T) {
	w := newWorld(t, setuptest.Snapshot("new"))
	w.takesWithoutNoticing()
	w.newLeader()
	assert.Equal(t, v1alpha1.ReasonInterrupted, w.reconciled("new").Status.Reason)
	assert.Len(t, w.store.Deleted, 1)

	w.Now.Step(w.Snapshots.Timeout)
	assert.Nil(t, w.reconciled("new").DeletionTimestamp)
	w.Now.Step(5 * time.Minute)
	assert.NotNil(t, w.reconciled("new").DeletionTimestamp)
	w.Now.Step(time.Minute)
	assert.Nil(t, w.reconciled("new"))
	assert.Len(t, w.store.Deleted, 2)
}

// takesWithoutNoticing has the store finish the snapshot new, whose status stays Running.
func (w *world) takesWithoutNoticing() {
	w.reconciled("new")
	w.store.Answer(&snapshotapi.Take{}, snapshotapi.Report{Done: true})
	w.awaitQueued()
}

func TestDelete_KeepsTheArchiveWhileAClaimNeedsIt_AlsoOneThatTheCacheLacks(t *testing.T) {
	snapshot := setuptest.ReadySnapshot("base")
	w := newWorld(t, snapshot, claimFrom(snapshot))
	w.Delete("base", snapshot)
	assert.NotNil(t, w.reconciled("base"))
	w.Lags["SandboxClaim fork"] = nil
	assert.NotNil(t, w.reconciled("base"))
	assert.Empty(t, w.store.Deleted)

	w.Delete("fork", &v1alpha1.SandboxClaim{})
	assert.Nil(t, w.reconciled("base"))
	assert.Len(t, w.store.Deleted, 1)
}

func TestDelete_LeavesTimeToReplaceAFailedClaim(t *testing.T) {
	snapshot := setuptest.ReadySnapshot("base")
	w := newWorld(t, snapshot)
	w.Delete("base", snapshot)
	gone := claimFrom(snapshot)
	gone.Status.Phase = v1alpha1.PhaseFailed
	w.r.snapshotsOf(t.Context(), gone)
	assert.NotNil(t, w.reconciled("base"))
	w.Now.Step(replacementTime)
	assert.Nil(t, w.reconciled("base"))
}

func TestTake_TellsTheStoreOfTheReportedRestarts(t *testing.T) {
	w := newWorld(t, setuptest.Snapshot("new"))
	setuptest.Update(w.World, w.sandbox.Name, w.sandbox, func(s *v1alpha1.Sandbox) { s.Status.Restarts = new(int32(2)) })
	setuptest.Update(w.World, w.sandbox.Status.PodName, &corev1.Pod{}, func(pod *corev1.Pod) {
		setuptest.Running(pod, setuptest.ImageID, 2)
	})
	status, order := w.takes(snapshotapi.Report{Done: true})
	assert.EqualValues(t, 2, order.Restarts)
	assert.Equal(t, v1alpha1.SnapshotReady, status.Phase)
}

func TestDelete_WithoutAStore_KeepsOnlyTheRecordOfAnArchive(t *testing.T) {
	w := newWorld(t, setuptest.ReadySnapshot("base"), setuptest.Snapshot("new"))
	w.r.ServerNamespace = "elsewhere"
	status, _ := w.takes()
	assert.Contains(t, status.Message, "the snapshot store is not installed")
	w.Delete("new", &v1alpha1.SandboxSnapshot{})
	assert.Nil(t, w.reconciled("new"))

	w.Delete("base", &v1alpha1.SandboxSnapshot{})
	_, _, err := w.Reconcile(w.r, "base")
	require.ErrorIs(t, err, snapshotapi.ErrNoStore)
	assert.True(t, w.Read("base", &v1alpha1.SandboxSnapshot{}))
}

func TestExpiry_CountsFromTheLastUse(t *testing.T) {
	w := newWorld(t, setuptest.Snapshot("new"))
	w.takes(snapshotapi.Report{Done: true})
	w.Create(claimFrom(w.reconciled("new")))
	for w.Now.Since(setuptest.Began) < 3*w.Snapshots.TTL {
		w.Now.Step(w.Settle(w.r, "new").RequeueAfter)
	}
	w.Delete("fork", &v1alpha1.SandboxClaim{})

	w.Now.Step(w.Snapshots.TTL - time.Second)
	assert.Nil(t, w.reconciled("new").DeletionTimestamp)
	w.Now.Step(w.Snapshots.TTL / 10)
	assert.NotNil(t, w.reconciled("new").DeletionTimestamp)
}

func TestExpiry_WhateverHasAName_IsKept_AlsoIfItWasStoredWithAnExpiry(t *testing.T) {
	stored, fresh := setuptest.ReadySnapshot("stored"), setuptest.Snapshot("new")
	stored.Spec.Name = "earlier"
	stored.Status.ExpiresAt = &metav1.Time{Time: setuptest.Began.Add(time.Hour)}
	fresh.Spec.Name = "web"
	w := newWorld(t, stored, fresh)
	w.takes(snapshotapi.Report{Done: true})
	w.Now.Step(2 * w.Snapshots.TTL)
	for _, name := range []string{"stored", "new"} {
		kept := w.reconciled(name)
		assert.Nil(t, kept.DeletionTimestamp, name)
		assert.Nil(t, kept.Status.ExpiresAt, name)
	}
}

func TestName_MovesOnlyToAReadySnapshot_OfTheSameRuntime(t *testing.T) {
	older, foreign, newer := setuptest.ReadySnapshot("older"), setuptest.ReadySnapshot("foreign"), setuptest.Snapshot("new")
	for _, snapshot := range []*v1alpha1.SandboxSnapshot{older, foreign, newer} {
		snapshot.Spec.Name = "base"
		snapshot.Spec.Keep = true
	}
	foreign.Spec.AgentRuntimeUID = "another"
	newer.Spec.RequestedAt.Time = setuptest.Began.Add(time.Second)
	w := newWorld(t, older, foreign, newer)
	assert.Nil(t, w.reconciled("older").DeletionTimestamp)

	status, _ := w.takes(snapshotapi.Report{Done: true})
	assert.Nil(t, status.ExpiresAt, "it is kept")
	assert.Nil(t, w.reconciled("new").DeletionTimestamp)
	assert.Nil(t, w.reconciled("older"))
	assert.Nil(t, w.reconciled("foreign").DeletionTimestamp)
}
