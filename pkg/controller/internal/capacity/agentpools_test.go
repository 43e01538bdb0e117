package capacity

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/agentsession/sessiontest"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

func TestAgentPool_FollowsItsSessions_AndEmptiesAtARevocation(t *testing.T) {
	w, by := newWorld(t), sessiontest.Governance(sessiontest.ClaimMode)
	require.NoError(t, setup.IndexByAgent(t.Context(), w.Own.Cache))
	w.Before[createSandbox] = func(s client.Object) {
		s.SetCreationTimestamp(metav1.Time{Time: w.Now.Now()})
		lifecycle.SetAssessment(s.(*v1alpha1.Sandbox), lifecycle.Assess(lifecycle.Observed{Routed: true}), w.Now.Now())
	}
	pool := &v1alpha1.SandboxPool{ObjectMeta: metav1.ObjectMeta{Namespace: setuptest.Namespace, Name: "warm"},
		Spec: v1alpha1.SandboxPoolSpec{AgentRef: &v1alpha1.AgentReference{Name: "coder"}, Replicas: ptr.To[int32](1), MaxReplicas: ptr.To[int32](5)}}
	w.Create(by.Agent, by.Tier, pool, sessiontest.New("a"), sessiontest.New("b"))
	stands := func() string {
		w.Settle(reconcile.Func(w.r.reconcileAgent), "coder")
		w.Settle(w.r, "") // as for a claim that names no runtime
		var all v1alpha1.SandboxList
		require.NoError(t, w.Own.List(t.Context(), &all))
		require.True(t, w.Read("warm", pool))
		return fmt.Sprint(len(all.Items), " ", v1alpha1.ReadyCondition(pool.Status.Conditions).Reason)
	}
	assert.Equal(t, "2 PoolFull", stands())
	w.Now.Step(time.Minute)
	assert.Equal(t, "1 PoolFull", stands())
	w.Create(sessiontest.Revocation(v1alpha1.RevocationBlock, w.Now.Now()))
	assert.Equal(t, "0 Blocked", stands())
}
