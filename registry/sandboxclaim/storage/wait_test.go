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
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/watch"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/acquirerules"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim"
)

// waitingMore acquires a claim that has a lease already, in the background, and returns once the call has renewed the lease.
func (w *world) waitingMore(body *sandbox.SandboxAcquire) <-chan outcome {
	w.t.Helper()
	w.clock.Step(time.Millisecond) // so that the leases differ
	out := w.waiting(w.agent(), body)
	name := sandboxclaim.Name(body.Spec.AgentRuntime, body.Spec.SessionID, body.Spec.Handle)
	require.Eventually(w.t, func() bool { return w.get(name).Status.Wait.RenewTime.Time.Equal(w.clock.Now()) }, patience, time.Millisecond)
	return out
}

func TestAcquireResumedByAnotherReplica(t *testing.T) {
	w := newWorld(t, 10)
	other := w.replica()
	name := sandboxclaim.Name("my-agent", "s", "shell/default")

	out := w.waiting(w.agent(), acquireOf("s", "shell/default", 25))
	w.becomes(name, sandbox.PhaseQueued, v1alpha1.ReasonCeilingReached, "all in use")
	w.clock.Step(25*time.Second - time.Nanosecond)
	select {
	case early := <-out:
		require.Fail(t, "it answered before its time", "%+v", early)
	default:
	}
	w.clock.Step(time.Nanosecond)
	piece, err := w.result(out)
	require.NoError(t, err)
	assert.True(t, piece.Created)
	assert.EqualValues(t, 1, piece.RetryAfterSeconds, "the caller asks again")
	place := w.get(name).Status.QueuedAt

	resumed := other.waitingMore(acquireOf("s", "shell/default", 25))
	w.becomes(name, sandbox.PhaseBound, v1alpha1.ReasonSandboxReady, "")
	got, err := other.result(resumed)
	require.NoError(t, err)
	assert.Equal(t, piece.ClaimUID, got.ClaimUID)
	assert.False(t, got.Created, "it was there already")
	assert.Equal(t, "10.0.0.1:8080", got.Addresses["mcp"])
	assert.True(t, place.Equal(w.get(name).Status.QueuedAt), "who comes back within the lease keeps the place in the queue")
}

func TestAcquireNobodyComesBack_TheLeaseRunsOut(t *testing.T) {
	w := newWorld(t, 10)
	name := sandboxclaim.Name("my-agent", "s", "shell/default")
	out := w.waiting(w.agent(), acquireOf("s", "shell/default", 25))
	seen := w.clock.Now()
	w.becomes(name, sandbox.PhaseQueued, v1alpha1.ReasonCeilingReached, "all in use")
	w.clock.Step(25 * time.Second)
	_, err := w.result(out)
	require.NoError(t, err)

	claim := sandboxclaim.Versioned(w.get(name))
	due, after := acquirerules.Withdraw(claim, seen, seen.Add(25*time.Second))
	assert.False(t, due, "it is still time to ask again")
	assert.Equal(t, 10*time.Second, after)
	due, _ = acquirerules.Withdraw(claim, seen, seen.Add(35*time.Second))
	assert.True(t, due)
}

func TestAcquireWithdrawsForWhoeverHangsUp(t *testing.T) {
	tests := map[string]struct {
		before func(w *world, name string)
		kept   bool
	}{
		"not looked at yet: withdrawn": {func(*world, string) {}, false},
		"queued: withdrawn":            {func(w *world, name string) { w.becomes(name, sandbox.PhaseQueued, v1alpha1.ReasonCeilingReached, "") }, false},
		"pending: kept":                {func(w *world, name string) { w.becomes(name, sandbox.PhasePending, v1alpha1.ReasonCreating, "") }, true},
		"somebody else waits longer: kept": {func(w *world, _ string) {
			w.clock.Step(time.Second)
			w.waiting(w.agent(), acquireOf("s", "shell/default", 25))
		}, true},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 10)
			claim := sandboxclaim.Name("my-agent", "s", "shell/default")
			ctx, hangUp := context.WithCancel(w.agent())
			out := w.waiting(ctx, acquireOf("s", "shell/default", 25))
			tt.before(w, claim)
			if tt.kept && strings.HasPrefix(name, "somebody") {
				require.Eventually(t, func() bool { return w.get(claim).Status.Wait.RenewTime.Time.Equal(w.clock.Now()) }, patience, time.Millisecond)
			}
			hangUp()
			_, err := w.result(out)
			require.Error(t, err)
			_, err = w.writes.Get(w.agent(), claim)
			assert.Equal(t, !tt.kept, apierrors.IsNotFound(err), "%v", err)
			w.Waiters.Close()
		})
	}
}

// A claim is only withdrawn if it has not changed since it was read: the controller may have admitted it.
func TestAcquireWithdrawsNothingThatWasAdmittedMeanwhile(t *testing.T) {
	w := newWorld(t, 10)
	controller := w.replica()
	name := sandboxclaim.Name("my-agent", "s", "shell/default")
	ctx, hangUp := context.WithCancel(w.agent())
	out := w.waiting(ctx, acquireOf("s", "shell/default", 25))
	queued := w.becomes(name, sandbox.PhaseQueued, v1alpha1.ReasonCeilingReached, "all in use")
	meanwhile := func() { controller.becomes(name, sandbox.PhasePending, v1alpha1.ReasonCreating, "") }
	w.reads.afterGet.Store(&meanwhile)
	hangUp()
	_, err := w.result(out)
	require.Error(t, err)
	stands := w.get(name)
	assert.Equal(t, queued.UID, stands.UID)
	assert.Equal(t, sandbox.PhasePending, stands.Status.Phase)
}

func TestAcquireOfAReleasedClaimIsAUse(t *testing.T) {
	phases := map[string]struct {
		phase  sandbox.Phase
		reason string
	}{
		"bound":                        {sandbox.PhaseBound, v1alpha1.ReasonSandboxReady},
		"bound and dropped to pending": {sandbox.PhasePending, v1alpha1.ReasonPodNotReady},
	}
	for name, tt := range phases {
		for _, wait := range []int32{0, 25} {
			t.Run(fmt.Sprintf("%s, waiting %d seconds", name, wait), func(t *testing.T) {
				w := newWorld(t, 10)
				claim := sandboxclaim.Name("my-agent", "s", "shell/default")
				w.hold("s", "shell/default")
				w.becomes(claim, sandbox.PhaseBound, v1alpha1.ReasonSandboxReady, "")
				w.becomes(claim, tt.phase, tt.reason, "")
				before := w.set(claim, func(s *sandbox.SandboxClaimStatus) { s.ReleaseAt = at(w.clock.Now().Add(2 * time.Minute)) })
				w.clock.Step(time.Minute)

				_, err := w.Acquire.Create(w.agent(), anyClaim, acquireOf("s", "shell/default", wait), nil, dryRun())
				require.NoError(t, err)
				require.Equal(t, before.ResourceVersion, w.get(claim).ResourceVersion, "a dry run is none")

				writes := writesSince(w, before)
				if wait == 0 || tt.phase == sandbox.PhaseBound {
					_, err = w.acquire(w.agent(), anyClaim, acquireOf("s", "shell/default", wait))
					require.NoError(t, err)
				} else {
					out := w.waiting(w.agent(), acquireOf("s", "shell/default", wait))
					require.Eventually(t, func() bool { return w.get(claim).Status.ReleaseAt == nil }, patience, time.Millisecond)
					w.becomes(claim, sandbox.PhaseBound, v1alpha1.ReasonSandboxReady, "")
					_, err = w.result(out)
					require.NoError(t, err)
				}
				after := w.get(claim)
				assert.Nil(t, after.Status.ReleaseAt)
				assert.True(t, after.Status.LastUsedAt.Time.Equal(w.clock.Now()))
				first := waittest.Receive(t, writes.ResultChan())
				status := first.Object.(*sandbox.SandboxClaim).Status
				assert.Nil(t, status.ReleaseAt, "by one write")
				assert.True(t, status.LastUsedAt.Time.Equal(w.clock.Now()), "which renews lastUsedAt")
				assert.Equal(t, wait == 0 && tt.phase != sandbox.PhaseBound, status.Wait.RenewTime.Time.Equal(w.clock.Now()), "and says that somebody asks again")
			})
		}
	}
}

// writesSince watches the writes of the claim since it was read.
func writesSince(w *world, claim *sandbox.SandboxClaim) watch.Interface {
	w.t.Helper()
	events, err := restutil.ListWatch(w.Claims, fields.Everything()).WatchWithContext(w.agent(), metav1.ListOptions{ResourceVersion: claim.ResourceVersion})
	require.NoError(w.t, err)
	w.t.Cleanup(events.Stop)
	return events
}

// A release that comes while a call waits is not cancelled, because the conversation ended after the call began.
func TestAcquireReleasedUnderAWait(t *testing.T) {
	w := newWorld(t, 10)
	name := sandboxclaim.Name("my-agent", "s", "shell/default")
	w.hold("s", "shell/default")
	w.becomes(name, sandbox.PhaseBound, v1alpha1.ReasonSandboxReady, "")
	w.becomes(name, sandbox.PhasePending, v1alpha1.ReasonPodNotReady, "")
	out := w.waiting(w.agent(), acquireOf("s", "shell/default", 25))
	_, err := w.release(w.agent(), anyClaim, ofSession("s"))
	require.NoError(t, err)
	w.clock.Step(25 * time.Second)
	got, err := w.result(out)
	require.NoError(t, err)
	assert.Equal(t, sandbox.PhasePending, got.Phase)
	assert.NotNil(t, w.get(name).Status.ReleaseAt)

	_, err = w.acquire(w.agent(), anyClaim, acquireOf("s", "shell/default", 0))
	require.NoError(t, err)
	assert.Nil(t, w.get(name).Status.ReleaseAt, "the next call is a use")
}

func TestAcquireRecordsNothingOnAClaimThatEndedMeanwhile(t *testing.T) {
	w := newWorld(t, 10)
	name := sandboxclaim.Name("my-agent", "s", "shell/default")
	w.hold("s", "shell/default")
	w.clock.Step(2 * time.Minute) // its lease has run out
	var failed, readAgain *sandbox.SandboxClaim
	afterSecondRead := func() { readAgain = w.get(name) }
	afterFirstRead := func() {
		failed = w.becomes(name, sandbox.PhaseFailed, v1alpha1.ReasonClassNotFound, "")
		w.reads.afterGet.Store(&afterSecondRead)
	}
	w.reads.afterGet.Store(&afterFirstRead)
	body := acquireOf("s", "shell/default", 0)
	body.Spec.MustExist = true // so its first read is from etcd
	_, err := w.acquire(w.agent(), anyClaim, body)
	require.NoError(t, err)
	require.NotNil(t, readAgain, "it is looked at again")
	assert.Equal(t, failed.ResourceVersion, readAgain.ResourceVersion)
}

func TestAcquireAfterAWithdrawal_JoinsTheBackOfTheQueue(t *testing.T) {
	w := newWorld(t, 10)
	name := sandboxclaim.Name("my-agent", "s", "shell/default")
	ctx, hangUp := context.WithCancel(w.agent())
	out := w.waiting(ctx, acquireOf("s", "shell/default", 25))
	w.becomes(name, sandbox.PhaseQueued, v1alpha1.ReasonCeilingReached, "all in use")
	w.clock.Step(time.Second)
	w.hold("other", "shell/default")
	hangUp()
	_, err := w.result(out)
	require.Error(t, err)
	_, err = w.writes.Get(w.agent(), name)
	require.True(t, apierrors.IsNotFound(err), "%v", err)

	w.clock.Step(time.Second)
	w.hold("s", "shell/default")
	other := w.get(sandboxclaim.Name("my-agent", "other", "shell/default"))
	assert.True(t, w.get(name).Status.QueuedAt.After(other.Status.QueuedAt.Time), "behind whoever came meanwhile")
}

// A caller who may not wait, because too many wait already, calls again and again, and so keeps the claim queued.
func TestAcquireAtMaxWaitersThatAsksAgainIsBelievedToWait(t *testing.T) {
	w := newWorld(t, 0)
	name := sandboxclaim.Name("my-agent", "s", "shell/default")
	writes := 0
	var seen time.Time
	lease := (*sandbox.WaitLease)(nil)
	for range 60 {
		_, err := w.acquire(w.agent(), anyClaim, acquireOf("s", "shell/default", 25))
		require.NoError(t, err)
		claim := w.get(name)
		if lease == nil || !lease.RenewTime.Equal(&claim.Status.Wait.RenewTime) {
			writes, seen, lease = writes+1, w.clock.Now(), claim.Status.Wait
		}
		due, _ := acquirerules.Withdraw(sandboxclaim.Versioned(claim), seen, w.clock.Now())
		require.False(t, due, "withdrawn while somebody asks every second")
		w.clock.Step(time.Second)
	}
	assert.Less(t, writes, 5, "not a write each time")
}

// If the conversation ends while an acquire waits, the release is not cancelled when the claim becomes Bound.
func TestAcquireThatWaitedLeavesALaterRelease(t *testing.T) {
	w := newWorld(t, 10)
	name := sandboxclaim.Name("my-agent", "s", "shell/default")
	out := w.waiting(w.agent(), acquireOf("s", "shell/default", 25))
	w.set(name, func(s *sandbox.SandboxClaimStatus) { s.ReleaseAt = at(w.clock.Now().Add(time.Minute)) })
	w.becomes(name, sandbox.PhaseBound, v1alpha1.ReasonSandboxReady, "")
	got, err := w.result(out)
	require.NoError(t, err)
	assert.Equal(t, sandbox.PhaseBound, got.Phase)
	assert.NotNil(t, w.get(name).Status.ReleaseAt)
}

func TestAcquireRefusedByTheHost_AnswersAtOnceWithItsWords(t *testing.T) {
	w := newWorld(t, 10)
	out := w.waiting(w.agent(), acquireOf("s", "shell/default", 25))
	w.becomes(sandboxclaim.Name("my-agent", "s", "shell/default"), sandbox.PhasePending, v1alpha1.ReasonPodRefused, "exceeded quota: small")
	got, err := w.result(out)
	require.NoError(t, err)
	assert.Equal(t, sandbox.PhasePending, got.Phase)
	assert.Equal(t, "exceeded quota: small", got.Message)
	assert.EqualValues(t, sandboxclaim.RetryUnfixedAfterSeconds, got.RetryAfterSeconds)
}

func TestAcquireRuntimeDeletedMeanwhile_IsNamed(t *testing.T) {
	w := newWorld(t, 10)
	out := w.waiting(w.agent(), acquireOf("s", "shell/default", 25))
	w.mu.Lock()
	delete(w.runtimes, "my-agent")
	w.mu.Unlock()
	require.NoError(t, w.deleteClaim(w.get(sandboxclaim.Name("my-agent", "s", "shell/default"))))
	_, err := w.result(out)
	require.True(t, apierrors.IsNotFound(err), "%v", err)
	assert.ErrorContains(t, err, `agentruntimes.omnia.altairalabs.ai "my-agent" not found`)
}

func TestAcquire_ThatCreatesAndWaits_ReadsNothingFromEtcd(t *testing.T) {
	for _, mount := range []string{"scratch", "project a"} {
		w := newWorld(t, 10)
		leader, before, out := w.replica(), w.readsOfEtcd(), make(chan outcome, 1)
		go func() {
			status, err := w.acquire(w.forUser("ann", "s"), anyClaim, declaring("s", mount, 25))
			out <- outcome{status, err}
		}()
		require.Eventually(t, func() bool { return leader.exists(acquireOf("s", "shell/default", 0)) }, patience, time.Millisecond)
		leader.becomes(shellClaim, sandbox.PhasePending, v1alpha1.ReasonCreating, "")
		leader.becomes(shellClaim, sandbox.PhaseBound, v1alpha1.ReasonSandboxReady, "")
		got, err := w.result(out)
		require.NoError(t, err)
		assert.Equal(t, sandbox.PhaseBound, got.Phase, mount)
		assert.Equal(t, before, w.readsOfEtcd(), mount)
	}
}
