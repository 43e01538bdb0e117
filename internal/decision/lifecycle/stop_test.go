package lifecycle

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// usedAtStart returns a Bound claim that was last used at this time, and its Sandbox, which has a workspace.
func usedAtStart(start time.Time) (*v1alpha1.SandboxClaim, SuspensionPolicy) {
	at := &metav1.MicroTime{Time: start}
	s := &v1alpha1.Sandbox{Status: v1alpha1.SandboxStatus{ReadyAt: at}}
	s.Spec.Class.Filesystem = &v1alpha1.Filesystem{Workspace: &v1alpha1.WorkspaceMount{}}
	status := v1alpha1.SandboxClaimStatus{Phase: v1alpha1.PhaseBound, BoundAt: at, LastUsedAt: at}
	return &v1alpha1.SandboxClaim{Status: status}, SuspensionPolicy{Sandbox: s}
}

func TestKeepUntil_PostponesIdleness_AndEndAtWins(t *testing.T) {
	start := time.Unix(1000, 0)
	claim, sleep := usedAtStart(start)
	claim.Status.KeepUntil = &metav1.Time{Time: start.Add(10 * time.Hour)}
	expiry, after := sleep.Expire(claim, nil, start.Add(9*time.Hour))
	assert.Zero(t, expiry)
	assert.Equal(t, time.Hour, after)
	expiry, _ = sleep.Expire(claim, nil, start.Add(10*time.Hour))
	assert.Equal(t, Expiry{Delete: true, Cause: ExpiredIdle}, expiry)

	claim.Status.EndAt = &metav1.Time{Time: start.Add(time.Second)}
	expiry, _ = sleep.Expire(claim, nil, start.Add(time.Second))
	claim.Status.Stop = expiry.Stop
	expiry, _ = sleep.Expire(claim, nil, start.Add(time.Second))
	assert.Equal(t, Expiry{Delete: true, Cause: ExpiredStopped}, expiry)
}

func TestEndAt_SuspendsOrEnds(t *testing.T) {
	for name, tt := range map[string]struct {
		suspendAtEnd, waking, noWorkspace, suspends bool
	}{
		"by default":          {},
		"suspendAtEnd":        {suspendAtEnd: true, suspends: true},
		"without a workspace": {suspendAtEnd: true, noWorkspace: true},
		"during a slow wake":  {waking: true, suspends: true},
	} {
		start := time.Unix(1000, 0)
		claim, sleep := usedAtStart(start)
		claim.Spec.SuspendAtEnd, claim.Status.EndAt = tt.suspendAtEnd, &metav1.Time{Time: start}
		if tt.waking {
			claim.Status.Phase, claim.Status.WokenAt = v1alpha1.PhasePending, claim.Status.BoundAt
		}
		if tt.noWorkspace {
			sleep.Sandbox.Spec.Class.Filesystem = nil
		}
		expiry, _ := sleep.Expire(claim, nil, start)
		require.NotNil(t, expiry.Stop, name)
		assert.Equal(t, tt.suspends, expiry.Stop.Suspend, name)
	}
}

func TestResume_ThatNoCallerWasGiven_EndsInASuspension(t *testing.T) {
	start := time.Unix(1000, 0)
	claim, sleep := usedAtStart(start)
	now := metav1.MicroTime{Time: start}
	SetStatus(claim, SuspendedVerdict(""), now)
	require.True(t, Wake(claim, start))
	SetStatus(claim, Verdict{Phase: v1alpha1.PhaseBound}, now)

	idle, _ := sleep.Expire(claim, nil, start.Add(time.Hour))
	assert.False(t, idle.Delete)
	assert.NotNil(t, idle.Suspend)

	claim.Status.EndAt = &metav1.Time{Time: start}
	ended, _ := sleep.Expire(claim, nil, start)
	assert.Equal(t, StopAt(start, true), ended.Stop)
}
