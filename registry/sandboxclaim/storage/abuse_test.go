package storage

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/apiserver/pkg/registry/rest"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/acquirerules"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/scheduling"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim"
)

// waitingClaims is how many claims of my-agent this replica knows of that wait for a sandbox.
func waitingClaims(w *world) int {
	return w.writes.Waiters.Backlog.Len(namespace, "my-agent")
}

func TestAcquire_TooManyClaimsWait_IsRefusedUntilOneGetsASandbox(t *testing.T) {
	w := newWorld(t, 10)
	w.runtimes["my-agent"].Spec.Sandbox.MaxConcurrent = ptrTo[int32](1)
	most := scheduling.MaxWaiting(w.runtimes["my-agent"])
	require.Equal(t, 101, most)
	for i := range most {
		_, err := w.acquire(w.agent(), anyClaim, acquireOf(fmt.Sprintf("s%d", i), "shell/default", 0))
		require.NoError(t, err)
	}
	full := func() bool { return waitingClaims(w) == most }
	require.Eventually(t, full, patience, time.Millisecond)

	_, err := w.acquire(w.agent(), anyClaim, acquireOf("more", "shell/default", 0))
	requireStatus(t, err, http.StatusTooManyRequests, v1alpha1.StatusReasonMaxWaiting)
	assert.True(t, v1alpha1.IsMaxWaiting(err))
	assert.Contains(t, err.Error(), "release sandboxes, or raise its spec.sandbox.maxConcurrent")
	seconds, ok := apierrors.SuggestsClientDelay(err)
	assert.True(t, ok && seconds > 0, "the caller is told when to ask again")
	_, err = w.byHand(claimOf("by-hand"))
	assert.True(t, v1alpha1.IsMaxWaiting(err), "%v", err)
	_, err = w.acquire(w.agent(), anyClaim, acquireOf("s0", "shell/default", 0))
	require.NoError(t, err, "a claim that waits already is still acquired")

	w.set(sandboxclaim.Name("my-agent", "s0", "shell/default"), func(s *sandbox.SandboxClaimStatus) { s.SandboxName = "a-sandbox" })
	require.Eventually(t, func() bool { return !full() }, patience, time.Millisecond)
	_, err = w.acquire(w.agent(), anyClaim, acquireOf("more", "shell/default", 0))
	require.NoError(t, err)
}

func TestBacklog_FollowsEachClaim(t *testing.T) {
	w := newWorld(t, 10)
	name := sandboxclaim.Name("my-agent", "s", "shell/default")
	for what, ends := range map[string]func(){
		"it is deleted":     func() { require.NoError(t, w.deleteClaim(w.get(name))) },
		"it fails":          func() { w.becomes(name, sandbox.PhaseFailed, v1alpha1.ReasonClassNotFound, "") },
		"it gets a sandbox": func() { w.set(name, func(s *sandbox.SandboxClaimStatus) { s.SandboxName = "a-sandbox" }) },
	} {
		w.hold("s", "shell/default")
		require.Eventually(t, func() bool { return waitingClaims(w) == 1 }, patience, time.Millisecond, what)
		ends()
		require.Eventually(t, func() bool { return waitingClaims(w) == 0 }, patience, time.Millisecond, what)
		if claim, err := w.writes.Get(w.agent(), name); err == nil {
			require.NoError(t, w.deleteClaim(claim))
		}
	}
}

// A caller who does not wait must ask again within a minute. Otherwise each such call would leave a claim that nobody ever deletes.
func TestAcquireWithoutWaiting_NobodyAsksAgain_TheLeaseRunsOut(t *testing.T) {
	w := newWorld(t, 10)
	name := sandboxclaim.Name("my-agent", "s", "shell/default")
	_, err := w.acquire(w.agent(), anyClaim, acquireOf("s", "shell/default", 0))
	require.NoError(t, err)
	claim := w.get(name)
	require.NotNil(t, claim.Status.Wait)
	due, after := acquirerules.Withdraw(sandboxclaim.Versioned(claim), w.clock.Now(), w.clock.Now())
	assert.False(t, due)
	assert.Equal(t, 2*time.Minute, after)

	w.clock.Step(time.Minute)
	_, err = w.acquire(w.agent(), anyClaim, acquireOf("s", "shell/default", 0))
	require.NoError(t, err)
	assert.True(t, w.get(name).Status.Wait.RenewTime.Time.Equal(w.clock.Now()), "who asks again renews it")
}

func TestClaimByHand_NeedsTheRightToActForItsRuntime(t *testing.T) {
	w := newWorld(t, 10)
	create := func(as context.Context, name string) error {
		_, err := w.Claims.Create(sandboxclaim.WithoutSubresource(as), claimOf(name), rest.ValidateAllObjectFunc,
			&metav1.CreateOptions{})
		return err
	}
	err := create(w.as("stranger"), "a")
	requireStatus(t, err, http.StatusForbidden, metav1.StatusReasonForbidden)
	assert.Contains(t, err.Error(), "the verb acquire")
	require.NoError(t, create(w.agent(), "a"))
	w.allowed["acquire agentruntimes"] = true
	require.NoError(t, create(w.as("admin"), "b"))
}

// The agents of a new AgentRuntime do not get the sandboxes of an earlier one of the same name, which Kubernetes deletes a moment later.
func TestRuntimeMadeAnew_DoesNotGetItsPredecessorsSandboxes(t *testing.T) {
	w := newWorld(t, 10)
	name := sandboxclaim.Name("my-agent", "s", "shell/default")
	w.hold("s", "shell/default")
	w.becomes(name, sandbox.PhaseBound, v1alpha1.ReasonSandboxReady, "")
	anew := w.runtimes["my-agent"].DeepCopy()
	anew.UID = "another"
	w.runtimes["my-agent"] = anew

	_, err := w.acquire(w.agent(), anyClaim, acquireOf("s", "shell/default", 0))
	refused{500, "ServerTimeout", "being deleted"}.require(t, err)
	_, err = w.acquire(w.agent(), name, acquireOf("s", "shell/default", 0))
	assert.True(t, v1alpha1.IsSandboxEnded(err), "%v", err)
	_, err = w.touch(w.agent(), name, "")
	requireStatus(t, err, http.StatusConflict, metav1.StatusReasonConflict)
	assert.Contains(t, err.Error(), "an earlier AgentRuntime of this name")

	require.NoError(t, w.deleteClaim(w.get(name)))
	got, err := w.acquire(w.agent(), anyClaim, acquireOf("s", "shell/default", 0))
	require.NoError(t, err)
	assert.True(t, got.Created)
}

// refusesDeletes is an admission plugin.
type refusesDeletes struct{ *admission.Handler }

func (refusesDeletes) Validate(_ context.Context, a admission.Attributes, _ admission.ObjectInterfaces) error {
	if a.GetUserInfo().GetName() == "" || a.GetOldObject() == nil || a.GetSubresource() != "" {
		return errors.New("a deletion without its user and object")
	}
	return admission.NewForbidden(a, errors.New("kept for an audit"))
}

func TestActionThatDeletesAClaim_AsksAdmission(t *testing.T) {
	w := newWorld(t, 10)
	name := sandboxclaim.Name("my-agent", "s", "shell/default")
	w.hold("s", "shell/default")
	w.writes.Admission = refusesDeletes{admission.NewHandler(admission.Delete)}
	_, err := w.release(w.agent(), name, sandbox.SandboxReleaseSpec{})
	require.ErrorContains(t, err, "kept for an audit")
	w.becomes(name, sandbox.PhaseFailed, v1alpha1.ReasonClassNotFound, "")
	_, err = w.acquire(w.agent(), anyClaim, acquireOf("s", "shell/default", 0))
	require.ErrorContains(t, err, "kept for an audit")
	w.get(name)
}

func TestAcquiresOfOneNamespace_LeavePlacesToWaitForOthers(t *testing.T) {
	w := newWorld(t, 4)
	key := func(in string) types.NamespacedName { return types.NamespacedName{Namespace: in, Name: "a"} }
	for range 2 {
		require.NotNil(t, w.writes.Waiters.Join(key("greedy")))
	}
	require.Nil(t, w.writes.Waiters.Join(key("greedy")))
	other := w.writes.Waiters.Join(key("other"))
	require.NotNil(t, other)
	w.writes.Waiters.Leave(other)
	require.NotNil(t, w.writes.Waiters.Join(key("other")))
}
