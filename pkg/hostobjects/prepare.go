package hostobjects

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// toolsLimit is the size limit of the volume that holds the program sandbox-tools.
var toolsLimit = resource.MustParse("64Mi")

// runToolServer has a pod run sandbox-tools in place of its image's own program. The init container prepare copies it to a volume, which the sandbox
// may only read.
func runToolServer(pod *corev1.PodSpec, spec *v1alpha1.SandboxSpec) {
	class, main := &spec.Class, &pod.Containers[0]
	pod.InitContainers = []corev1.Container{{
		Name:            v1alpha1.PrepareContainer,
		Image:           spec.ToolsImage,
		ImagePullPolicy: corev1.PullIfNotPresent,
		Args:            []string{"prepare", "--install=" + v1alpha1.ToolsPath},
		Resources:       *main.Resources.DeepCopy(), // so the pod requests no more than without it
		VolumeMounts:    []corev1.VolumeMount{{Name: v1alpha1.ToolsVolume, MountPath: v1alpha1.ToolsPath}},
		SecurityContext: unprivileged(true),
	}}
	main.WorkingDir = workdir(class)
	main.Command = []string{v1alpha1.ToolsPath + "/sandbox-tools", "serve", fmt.Sprintf("--addr=:%d", toolPort(class).Port), "--workdir=" + literal(main.WorkingDir)}
}

// toolPort is the port of a class's tool server.
func toolPort(class *v1alpha1.SandboxClassSpec) v1alpha1.ClassPort {
	named := slices.IndexFunc(class.Ports, func(p v1alpha1.ClassPort) bool { return p.Name == class.ToolServer.Port })
	return class.Ports[max(named, 0)]
}

// workdir is where commands run, and what relative paths begin at.
func workdir(class *v1alpha1.SandboxClassSpec) string {
	switch fs := class.Filesystem; {
	case fs != nil && fs.Workspace != nil:
		return fs.Workspace.MountPath
	case fs != nil && len(fs.Scratch) > 0:
		return fs.Scratch[0].MountPath
	}
	return tmpPath
}
