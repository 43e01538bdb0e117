package hostobjects

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
)

// toolsLimit is the size limit of the volume that holds the program sandbox-tools and the trusted certificates.
var toolsLimit = resource.MustParse("64Mi")

var toolsMount = corev1.VolumeMount{Name: v1alpha1.ToolsVolume, MountPath: v1alpha1.ToolsPath}

// installFlag has prepare copy sandbox-tools to the tools volume.
const installFlag = "--install=" + v1alpha1.ToolsPath

// alsoPrepare gives the init container prepare one more step, which may need a mount. The steps share one container, because each costs about a second.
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
