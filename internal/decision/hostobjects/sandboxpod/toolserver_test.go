package sandboxpod

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/internal/fixture"
)

func TestGolden_ToolServer(t *testing.T) {
	for name, user := range map[string]*v1alpha1.ClassUser{"named": {Name: "agent", UID: new(int64(1000))}, "root": {Name: "root"}} {
		s := fixture.BoxOf(fixture.Plain())
		class := &s.Spec.Class
		class.ToolServer = &v1alpha1.ToolServer{Shell: "bash", MaxOutputBytes: 32768, DefaultTimeoutSeconds: 50}
		class.User, class.WorkingDir, class.Env = user, "/testbed", []v1alpha1.EnvVar{{Name: "HOME", Value: "/home/$(A)"}}
		pod := newPod(s)
		UseToolsImage(pod, s, "tools:2")
		assertRestricted(t, &pod.Spec)
		assertGolden(t, "toolserver-"+name, pod)
	}
}

func TestSavedOutput_CannotFillAVolume(t *testing.T) {
	class := fixture.Plain()
	assert.EqualValues(t, 64<<20, savedOutputLimit(&class))
	class.Resources.Limits[corev1.ResourceEphemeralStorage] = resource.MustParse("80Mi")
	assert.EqualValues(t, 10<<20, savedOutputLimit(&class))
	class.Filesystem = &v1alpha1.Filesystem{Scratch: []v1alpha1.ScratchVolume{{MountPath: "/tmp/", SizeLimit: resource.MustParse("16Mi")}}}
	assert.EqualValues(t, 2<<20, savedOutputLimit(&class))
}

func TestDirectHosts_WithAllPublicHosts_HideNoTopLevelDomain(t *testing.T) {
	s := &v1alpha1.Sandbox{}
	s.Namespace = "team"
	s.Spec.Class.Egress = &v1alpha1.Egress{AllowedServices: []v1alpha1.AllowedService{{Name: "app"}, {Name: "mirror"}}}
	s.Spec.Egress = &v1alpha1.SandboxEgress{Connections: []v1alpha1.BoundConnection{{ConnectionAccess: v1alpha1.ConnectionAccess{AllPublicHosts: true}}}}
	assert.Subset(t, directHosts(s, "pod"), []string{"mirror", "app.team"})
	assert.NotContains(t, directHosts(s, "pod"), "app")
}

func TestGolden_FastStart(t *testing.T) {
	user := &UserFiles{ImageID: "sha256:1", Files: map[string]string{"passwd": "p\n", "group": "g\n", "gitconfig": "c\n"}}
	for name, tt := range map[string]struct {
		mounts bool
		user   *UserFiles
	}{"gated": {}, "mounted": {true, nil}, "whole": {true, user}} {
		s := fixture.BoxOf(fixture.Plain())
		s.Spec.Class.ToolServer = &v1alpha1.ToolServer{}
		pod := newPod(s)
		Connect(pod, s, Network{ServerIP: "10.96.0.5", ControlSecret: "secret"})
		if tt.mounts {
			MountTools(pod, s, "tools:2")
		}
		if tt.user != nil {
			GiveUserFiles(pod, s, tt.user)
		}
		assertRestricted(t, &pod.Spec)
		assertGolden(t, "faststart-"+name, pod)
	}
}

func TestConnect_TheToolServerWaits_OnlyIfItsReadinessTells(t *testing.T) {
	for name, tt := range map[string]struct {
		readiness  *v1alpha1.Readiness
		onlyReport bool
		gated      bool
	}{
		"by default":                  {gated: true},
		"the class has another probe": {readiness: &v1alpha1.Readiness{}},
		"the wait must be reported":   {onlyReport: true},
	} {
		s := fixture.BoxOf(fixture.Plain())
		s.Spec.Class.ToolServer, s.Spec.Class.Readiness = &v1alpha1.ToolServer{}, tt.readiness
		pod := newPod(s)
		Connect(pod, s, Network{ServerIP: "10.96.0.5", OnlyReport: tt.onlyReport})
		MountTools(pod, s, "tools:2")
		const waits = "--canary=10.96.0.5:8084"
		assert.Equal(t, tt.gated, slices.Contains(pod.Spec.Containers[0].Command, waits), name)
		assert.Equal(t, !tt.gated, slices.Contains(pod.Spec.InitContainers[0].Args, waits), name)
	}
}

func TestNodeOf_ImageVolumes(t *testing.T) {
	for runtime, want := range map[string]bool{
		"containerd://2.1.0": true, "containerd://2.4.2+unknown": true, "containerd://2.1.5-k3s1": true, "cri-o://1.33.1": true,
		"containerd://2.0.6": false, "containerd://1.7.27": false, "docker://28.2.2": false, "": false,
	} {
		node := &corev1.Node{Status: corev1.NodeStatus{NodeInfo: corev1.NodeSystemInfo{ContainerRuntimeVersion: runtime}}}
		assert.Equal(t, want, hostobjects.NodeOf(node).ImageVolumes, runtime)
	}
}

func TestSchedulable_LeavesOutNodesThatRepelThePod(t *testing.T) {
	tainted := func(key string, effect corev1.TaintEffect) hostobjects.Node {
		return hostobjects.Node{Name: key, Ready: true, Taints: []corev1.Taint{{Key: key, Effect: effect}}}
	}
	nodes := []hostobjects.Node{
		tainted("tolerated", corev1.TaintEffectNoSchedule), tainted("avoided", corev1.TaintEffectPreferNoSchedule),
		tainted("windows", corev1.TaintEffectNoSchedule), {Name: "not ready"},
	}
	pod := &corev1.Pod{Spec: corev1.PodSpec{Tolerations: []corev1.Toleration{{Key: "tolerated", Operator: corev1.TolerationOpExists}}}}
	assert.Equal(t, nodes[:2], hostobjects.Schedulable(pod, nodes))
}
