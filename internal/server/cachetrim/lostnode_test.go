package cachetrim

import (
	"testing"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"

	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/podstate"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
)

func TestTrimPod_NotReady_ItsSandboxBlamesTheNodeOnlyIfTheKubeletDidNotReportIt(t *testing.T) {
	for _, tt := range []struct {
		reason     string
		containers corev1.ConditionStatus
		says       string
	}{
		{"", corev1.ConditionTrue, "its node node-1 is not ready or does not answer"},
		{"ContainersNotReady", corev1.ConditionFalse, "is not ready yet"},
		{"ReadinessGatesNotReady", corev1.ConditionTrue, "is not ready yet"},
	} {
		pod := &corev1.Pod{Spec: corev1.PodSpec{NodeName: "node-1"}}
		pod.Name = "pod"
		pod.Status.Conditions = []corev1.PodCondition{
			{Type: corev1.PodReady, Status: corev1.ConditionFalse, Reason: tt.reason},
			{Type: corev1.ContainersReady, Status: tt.containers},
		}
		trimPod(pod)
		assert.Contains(t, lifecycle.Assess(lifecycle.Observed{Pod: podstate.Observe(pod)}).Message, tt.says)
	}
}
