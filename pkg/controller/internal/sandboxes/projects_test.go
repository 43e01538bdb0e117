package sandboxes

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

func TestWritableMount_ItsProjectHasBegunToRequireApproval_GetsNoNewPod(t *testing.T) {
	w := newWorld(t, func(s *v1alpha1.Sandbox) { setuptest.Mount(s, "project", "shared/wiki") })
	w.Create(&v1alpha1.SandboxProject{
		ObjectMeta: metav1.ObjectMeta{Namespace: setuptest.Namespace, Name: "wiki"},
		Spec:       v1alpha1.SandboxProjectSpec{Path: "shared/wiki", RequireApproval: true},
	})
	w.settle()
	assert.Equal(t, v1alpha1.ReasonProjectProtected, v1alpha1.ReadyCondition(w.sandbox().Status.Conditions).Reason)
	var pods corev1.PodList
	require.NoError(t, w.r.Host.Live.List(t.Context(), &pods))
	assert.Empty(t, pods.Items)
}
