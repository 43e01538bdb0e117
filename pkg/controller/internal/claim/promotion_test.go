package claim

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

const createVersion = "create ProjectVersion"

// workingWorld has a Bound claim with a targetPath.
func workingWorld(t *testing.T) *world {
	t.Helper()
	w := boundWorld(t)
	w.change(func(c *v1alpha1.SandboxClaim) {
		setuptest.Acquired(c)
		c.Spec.TargetPath, c.Spec.RequestedBy = setuptest.Project, &v1alpha1.RequestedBy{Subject: "ada"}
	})
	setuptest.Update(w.World, w.sandbox, &v1alpha1.Sandbox{}, func(s *v1alpha1.Sandbox) {
		setuptest.Mount(s, v1alpha1.MountRoleScratch, "")
		s.Status.ReadyAt = at(0)
	})
	return w
}

// wait lets the controller act, and moves the clock to its requeue.
func (w *world) wait() { w.Helper(); w.Now.Step(w.Settle(w.r, "a").RequeueAfter) }

// ended lets the controller act, and says whether the claim has failed or gone, which ends its Sandbox.
func (w *world) ended() bool {
	w.Helper()
	w.Settle(w.r, "a")
	return !w.Read("a", &v1alpha1.SandboxClaim{}) || w.status().Phase == v1alpha1.PhaseFailed
}

func (w *world) endPromotion(phase v1alpha1.PromotionPhase) *v1alpha1.ProjectVersion {
	w.Helper()
	return setuptest.Update(w.World, w.Versions()[0].Name, &v1alpha1.ProjectVersion{}, func(v *v1alpha1.ProjectVersion) { v.Status.Phase = phase })
}

func TestClaimWithWork_AtItsDeadline_IsPromotedOnceBeforeItEnds(t *testing.T) {
	for name, tt := range map[string]struct {
		sandbox v1alpha1.SandboxPhase
		release *metav1.MicroTime
		cause   v1alpha1.PromotionCause
		ends    v1alpha1.PromotionPhase
	}{
		"idle":                          {v1alpha1.SandboxReady, nil, v1alpha1.CauseIdle, v1alpha1.PromotionCompleted},
		"idle, and the promotion fails": {v1alpha1.SandboxReady, nil, v1alpha1.CauseIdle, v1alpha1.PromotionFailed},
		"released":                      {v1alpha1.SandboxReady, at(time.Minute), v1alpha1.CauseReleased, v1alpha1.PromotionCompleted},
		"Pending again, and idle":       {v1alpha1.SandboxPending, nil, v1alpha1.CauseIdle, v1alpha1.PromotionCompleted},
		"Pending again, and released":   {v1alpha1.SandboxPending, at(time.Minute), v1alpha1.CauseReleased, v1alpha1.PromotionCompleted},
	} {
		t.Run(name, func(t *testing.T) {
			w := workingWorld(t)
			w.reports(tt.sandbox, v1alpha1.ReasonPodNotReady)
			w.change(func(c *v1alpha1.SandboxClaim) { c.Status.ReleaseAt = tt.release })
			w.wait()
			assert.Empty(t, w.Versions())
			w.Lags["Sandbox "+w.sandbox] = nil
			require.False(t, w.ended())
			w.r = &Reconciler{Clusters: w.Clusters}
			require.False(t, w.ended(), "a new leader waits too")
			assert.Empty(t, waitingToEnd(t.Context(), &w.Versions()[0]))

			version := w.endPromotion(tt.ends)
			assert.Equal(t, tt.cause, version.Spec.Cause)
			assert.Equal(t, "sandboxes/"+w.sandbox, version.Spec.Directory)
			assert.Equal(t, v1alpha1.ConflictsKeepBoth, version.Spec.Conflicts)
			assert.Equal(t, &v1alpha1.RequestedBy{Subject: "ada"}, version.Spec.RequestedBy)
			assert.Equal(t, setup.Named(setuptest.Namespace, "a"), waitingToEnd(t.Context(), version))
			assert.True(t, w.ended())
			if tt.ends != v1alpha1.PromotionCompleted {
				assert.Len(t, w.Versions(), 1, "the directory is kept for a retry anyway")
				return
			}
			require.Len(t, w.Versions(), 2)
			final := w.Versions()[1]
			assert.Equal(t, v1alpha1.CauseFinal, final.Spec.Cause)
			assert.Equal(t, v1alpha1.ReasonWaitingForPod, final.Status.Reason)
			assert.Equal(t, version.Spec.Directory, final.Spec.Directory)
			assert.NotEmpty(t, final.Spec.AfterSandbox)
		})
	}
}

func TestClaimWithWork_UsedDuringItsPromotion_Stays_AndIsPromotedAgain(t *testing.T) {
	w := workingWorld(t)
	w.wait()
	require.False(t, w.ended())
	w.change(func(c *v1alpha1.SandboxClaim) { c.Status.LastUsedAt = at(idle) })
	w.endPromotion(v1alpha1.PromotionCompleted)
	w.wait()
	assert.False(t, w.ended())
	assert.Len(t, w.Versions(), 2)
}

func TestClaimWithWork_UsedJustBeforeItsDeletion_ItsFinalPromotionIsWithdrawn(t *testing.T) {
	w := workingWorld(t)
	w.wait()
	require.False(t, w.ended())
	w.endPromotion(v1alpha1.PromotionCompleted)
	w.Fails[deleteClaim] = apierrors.NewConflict(v1alpha1.Resource("sandboxclaims"), "a", errors.New("it was used"))
	for range 2 {
		_, _, err := w.look()
		require.NoError(t, err)
		require.Len(t, w.Versions(), 2)
	}
	w.change(func(c *v1alpha1.SandboxClaim) { c.Status.LastUsedAt = at(idle) })
	require.False(t, w.ended())
	assert.Len(t, w.Versions(), 1, "so a deletion by hand promotes nothing")
}

func TestClaimWithWork_ItsPromotionDoesNotEnd_EndsAfterFiveMinutes(t *testing.T) {
	w := workingWorld(t)
	w.wait()
	w.wait()
	assert.Equal(t, idle+5*time.Minute, w.Now.Since(setuptest.Began))
	assert.True(t, w.ended())
}

func TestClaimWithWork_TheCacheLacksItsPromotion_GetsNoSecond(t *testing.T) {
	w := workingWorld(t)
	w.wait()
	require.False(t, w.ended())
	w.Lags["ProjectVersion "+w.Versions()[0].Name] = nil
	_, after, err := w.look()
	require.NoError(t, err)
	assert.Equal(t, setup.Soon, after)
	assert.Len(t, w.Versions(), 1)
}

func TestClaimWithWork_ACallFails_ItStays(t *testing.T) {
	for _, call := range []string{"read Sandbox", createVersion} {
		w := workingWorld(t)
		w.Now.Step(2 * idle)
		w.Fails[call] = assert.AnError
		did, _, err := w.look()
		require.ErrorIs(t, err, assert.AnError, call)
		assert.NotContains(t, did, deleteClaim, call)
	}
}

func TestClaimWithWork_ItsPromotionIsForbidden_EndsAfterFiveMinutesWithAWarning(t *testing.T) {
	w := workingWorld(t)
	w.Fails[createVersion] = apierrors.NewForbidden(v1alpha1.Resource("projectversions"), "", errors.New("by a policy"))
	w.wait()
	w.Now.Step(time.Hour) // nobody led
	_, _, err := w.look()
	require.ErrorContains(t, err, "by a policy")
	w.Now.Step(workspacerules.PromotionWait)
	assert.True(t, w.ended())
	assert.Regexp(t, "Warning NotPromoted claim a is ending or being suspended, and its work is not promoted: .*by a policy", w.Recorded()[0])
}

func TestClaim_DeletedInTheForeground_DoesNotWaitForItsFiles(t *testing.T) {
	w := workingWorld(t)
	w.change(func(c *v1alpha1.SandboxClaim) { c.Finalizers = []string{v1alpha1.FinalizerForeground} })
	w.Delete("a", &v1alpha1.SandboxClaim{})
	require.False(t, w.ended())
	w.EndSandbox(w.sandbox)
	assert.True(t, w.ended())
	assert.Empty(t, w.Versions())
}
