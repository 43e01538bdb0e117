package hostobjects

import (
	"testing"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

func TestCPULimit_IsInTheEnvironment_OnlyWithARuntimeClass(t *testing.T) {
	told := corev1.EnvVar{Name: "SANDBOX_CPU_LIMIT_MILLICORES", Value: "1500"}
	s := boxOf(plain())
	s.Spec.Class.ToolServer = &v1alpha1.ToolServer{}
	s.Spec.Class.Resources.Limits[corev1.ResourceCPU] = resource.MustParse("1.5")
	assert.NotContains(t, newPod(s).Spec.Containers[0].Env, told)

	s.Spec.Class.RuntimeClassName = new("gvisor")
	pod := newPod(s)
	assert.Contains(t, pod.Spec.Containers[0].Env, told)

	s.Spec.Egress = &v1alpha1.SandboxEgress{}
	Connect(pod, s, Network{ServerIP: "10.96.0.5"})
	assert.Contains(t, pod.Spec.Containers[0].Env, told, "Connections replace the environment")
}
