package sandboxpod

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/internal/fixture"
)

func TestCPULimit_IsInTheEnvironment_OnlyWithARuntimeClass(t *testing.T) {
	told := corev1.EnvVar{Name: "SANDBOX_CPU_LIMIT_MILLICORES", Value: "1500"}
	s := fixture.BoxOf(fixture.Plain())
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

func TestDisk_IsTheVolumeOfTheWorkingFolder(t *testing.T) {
	s := fixture.BoxOf(fixture.Plain())
	s.Spec.Class.ToolServer = &v1alpha1.ToolServer{}
	s.Spec.Class.Filesystem = &v1alpha1.Filesystem{Scratch: []v1alpha1.ScratchVolume{
		{Name: "inner", MountPath: "/work/inner/", SizeLimit: resource.MustParse("2k")},
		{Name: "work", MountPath: "/work", SizeLimit: resource.MustParse("1k")},
		{Name: "fast", MountPath: "/fast", SizeLimit: resource.MustParse("3k"), Medium: v1alpha1.ScratchMediumMemory},
	}}
	for workdir, want := range map[string][]string{
		"/work/a":     {"--disk=/work", "--disk-limit=1000"},
		"/work/inner": {"--disk=/work/inner", "--disk-limit=2000"},
		"/fast":       {"--disk=/fast"},
		"/workshop":   {},
	} {
		s.Spec.Class.WorkingDir = workdir
		flags := slices.DeleteFunc(newPod(s).Spec.Containers[0].Command, func(flag string) bool {
			return !strings.HasPrefix(flag, "--disk")
		})
		assert.Equal(t, want, flags, workdir)
	}
}
