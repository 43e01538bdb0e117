package explain

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

func unreadySince(since time.Time, reason string) []metav1.Condition {
	return []metav1.Condition{{Type: v1alpha1.ConditionReady, Status: metav1.ConditionFalse, Reason: reason, LastTransitionTime: metav1.NewTime(since)}}
}

func TestClaimIsStuck(t *testing.T) {
	now := time.Unix(1e9, 0)
	long := now.Add(-time.Hour)
	type status = v1alpha1.SandboxClaimStatus
	for name, tt := range map[string]struct {
		status status
		stuck  bool
	}{
		"bound":                     {status{Phase: "Bound"}, false},
		"its promotion failed":      {status{Phase: "Bound", SyncError: "full"}, true},
		"failed":                    {status{Phase: "Failed"}, true},
		"starting":                  {status{Phase: "Pending", Conditions: unreadySince(now, "Creating")}, false},
		"starting for an hour":      {status{Phase: "Pending", Conditions: unreadySince(long, "Creating")}, true},
		"unschedulable":             {status{Phase: "Pending", Conditions: unreadySince(now, "Unschedulable")}, true},
		"suspended for an hour":     {status{Phase: "Pending", Conditions: unreadySince(long, "Suspended")}, false},
		"resumed after that, today": {status{Phase: "Pending", Conditions: unreadySince(long, "Creating"), WokenAt: &metav1.MicroTime{Time: now}}, false},
	} {
		assert.Equal(t, tt.stuck, ClaimIsStuck(&v1alpha1.SandboxClaim{Status: tt.status}, now), name)
	}
}

func TestSessionIsStuck(t *testing.T) {
	now := time.Unix(1e9, 0)
	long := now.Add(-time.Hour)
	type status = v1alpha1.AgentSessionStatus
	for name, tt := range map[string]struct {
		status status
		stuck  bool
	}{
		"suspended":            {status{Phase: "Suspended", Conditions: unreadySince(long, "Idle")}, false},
		"ended":                {status{Phase: "Failed", Outcome: &v1alpha1.SessionOutcome{}}, false},
		"lacks its image":      {status{Phase: "Provisioning", Conditions: unreadySince(now, "ImagePullBackOff")}, true},
		"starting for an hour": {status{Phase: "Provisioning", Conditions: unreadySince(long, "Creating")}, true},
		"resuming":             {status{Phase: "Provisioning", Conditions: unreadySince(long, "Creating"), ReadyAt: &metav1.MicroTime{}}, false},
	} {
		assert.Equal(t, tt.stuck, SessionIsStuck(&v1alpha1.AgentSession{Status: tt.status}, now), name)
	}
	held := &v1alpha1.AgentSession{Status: status{Phase: "Pending", Conditions: unreadySince(long, "SuspendRequested")}}
	held.Spec.Suspend = true
	assert.False(t, SessionIsStuck(held, now), "it was created suspended")
}

func TestPoolIsStuck(t *testing.T) {
	for reason, stuck := range map[string]bool{"Refilling": false, "CeilingReached": false, "ClassNotFound": true} {
		pool := &v1alpha1.SandboxPool{Status: v1alpha1.SandboxPoolStatus{Conditions: unreadySince(time.Time{}, reason)}}
		assert.Equal(t, stuck, PoolIsStuck(pool), reason)
	}
}
