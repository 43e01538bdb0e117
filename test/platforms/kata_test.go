package platforms

import (
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
)

// underKata returns where a container's file is stored. Kata 3 keeps an emptyDir in the guest. It recognizes one by
// the source of the mount, which for a subPath is another folder of the kubelet, so that comes from the node.
func underKata(c corev1.Container, file string) string {
	var innermost corev1.VolumeMount
	for _, mount := range c.VolumeMounts {
		if strings.HasPrefix(file+"/", mount.MountPath+"/") && len(mount.MountPath) > len(innermost.MountPath) {
			innermost = mount
		}
	}
	side := "guest"
	if innermost.SubPath != "" {
		side = "node"
	}
	return path.Join(side, innermost.Name, innermost.SubPath, strings.TrimPrefix(file, innermost.MountPath))
}

func flagOf(t *testing.T, c corev1.Container, flag string) string {
	args := slices.Concat(c.Command, c.Args)
	i := slices.IndexFunc(args, func(arg string) bool { return strings.HasPrefix(arg, flag+"=") })
	require.GreaterOrEqual(t, i, 0, "%s has no %s", c.Name, flag)
	return strings.TrimPrefix(args[i], flag+"=")
}

func TestKata_TheSandboxSeesWhatItsInitContainersWrote(t *testing.T) {
	s := sandbox("a")
	s.Spec.Class.RuntimeClassName = new("kata")
	pod := sandboxPod(s, hostobjects.Platform{}).Spec
	prepare, addUser, main := pod.InitContainers[0], pod.InitContainers[1], pod.Containers[0]

	program := underKata(prepare, flagOf(t, prepare, "--install")+"/sandbox-tools")
	assert.Equal(t, program, underKata(addUser, v1alpha1.ToolsProgram))
	assert.Equal(t, program, underKata(main, v1alpha1.ToolsProgram))
	for _, file := range []string{"/passwd", "/group", "/gitconfig"} {
		assert.Equal(t, underKata(addUser, flagOf(t, addUser, "--to")+file), underKata(main, "/etc"+file))
	}
}
