package sandboxpod

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/internal/fixture"
)

func fullRootSandbox() *v1alpha1.Sandbox {
	s := fixture.BoxOf(fixture.Plain())
	s.Spec.Class.ToolServer = &v1alpha1.ToolServer{}
	s.Spec.Class.FullRoot = true
	return s
}

func TestGolden_FullRoot(t *testing.T) {
	s := fullRootSandbox()
	s.Spec.Class.User = &v1alpha1.ClassUser{Name: "user", UID: new(int64(1000)), Sudo: true}
	s.Spec.Class.WorkingDir = "/app"
	pod := newPod(s)
	UseToolsImage(pod, s, "tools:2")
	assertGolden(t, "fullroot", pod)
}

func TestFullRoot_AlwaysGetsTheNodesAddresses(t *testing.T) {
	s := fullRootSandbox()
	s.Spec.Class.Env = []v1alpha1.EnvVar{{Name: nodeAddressesVariable, Value: "192.0.2.1"}}
	s.Spec.Egress = &v1alpha1.SandboxEgress{}
	pod := newPod(s)
	Connect(pod, s, Network{ProxyIP: "10.96.0.7"})
	var sources []string
	for _, variable := range pod.Spec.Containers[0].Env {
		if variable.Name == nodeAddressesVariable {
			sources = append(sources, variable.Value+variable.ValueFrom.FieldRef.FieldPath)
		}
	}
	assert.Equal(t, []string{"status.hostIPs"}, sources)
}
