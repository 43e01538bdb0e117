package sandboxpod

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/datavolumes"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/internal/fixture"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/sandboxspec"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/reuse"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
)

func withData(settings v1alpha1.SandboxSettings) *v1alpha1.Sandbox {
	class := fixture.Plain()
	class.ToolServer = &v1alpha1.ToolServer{}
	class.Reuse = true
	class.Snapshots = new(true)
	class.GPUs = &v1alpha1.ClassGPUs{Resource: "example.com/gpu", Max: 2, RuntimeClassName: "gpu"}
	class.Volumes = []v1alpha1.DataVolume{
		{Name: "data", PersistentVolumeClaim: "imagenet", MountPath: "/data", Access: "ReadOnly"},
		{Name: "files", Image: "example.com/files:1", MountPath: "/files", Access: "ReadOnly"},
		{Name: "cache", PersistentVolumeClaim: "cache", MountPath: "/$(cache)", Access: "ReadWrite", Optional: true},
	}
	s := fixture.BoxOf(*sandboxspec.WithSettings(&class, settings))
	s.Spec.ToolsImage = "tools:1"
	return s
}

var withCache = v1alpha1.SandboxSettings{Volumes: []v1alpha1.VolumeMount{{Name: "cache"}}}

func TestGolden_VolumesAndGPUs(t *testing.T) {
	settings := withCache
	settings.GPUs = 2
	s := withData(settings)
	assertGolden(t, "volumes-pod", newPod(s))
	assert.False(t, s.Reusable())
}

func TestPod_NeitherCleansNorArchivesADataVolume(t *testing.T) {
	s := withData(withCache)
	pod := newPod(s)
	reuse.Enable(pod, s, keys.Seal{})
	var named []string
	for _, arg := range pod.Spec.Containers[0].Command {
		if strings.Contains(arg, "-volume=") {
			named = append(named, arg)
		}
	}
	assert.ElementsMatch(t, []string{
		"--reuse-volume=/tmp", "--snapshot-volume=/tmp",
		"--data-volume=/data", "--data-volume=/files", "--data-volume=/$$(cache):rw",
	}, named)
	assert.False(t, HasImageVolume(pod), "that is about the tools")
}

func TestPod_WithoutGPUsOrWritableVolumes(t *testing.T) {
	pod := newPod(withData(v1alpha1.SandboxSettings{})).Spec
	for _, c := range append(pod.InitContainers, pod.Containers...) {
		assert.Contains(t, c.Env, corev1.EnvVar{Name: "NVIDIA_VISIBLE_DEVICES", Value: "void"}, c.Name)
	}
	assert.Nil(t, pod.RuntimeClassName)
	assert.Empty(t, pod.Tolerations)
	assert.NotNil(t, pod.SecurityContext.FSGroup, "a workspace needs it, and it spares read-only claims")
}

func TestPreferNodesOfVolumes_OnlyForThoseOfOneNode(t *testing.T) {
	s := withData(withCache)
	pod := newPod(s)
	with := func(mode corev1.PersistentVolumeAccessMode) *corev1.PersistentVolumeClaim {
		return &corev1.PersistentVolumeClaim{Spec: corev1.PersistentVolumeClaimSpec{AccessModes: []corev1.PersistentVolumeAccessMode{mode}}}
	}
	claims := map[string]*corev1.PersistentVolumeClaim{"imagenet": with(corev1.ReadOnlyMany), "cache": with(corev1.ReadWriteOnce)}
	PreferNodesOfVolumes(pod, &s.Spec.Class, datavolumes.Claims{ByName: claims})
	terms := pod.Spec.Affinity.PodAffinity.PreferredDuringSchedulingIgnoredDuringExecution
	require.Len(t, terms, 1)
	assert.Equal(t, map[string]string{claimLabel("cache"): "true"}, terms[0].PodAffinityTerm.LabelSelector.MatchLabels)
	assert.Equal(t, "true", pod.Labels[claimLabel("cache")])
}

func TestScheduleWithImageVolumes(t *testing.T) {
	s := withData(v1alpha1.SandboxSettings{})
	old := hostobjects.Node{Labels: map[string]string{corev1.LabelHostname: "old"}}
	pod := newPod(s)
	assert.Contains(t, ScheduleWithImageVolumes(pod, &s.Spec.Class, []hostobjects.Node{old}).Message(), "volume files is an image, which none")
	assert.Zero(t, ScheduleWithImageVolumes(pod, &s.Spec.Class, nil))
	assert.Zero(t, ScheduleWithImageVolumes(pod, &s.Spec.Class, []hostobjects.Node{old, {ImageVolumes: true}}))
	assert.Empty(t, hostobjects.NodesFor(pod, []hostobjects.Node{old}, nil))
}
