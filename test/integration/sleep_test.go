package integration

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

func TestSuspendIdle_ThreeSessionsShareOnePlace_InTurn_AtTheSameAddress(t *testing.T) {
	t.Parallel()
	w := newStorageWorld(t)
	w.Create(t, framework.MakeClass("sleepy").OnFakeNodes().SuspendIdle().In(w.namespace),
		framework.MakeToolRegistry(smallName, w.namespace).SandboxOf("shell", v1alpha1.SandboxClassKind, "sleepy").Obj(),
		framework.MakeRuntime(smallName, w.namespace).ToolRegistry(smallName).ServiceAccount(runtimeName+"-facade").MaxConcurrent(1).ReleaseGrace(0).Obj())
	s, queued := &small{world: w}, framework.InPhase(v1alpha1.PhaseQueued)
	holdsThePlace := func(name string) *v1alpha1.SandboxClaim {
		began := time.Now()
		claim := w.Claim(t, w.namespace, name, framework.Bound)
		if claim.Status.WokenAt != nil {
			assert.Less(t, time.Since(began), atOnce)
		}
		pods, err := w.Kube.CoreV1().Pods(w.namespace).List(t.Context(), metav1.ListOptions{LabelSelector: v1alpha1.LabelAgentRuntime})
		require.NoError(t, err)
		assert.Len(t, pods.Items, 1)
		return claim
	}
	sleep := func(claim *v1alpha1.SandboxClaim) {
		require.NoError(t, w.IdleOvernight(t.Context(), w.namespace, claim.Name))
	}

	a := holdsThePlace(s.ask("a"))
	sleep(a)
	b := holdsThePlace(s.ask("b"))
	c := w.Claim(t, w.namespace, s.ask("c"), queued)
	w.Claim(t, w.namespace, s.ask("a"), queued)
	sleep(b)
	sleep(holdsThePlace(c.Name))

	woken := holdsThePlace(a.Name)
	assert.Equal(t, a.UID, woken.UID)
	assert.Equal(t, a.Status.Addresses, woken.Status.Addresses)
	assert.Equal(t, a.Status.VolumeSubPath, woken.Status.VolumeSubPath)

	require.NoError(t, s.released(b.Name))
	w.Gone(t, b)
	w.Gone(t, &corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: b.Status.SandboxName}})
}
