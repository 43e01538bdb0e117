package hostobjects

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
)

// ToolsLimit is the size limit of the volume that holds the program sandbox-tools and the trusted certificates.
var ToolsLimit = resource.MustParse("64Mi")

var ToolsMount = corev1.VolumeMount{Name: v1alpha1.ToolsVolume, MountPath: v1alpha1.ToolsPath}

// InstallFlag has prepare copy sandbox-tools to the tools volume.
const InstallFlag = "--install=" + v1alpha1.ToolsPath

// AlsoPrepare gives the init container prepare one more step, which may need a mount. The steps share one container, because each costs about a second.
func AlsoPrepare(pod *corev1.PodSpec, image string, mount *corev1.VolumeMount, args ...string) {
	if len(pod.InitContainers) == 0 {
		// With the sandbox's resources, the pod requests no more than without it.
		pod.InitContainers = []corev1.Container{ToolsContainer(task.CommandPrepare, image, pod.Containers[0].Resources)}
	}
	prepare := &pod.InitContainers[0]
	prepare.Args = append(prepare.Args, args...)
	if mount != nil && !slices.ContainsFunc(prepare.VolumeMounts, func(m corev1.VolumeMount) bool { return m.Name == mount.Name }) {
		prepare.VolumeMounts = append(prepare.VolumeMounts, *mount)
	}
}

// ToolsContainer runs a command of sandbox-tools, and has its name.
func ToolsContainer(command, image string, resources corev1.ResourceRequirements) corev1.Container {
	return corev1.Container{
		Name: command, Image: image, ImagePullPolicy: corev1.PullIfNotPresent, Args: []string{command},
		Resources: *resources.DeepCopy(), SecurityContext: Unprivileged(true),
	}
}
