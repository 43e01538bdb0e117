package sandboxes

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/sandboxpod"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

// free makes a Sandbox one that a pool keeps.
func free(s *v1alpha1.Sandbox) { s.Spec.ClaimRef, s.Spec.PoolName = nil, "shell" }

func TestFreeSandbox_ItsPodIsDeleted_ItEndsAndGetsNoOther(t *testing.T) {
	w := readyWorld(t, free)
	w.Delete(w.name+"-0", &corev1.Pod{})
	did, _, err := w.look()
	require.NoError(t, err)
	assert.Contains(t, did, "delete Sandbox")
	assert.NotContains(t, did, createPod)
	assert.NotNil(t, w.sandbox().DeletionTimestamp)
}

func TestFreeSandbox_ItsPodEnds_ItFails_SoThatItsPoolPauses(t *testing.T) {
	for _, w := range []*world{newWorld(t, free), readyWorld(t, free)} {
		w.settle()
		w.pod("-0", evicted)
		w.settle()
		assert.Equal(t, v1alpha1.SandboxFailed, w.status().Phase)
		assert.Contains(t, w.ready().Message, "the node was low on memory")
		assert.False(t, w.Read(w.name+"-1", &corev1.Pod{}))
	}
}

func TestSandboxOfAPool_ItsClaimDoesNotNameItYet_IsLookedAtAgain(t *testing.T) {
	w := readyWorld(t, func(s *v1alpha1.Sandbox) { s.Spec.PoolName = "shell" })
	assert.Positive(t, w.Settle(w.r, w.name).RequeueAfter)
	setuptest.Update(w.World, "a", &v1alpha1.SandboxClaim{}, func(c *v1alpha1.SandboxClaim) { c.Status.SandboxName = w.name })
	assert.Zero(t, w.Settle(w.r, w.name).RequeueAfter)
}

func TestFreeSandbox_MayBeEvicted_UntilAClaimHasIt(t *testing.T) {
	w := readyWorld(t, free)
	evictable := func() string { return w.pod("-0", func(*corev1.Pod) {}).Annotations[sandboxpod.SafeToEvict] }
	forKarpenter := func() string { return w.pod("-0", func(*corev1.Pod) {}).Annotations["karpenter.sh/do-not-disrupt"] }
	assert.Equal(t, "true", evictable())
	assert.Empty(t, forKarpenter())
	setuptest.Update(w.World, w.name, &v1alpha1.Sandbox{}, func(s *v1alpha1.Sandbox) {
		s.Spec.ClaimRef = setuptest.Sandbox(setuptest.Claim("a")).Spec.ClaimRef
	})
	setuptest.Update(w.World, "a", &v1alpha1.SandboxClaim{}, func(c *v1alpha1.SandboxClaim) { c.Status.BoundAt = &metav1.MicroTime{Time: w.Now.Now()} })
	did, after, err := w.look()
	require.NoError(t, err)
	assert.Empty(t, did)
	assert.Equal(t, protectAfter, after)
	w.Now.Step(after)
	did, _, err = w.look()
	require.NoError(t, err)
	assert.Equal(t, []string{"patch Pod"}, did)
	assert.Equal(t, "false", evictable())
	assert.Equal(t, "true", forKarpenter())
	w.settle()
}
