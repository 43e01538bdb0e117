package storage

import (
	"fmt"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim"
)

// sessionLimits are the limits for which a claim may be Queued, but for which an acquire does not wait.
var sessionLimits = map[string]struct {
	queued  string
	refused metav1.StatusReason
	// handles are other claims that fill the session, so that this replica finds it full too.
	handles []string
}{
	"maxPerSession": {v1alpha1.ReasonSessionLimit, v1alpha1.StatusReasonMaxPerSession, []string{"other/a", "other/b", "shell/b"}},
	"maxInstances":  {v1alpha1.ReasonInstanceLimit, v1alpha1.StatusReasonMaxInstances, []string{"shell/b", "shell/c"}},
}

// fill creates claims of a session by hand, to which no limit applies.
func (w *world) fill(session string, handles ...string) {
	w.t.Helper()
	for i, handle := range handles {
		_, err := w.byHand(&sandbox.SandboxClaim{
			ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprintf("%s-%d", session, i)},
			Spec: sandbox.SandboxClaimSpec{
				AgentRuntimeRef: &sandbox.AgentRuntimeReference{Name: "my-agent"}, SessionID: session, Handle: handle,
				ClassRef: shell,
			},
		})
		require.NoError(w.t, err)
	}
}

func TestAcquireQueuedForItsSession(t *testing.T) {
	for name, tt := range sessionLimits {
		t.Run(name+": created by this call: refused and deleted", func(t *testing.T) {
			w := newWorld(t, 10)
			w.registry.Spec.Sandboxes = append(w.registry.Spec.Sandboxes, w.registry.Spec.Sandboxes[0])
			w.registry.Spec.Sandboxes[2].Name = "other"
			claim := sandboxclaim.Name("my-agent", "s", "shell/default")
			out := w.waiting(w.agent(), acquireOf("s", "shell/default", 25))
			w.fill("s", tt.handles...)
			w.becomes(claim, sandbox.PhaseQueued, tt.queued, "")
			_, refused := w.result(out)
			requireStatus(t, refused, http.StatusForbidden, tt.refused)
			_, err := w.writes.Get(w.agent(), claim)
			assert.True(t, apierrors.IsNotFound(err), "%v", err)

			_, own := w.acquire(w.agent(), anyClaim, acquireOf("s", "shell/default", 0))
			require.Error(t, own)
			assert.Equal(t, own.Error(), refused.Error(), "as if its own check had caught it")
		})
		t.Run(name+": created by another call: refused, and left", func(t *testing.T) {
			w := newWorld(t, 10)
			claim := sandboxclaim.Name("my-agent", "s", "shell/default")
			w.hold("s", "shell/default")
			w.fill("s", tt.handles...)
			before := w.becomes(claim, sandbox.PhaseQueued, tt.queued, "")
			for _, wait := range []int32{0, 25} {
				_, err := w.acquire(w.agent(), anyClaim, acquireOf("s", "shell/default", wait))
				requireStatus(t, err, http.StatusForbidden, tt.refused)
			}
			_, err := w.acquire(w.agent(), claim, acquireOf("s", "shell/default", 25))
			requireStatus(t, err, http.StatusForbidden, tt.refused)
			assert.Equal(t, before.ResourceVersion, w.get(claim).ResourceVersion, "not even a lease is written: it runs out")
		})
	}
}

func TestAcquireQueuedForItsSessionUnderOthersWaits(t *testing.T) {
	w := newWorld(t, 10)
	name := sandboxclaim.Name("my-agent", "s", "shell/default")
	w.hold("s", "shell/default")
	first := w.waiting(w.agent(), acquireOf("s", "shell/default", 25))
	second := w.waiting(w.agent(), acquireOf("s", "shell/default", 25))
	w.fill("s", sessionLimits["maxPerSession"].handles...)
	uid := w.becomes(name, sandbox.PhaseQueued, v1alpha1.ReasonSessionLimit, "").UID
	for _, out := range []<-chan outcome{first, second} {
		_, err := w.result(out)
		assert.True(t, v1alpha1.IsMaxPerSession(err), "%v", err)
	}
	assert.Equal(t, uid, w.get(name).UID, "none of them created it")
}

func TestAcquireQueuedForASlotIsWaitedFor(t *testing.T) {
	w := newWorld(t, 10)
	name := sandboxclaim.Name("my-agent", "s", "shell/default")
	out := w.waiting(w.agent(), acquireOf("s", "shell/default", 25))
	w.becomes(name, sandbox.PhaseQueued, v1alpha1.ReasonCeilingReached, "all in use")
	got, err := w.acquire(w.agent(), anyClaim, acquireOf("s", "shell/default", 0))
	require.NoError(t, err)
	assert.Equal(t, v1alpha1.ReasonCeilingReached, got.Reason)
	w.becomes(name, sandbox.PhaseBound, v1alpha1.ReasonSandboxReady, "")
	got, err = w.result(out)
	require.NoError(t, err)
	assert.Equal(t, sandbox.PhaseBound, got.Phase)
}

// A claim that was admitted after it was read, but before it was to be deleted, is not refused.
func TestAcquireQueuedForItsSessionThenAdmitted(t *testing.T) {
	w := newWorld(t, 10)
	controller := w.replica()
	name := sandboxclaim.Name("my-agent", "s", "shell/default")
	out := w.waiting(w.agent(), acquireOf("s", "shell/default", 25))
	w.fill("s", sessionLimits["maxPerSession"].handles...)
	admitted := make(chan struct{})
	meanwhile := func() {
		controller.becomes(name, sandbox.PhasePending, v1alpha1.ReasonCreating, "")
		close(admitted)
	}
	w.reads.afterList.Store(&meanwhile)
	uid := w.becomes(name, sandbox.PhaseQueued, v1alpha1.ReasonSessionLimit, "").UID
	waittest.Receive(t, admitted)
	w.becomes(name, sandbox.PhaseBound, v1alpha1.ReasonSandboxReady, "")
	got, err := w.result(out)
	require.NoError(t, err)
	assert.Equal(t, uid, got.ClaimUID)
}

// The claim's status may be a moment old: if the session has room now, the call waits for the next status.
func TestAcquireQueuedForASessionThatHasRoomByNow(t *testing.T) {
	w := newWorld(t, 10)
	name := sandboxclaim.Name("my-agent", "s", "shell/default")
	w.hold("s", "shell/default")
	w.becomes(name, sandbox.PhaseQueued, v1alpha1.ReasonSessionLimit, "")
	out := w.waiting(w.agent(), acquireOf("s", "shell/default", 25))
	w.becomes(name, sandbox.PhaseBound, v1alpha1.ReasonSandboxReady, "")
	got, err := w.result(out)
	require.NoError(t, err)
	assert.Equal(t, sandbox.PhaseBound, got.Phase)
}

func TestAcquireOnTwoReplicas_ASessionNeverHoldsMoreThanItsLimits(t *testing.T) {
	const limit, handles, tries = 3, 12, 20
	for name, tt := range map[string]struct {
		perSession, instances int32
		refused               metav1.StatusReason
	}{
		"maxPerSession": {limit, handles, v1alpha1.StatusReasonMaxPerSession},
		"maxInstances":  {handles, limit, v1alpha1.StatusReasonMaxInstances},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 10)
			w.runtimes["my-agent"].Spec.Sandbox.MaxPerSession, w.registry.Spec.Sandboxes[0].MaxInstances = &tt.perSession, &tt.instances
			replicas := []*world{w, w.replica()}
			for try := range tries {
				session := fmt.Sprintf("s%d", try)
				var all sync.WaitGroup
				for i := range handles {
					all.Go(func() {
						replica := replicas[i%2]
						_, err := replica.acquire(replica.agent(), anyClaim, acquireOf(session, fmt.Sprintf("shell/h%d", i), 0))
						assert.True(t, err == nil || apierrors.ReasonForError(err) == tt.refused, "%v", err)
					})
				}
				waittest.Call(t, all.Wait)
				claims, err := w.writes.BySession(w.agent(), "my-agent", session, txn.FromStore)
				require.NoError(t, err)
				require.Equal(t, limit, len(claims.Items), "claims of session %s", session)
			}
		})
	}
}

// A limit may be lowered while a call waits, and this replica may know it later than the controller.
func TestAcquireQueuedForALimitThatWasLoweredMeanwhile(t *testing.T) {
	w := newWorld(t, 10)
	name := sandboxclaim.Name("my-agent", "s", "shell/default")
	w.fill("s", "other/a")
	out := w.waiting(w.agent(), acquireOf("s", "shell/default", 25))
	w.becomes(name, sandbox.PhaseQueued, v1alpha1.ReasonSessionLimit, "")
	w.mu.Lock()
	lowered := w.runtimes["my-agent"].DeepCopy()
	lowered.Spec.Sandbox.MaxPerSession = ptrTo[int32](1)
	w.runtimes["my-agent"] = lowered
	w.mu.Unlock()
	var got outcome
	require.Eventually(t, func() bool {
		if w.clock.Waiters() > 1 { // beside its deadline, the call waits to look again
			w.clock.Step(time.Second)
		}
		select {
		case got = <-out:
			return true
		default:
			return false
		}
	}, time.Minute, 5*time.Millisecond)
	assert.True(t, v1alpha1.IsMaxPerSession(got.err), "%v", got.err)
}
