package sandboxpod

import (
	"testing"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/internal/fixture"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/workspacepod"
)

func TestScheduleAsRoot_NarrowsEachTermOfTheClassesAffinity(t *testing.T) {
	node := func(pool string, can bool) hostobjects.Node {
		return hostobjects.Node{Labels: map[string]string{"pool": pool, corev1.LabelHostname: pool}, UserNamespaces: can}
	}
	nodes, class := []hostobjects.Node{node("a", true), node("b", false), node("c", true)}, fixture.Plain()
	class.NodeAffinity = fixture.InPools("a", "b")
	pod := newPod(fixture.BoxOf(class))
	assert.False(t, hostobjects.ScheduleAsRoot(pod, hostobjects.NodesFor(pod, nodes, nil), nil).Exists())
	assert.Equal(t, nodes[:1], hostobjects.NodesFor(pod, nodes, nil))
	assert.Equal(t, fixture.InPools("a", "b"), class.NodeAffinity, "the class is shared")
}

func TestPod_OnADisk_KeepsTheClassesAffinity(t *testing.T) {
	pod := newPod(fixture.BoxOf(fixture.Everything()))
	workspacepod.AttachVolume(pod, v1alpha1.WorkspaceVolume{ClaimName: "disk"})
	assert.Equal(t, fixture.Everything().NodeAffinity, pod.Spec.Affinity.NodeAffinity)
	assert.NotNil(t, pod.Spec.Affinity.PodAffinity)
}
