package hostobjects

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/files/task"
)

// toolsLimit is the size limit of the volume that holds the program sandbox-tools and the trusted certificates.
var toolsLimit = resource.MustParse("64Mi")

const toolsProgram = v1alpha1.ToolsPath + "/sandbox-tools"

var toolsMount = corev1.VolumeMount{Name: v1alpha1.ToolsVolume, MountPath: v1alpha1.ToolsPath}

// alsoPrepare gives the init container prepare one more step, which may need a mount. A pod has one for all steps, because each container costs about a second.
func alsoPrepare(pod *corev1.PodSpec, image string, mount *corev1.VolumeMount, args ...string) {
	if len(pod.InitContainers) == 0 {
		// With the sandbox's resources, the pod requests no more than without it.
		pod.InitContainers = []corev1.Container{toolsContainer(task.CommandPrepare, image, pod.Containers[0].Resources)}
	}
	prepare := &pod.InitContainers[0]
	prepare.Args = append(prepare.Args, args...)
	if mount != nil && !slices.ContainsFunc(prepare.VolumeMounts, func(m corev1.VolumeMount) bool { return m.Name == mount.Name }) {
		prepare.VolumeMounts = append(prepare.VolumeMounts, *mount)
	}
}

// toolsContainer runs a command of sandbox-tools, and has its name.
func toolsContainer(command, image string, resources corev1.ResourceRequirements) corev1.Container {
	return corev1.Container{
		Name: command, Image: image, ImagePullPolicy: corev1.PullIfNotPresent, Args: []string{command},
		Resources: *resources.DeepCopy(), SecurityContext: unprivileged(true),
	}
}

// runToolServer has a pod run sandbox-tools in place of its image's own program. The init container prepare copies it to a volume, which the sandbox
// may only read.
func runToolServer(pod *corev1.PodSpec, spec *v1alpha1.SandboxSpec) {
	class, main := &spec.Class, &pod.Containers[0]
	alsoPrepare(pod, spec.ToolsImage, &toolsMount, "--install="+v1alpha1.ToolsPath)
	main.WorkingDir = workdir(class)
	main.Command = []string{toolsProgram, "serve", fmt.Sprintf("--addr=:%d", toolPort(class).Port), "--workdir=" + literal(main.WorkingDir)}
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
