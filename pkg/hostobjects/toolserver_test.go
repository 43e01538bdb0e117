package hostobjects

import (
	"testing"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

func TestGolden_ToolServer(t *testing.T) {
	for name, user := range map[string]*v1alpha1.ClassUser{"named": {Name: "agent", UID: new(int64(1000))}, "root": {Name: "root"}} {
		s := boxOf(plain())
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
	class := plain()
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
