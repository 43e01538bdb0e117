package integration

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// ends releases, or with a claim's name in place of - that claim, and gives what became of the claims.
func (w *world) ends(set versioned.Interface, name string, spec v1alpha1.SandboxReleaseSpec) ([]v1alpha1.ReleasedClaim, error) {
	got, err := set.SandboxV1alpha1().SandboxClaims(w.namespace).Release(w.t.Context(), name, &v1alpha1.SandboxRelease{Spec: spec}, metav1.CreateOptions{})
	if err != nil {
		return nil, err
	}
	return got.Status.Claims, nil
}

func (w *world) read(name string) *v1alpha1.SandboxClaim {
	w.t.Helper()
	claim, err := w.Sandbox.SandboxV1alpha1().SandboxClaims(w.namespace).Get(w.t.Context(), name, metav1.GetOptions{})
	require.NoError(w.t, err)
	return claim
}

func TestRelease_OfABoundClaim_ScheduledUntilItIsUsed(t *testing.T) {
	w := newWorld(t, onFakeNodes)
	claims := w.agent.SandboxV1alpha1().SandboxClaims(w.namespace)
	claim := w.bound("s1")
	other := w.bound("s2")
	session := v1alpha1.SandboxReleaseSpec{AgentRuntime: runtimeName, SessionID: "s1"}
	withdrawn := session
	withdrawn.Cancel = true

	uses := map[string]func() error{
		"its session's release withdrawn": func() error { _, err := w.ends(w.agent, v1alpha1.AnyClaim, withdrawn); return err },
		"its own release withdrawn": func() error {
			_, err := w.ends(w.agent, claim.Name, v1alpha1.SandboxReleaseSpec{UID: claim.UID, Cancel: true})
			return err
		},
		"touched": func() error {
			_, err := claims.Touch(t.Context(), claim.Name, &v1alpha1.SandboxTouch{Spec: v1alpha1.SandboxTouchSpec{UID: claim.UID}}, metav1.CreateOptions{})
			return err
		},
		"acquired": func() error { _, err := w.acquire(w.agent, "s1"); return err },
	}
	for name, use := range uses {
		t.Run(name+": kept", func(t *testing.T) {
			before := time.Now().Truncate(time.Microsecond)
			got, err := w.ends(w.agent, v1alpha1.AnyClaim, session)
			require.NoError(t, err)
			after := time.Now()
			require.Len(t, got, 1, "the other session's claim is left")
			assert.Equal(t, claim.UID, got[0].UID)
			assert.False(t, got[0].Deleted)
			require.NotNil(t, got[0].ReleaseAt)
			at := got[0].ReleaseAt.Add(-omniav1alpha1.DefaultReleaseGrace)
			assert.False(t, at.Before(before) || at.After(after), "released between %s and %s, to go at %s", before, after, got[0].ReleaseAt)

			again, err := w.ends(w.agent, claim.Name, v1alpha1.SandboxReleaseSpec{UID: claim.UID})
			require.NoError(t, err)
			require.Len(t, again, 1)
			assert.True(t, again[0].ReleaseAt.Equal(got[0].ReleaseAt), "one that is scheduled keeps its time")
			require.True(t, w.read(claim.Name).Status.ReleaseAt.Equal(got[0].ReleaseAt))

			require.NoError(t, use())
			used := w.read(claim.Name)
			assert.Equal(t, claim.UID, used.UID)
			assert.Nil(t, used.Status.ReleaseAt)
			assert.False(t, used.Status.LastUsedAt.Time.Before(before), "it is a use")
		})
	}
	assert.Nil(t, w.read(other.Name).Status.ReleaseAt)
}

func TestRelease_GraceOver_TheClaimGoesWithItsObjects(t *testing.T) {
	s := newSmall(t, onFakeNodes, func(r *framework.RuntimeWrapper) { r.ReleaseGrace(2 * time.Second) })
	name := s.ask("s")
	s.history.First(t, framework.BoundTimeout, name, "is Bound", framework.Bound)
	got, err := s.ends(s.agent, v1alpha1.AnyClaim, v1alpha1.SandboxReleaseSpec{AgentRuntime: smallName, SessionID: "s"})
	require.NoError(t, err)
	require.Len(t, got, 1)
	gone := s.history.WaitGone(t, name)
	assert.False(t, gone.Before(got[0].ReleaseAt.Time), "not before its time")
	assert.Less(t, gone.Sub(got[0].ReleaseAt.Time), framework.Shortly)
	s.noObjects()

	got, err = s.ends(s.agent, v1alpha1.AnyClaim, v1alpha1.SandboxReleaseSpec{AgentRuntime: smallName, SessionID: "s"})
	require.NoError(t, err, "nothing to release is success")
	assert.Empty(t, got)
}

// A touch that the server carries out after the release would withdraw it.
// releasesHold plays 1,000 rounds, each of which uses a session's sandbox and releases it meanwhile. Afterwards its claim must be released.
func (s *small) releasesHold(round func(session string) error) {
	const sessions, rounds = 10, 100
	var agents errgroup.Group
	for i := range sessions {
		session := fmt.Sprintf("s%d", i)
		claim := s.Claim(s.t, s.namespace, s.ask(session), framework.Bound)
		agents.Go(func() error {
			for range rounds {
				if err := round(session); err != nil {
					return err
				}
				now, err := s.Sandbox.SandboxV1alpha1().SandboxClaims(s.namespace).Get(s.t.Context(), claim.Name, metav1.GetOptions{})
				if err != nil || now.Status.ReleaseAt == nil {
					return cmp.Or(err, fmt.Errorf("the release of claim %s was withdrawn", claim.Name))
				}
			}
			return nil
		})
	}
	require.NoError(s.t, agents.Wait())
}

func TestRelease_WhileKeepAliveTouches_StaysScheduled(t *testing.T) {
	s := newSmall(t, onFakeNodes, func(r *framework.RuntimeWrapper) { r.MaxConcurrent(10) })
	s.releasesHold(func(session string) error {
		using, cancel := context.WithTimeout(t.Context(), framework.Shortly)
		defer cancel()
		sandbox, err := s.helper().Acquire(using, framework.MakeAcquire(smallName, session, handle).Spec)
		if err != nil {
			return err
		}
		kept := make(chan error, 1)
		go func() { kept <- sandbox.KeepAlive(using, time.Millisecond) }()
		return errors.Join(sandbox.Touch(using), sandbox.Release(using), <-kept, using.Err()) // KeepAlive touches during Touch, and Release ends it.
	})
}

func TestRelease_NeverBound_DeletedAtOnce(t *testing.T) {
	w := newWorld(t, unplaceable)
	got, err := w.acquireNow(w.agent, "s")
	require.NoError(t, err)
	claim := w.Claim(t, w.namespace, got.ClaimName, unschedulable)
	released, err := w.ends(w.agent, v1alpha1.AnyClaim, v1alpha1.SandboxReleaseSpec{AgentRuntime: runtimeName, SessionID: "s"})
	require.NoError(t, err)
	assert.Equal(t, []v1alpha1.ReleasedClaim{{Name: claim.Name, UID: claim.UID, Deleted: true}}, released)
	_, err = w.Sandbox.SandboxV1alpha1().SandboxClaims(w.namespace).Get(t.Context(), claim.Name, metav1.GetOptions{})
	require.True(t, apierrors.IsNotFound(err), "got %v", err)
	w.noObjects()
}
