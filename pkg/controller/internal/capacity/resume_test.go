package capacity

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

// sleeper adds a claim that has slept since this many seconds after setuptest.Began, and its Sandbox.
func (w *world) sleeper(name string, since time.Duration) {
	claim := setuptest.Claim(name)
	s := setuptest.Sandbox(claim)
	setuptest.Rest(s)
	lifecycle.NameSandbox(claim, s)
	lifecycle.SetStatus(claim, lifecycle.Verdict{Phase: v1alpha1.PhasePending, Reason: v1alpha1.ReasonSuspended},
		metav1.MicroTime{Time: setuptest.Began.Add(since * time.Second)})
	w.Create(claim, s)
}

// asksFor wakes a claim, a minute later than whatever happened before.
func (w *world) asksFor(name string) {
	w.Now.Step(time.Minute)
	setuptest.Update(w.World, name, &v1alpha1.SandboxClaim{}, func(c *v1alpha1.SandboxClaim) { lifecycle.Wake(c, w.Now.Now()) })
}

// holdersOf lets the controller give out this many places, and returns the claims whose Sandboxes are to run.
func (w *world) holdersOf(capacity int32) (claims []string) {
	w.changeRuntime(func(s *omniav1alpha1.AgentRuntimeSandbox) { s.MaxConcurrent = &capacity })
	w.Settle(w.r, setuptest.RuntimeName)
	var all v1alpha1.SandboxList
	require.NoError(w, w.Own.Live.List(w.Context(), &all))
	for _, s := range all.Items {
		if !s.Suspends() {
			claims = append(claims, s.Spec.ClaimRef.Name)
		}
	}
	return claims
}

func TestSleepers_HoldNoPlace_AndQueueByWhenTheyAreAskedFor(t *testing.T) {
	w := newWorld(t, setuptest.Claim("first"), setuptest.Claim("second"))
	for _, name := range []string{"a", "b", "unasked"} {
		w.sleeper(name, 0)
	}
	w.asksFor("b")
	w.asksFor("a")
	assert.Equal(t, []string{"first"}, w.holdersOf(1))
	assert.Equal(t, v1alpha1.ReasonCeilingReached, w.reason("a"))
	assert.ElementsMatch(t, []string{"first", "second", "b"}, w.holdersOf(3))
	assert.ElementsMatch(t, []string{"first", "second", "b", "a"}, w.holdersOf(9))
}

func TestSleeper_ItsPodStillEnds_HoldsItsPlace_AndIsNotWoken(t *testing.T) {
	w := newWorld(t, setuptest.Claim("new"))
	w.sleeper("a", 0)
	setuptest.Update(w.World, w.status("a").SandboxName, &v1alpha1.Sandbox{}, func(s *v1alpha1.Sandbox) { s.Status.Phase = v1alpha1.SandboxPending })
	w.asksFor("a")
	assert.Empty(t, w.holdersOf(1))
	assert.Equal(t, []string{"new"}, w.holdersOf(9))
}

func TestWake_TheLeaderDiesAtEachWrite_TheNextGoesOn(t *testing.T) {
	writes := []string{writeClaim, "patch Sandbox"}
	for i, write := range writes {
		w := newWorld(t)
		w.sleeper("a", 0)
		w.asksFor("a")
		w.Fails[write] = assert.AnError
		did, _, err := w.pass()
		require.ErrorIs(t, err, assert.AnError)
		assert.Equal(t, writes[:i+1], did)
		clear(w.Fails)
		w.r = &Reconciler{Clusters: w.Clusters}
		assert.Equal(t, []string{"a"}, w.holdersOf(1))
	}
}

func TestWake_SandboxesWereDisabled_TheClaimSleepsAgain(t *testing.T) {
	w := newWorld(t)
	w.sleeper("a", 0)
	w.asksFor("a")
	w.changeRuntime(func(s *omniav1alpha1.AgentRuntimeSandbox) { s.Enabled = false })
	assert.Empty(t, w.holdersOf(1))
	assert.Equal(t, v1alpha1.ReasonSuspended, w.reason("a"))
}

func TestSleepers_OneTooMany_NoneIsDeleted(t *testing.T) {
	w := newWorld(t)
	for i := range lifecycle.MaxSuspended {
		w.sleeper(fmt.Sprint("a", i), 1)
	}
	w.sleeper("oldest", 0)
	did, _, err := w.pass()
	require.NoError(t, err)
	assert.Empty(t, did)
}

func TestQueue_BehindAFailingSuspension_NamesItsClaim(t *testing.T) {
	w := newWorld(t, setuptest.Claim("stopped"))
	require.Len(t, w.holdersOf(1), 1)
	w.Create(setuptest.Claim("waiting"))
	setuptest.Update(w.World, "stopped", &v1alpha1.SandboxClaim{}, func(c *v1alpha1.SandboxClaim) {
		c.Status.Suspension = &v1alpha1.Suspension{Due: true, Deadline: &metav1.MicroTime{Time: setuptest.Began}}
	})
	w.holdersOf(1)
	var waiting v1alpha1.SandboxClaim
	require.True(t, w.Read("waiting", &waiting))
	assert.Contains(t, v1alpha1.ReadyCondition(waiting.Status.Conditions).Message, "their suspension fails: stopped.")
}
