package workspacepod

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/klog/v2"
)

func TestFollowDisk_ToleratesACordonButNotALostNode(t *testing.T) {
	pod := &corev1.Pod{}
	FollowDisk(pod)
	tolerates := func(key string, effect corev1.TaintEffect) bool {
		return slices.ContainsFunc(pod.Spec.Tolerations, func(toleration corev1.Toleration) bool {
			return toleration.ToleratesTaint(klog.Background(), &corev1.Taint{Key: key, Effect: effect}, false)
		})
	}
	assert.True(t, tolerates(corev1.TaintNodeUnschedulable, corev1.TaintEffectNoSchedule))
	for _, key := range []string{corev1.TaintNodeUnreachable, corev1.TaintNodeNotReady} {
		assert.False(t, tolerates(key, corev1.TaintEffectNoExecute))
		assert.True(t, slices.ContainsFunc(pod.Spec.Tolerations, func(toleration corev1.Toleration) bool {
			return toleration.Key == key && toleration.Effect == corev1.TaintEffectNoExecute
		}), "admission would add a toleration of %s", key)
	}
}
