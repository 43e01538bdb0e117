package sandboxpod

import (
	"fmt"
	"path"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
)

const (
	// Saved output may take this much of /tmp, and no more than an eighth of a limit at which the pod is evicted.
	maxSavedOutput   = 64 << 20
	savedOutputShare = 8
)

// userFilesMount is where add-user writes. The main container mounts each file by a subPath, which the kubelet resolves
// on the node. Kata and gVisor may keep an emptyDir inside the sandbox, where the kubelet would not find the files.
// They always take a subPath from the node, so add-user writes through one too.
var userFilesMount = corev1.VolumeMount{
	Name: v1alpha1.ToolsVolume, MountPath: v1alpha1.ToolsPath + "/etc", SubPath: "etc",
}

// runToolServer has a pod run sandbox-tools in place of its image's own program. The init container prepare copies it to a volume, which the
// sandbox may only read.
func runToolServer(pod *corev1.PodSpec, spec *v1alpha1.SandboxSpec) {
	class, main := &spec.Class, &pod.Containers[0]
	hostobjects.AlsoPrepare(pod, spec.ToolsImage, &hostobjects.ToolsMount, hostobjects.InstallFlag)
	if AddsUser(class) {
		addUser(pod, class)
	}
	main.WorkingDir = WorkingDir(class)
	main.Command = []string{v1alpha1.ToolsProgram, "serve", fmt.Sprintf("--addr=:%d", hostobjects.ToolPort(class).Port)}
	if main.WorkingDir != "" {
		main.Command = append(main.Command, "--workdir="+hostobjects.Literal(main.WorkingDir))
	}
	main.Command = append(main.Command, fmt.Sprintf("--max-saved-bytes=%d", savedOutputLimit(class)))
	if spec.Group != nil {
		main.Command = append(main.Command, "--group")
	}
	if spec.Group != nil && class.Evaluations {
		main.Command = append(main.Command, fmt.Sprintf("--services=%d", len(spec.Group.Members)))
	}
	tools := class.ToolServer
	if tools.Shell != "" {
		main.Command = append(main.Command, "--shell="+hostobjects.Literal(tools.Shell))
	}
	if tools.MaxOutputBytes > 0 {
		main.Command = append(main.Command, fmt.Sprintf("--max-output-bytes=%d", tools.MaxOutputBytes))
	}
	if tools.DefaultTimeoutSeconds > 0 {
		main.Command = append(main.Command, fmt.Sprintf("--default-timeout=%ds", tools.DefaultTimeoutSeconds))
	}
	hasWritableCopy := spec.Workspace != nil && spec.Workspace.CopyFrom != "" && !spec.Workspace.ReadOnly
	if hasWritableCopy && ptr.Deref(tools.GitBaseline, false) {
		main.Command = append(main.Command, "--git-baseline="+hostobjects.Literal(class.Filesystem.Workspace.MountPath))
		if class.Projects != nil { // an agent may file the history in its home under that commit
			main.Command = append(main.Command, "--git-same-root")
		}
	}
}

// addUser gives the sandbox's user an entry in /etc/passwd and /etc/group, and git's trust. It takes an init container of its own, because
// only a container of the class's image can read the entries that must stay. That container runs sandbox-tools, and nothing of the image.
func addUser(pod *corev1.PodSpec, class *v1alpha1.SandboxClassSpec) {
	main := &pod.Containers[0]
	command := []string{
		v1alpha1.ToolsProgram, v1alpha1.UserContainer, "--to=" + userFilesMount.MountPath,
		"--report=" + corev1.TerminationMessagePathDefault,
	}
	if class.User != nil && class.User.Name != "" {
		command = append(command, "--name="+hostobjects.Literal(class.User.Name))
	}
	if i := slices.IndexFunc(class.Env, func(e v1alpha1.EnvVar) bool { return e.Name == "HOME" }); i >= 0 {
		command = append(command, "--home="+hostobjects.Literal(class.Env[i].Value))
	}
	_, mounts := hostobjects.ScratchVolumes(class) // the image's HOME may be on one of them
	mounts[slices.IndexFunc(mounts, func(m corev1.VolumeMount) bool { return m.Name == hostobjects.ToolsMount.Name })] = hostobjects.ToolsMount
	mounts = append(mounts, userFilesMount)
	pod.InitContainers = append(pod.InitContainers, corev1.Container{
		Name: v1alpha1.UserContainer, Image: main.Image, ImagePullPolicy: main.ImagePullPolicy, Command: command, WorkingDir: "/",
		Resources: *main.Resources.DeepCopy(), SecurityContext: main.SecurityContext.DeepCopy(), VolumeMounts: mounts,
	})
	for _, file := range userFileNames {
		main.VolumeMounts = append(main.VolumeMounts, corev1.VolumeMount{
			Name: userFilesMount.Name, SubPath: path.Join(userFilesMount.SubPath, file),
			MountPath: "/etc/" + file, ReadOnly: true,
		})
	}
}

// UseToolsImage gives a new pod with the tool server this image for prepare. That of its Sandbox may be of an earlier release, which lacks
// the commands and flags that the pod is built with.
func UseToolsImage(pod *corev1.Pod, s *v1alpha1.Sandbox, image string) {
	if s.Spec.Class.ToolServer != nil {
		pod.Spec.InitContainers[0].Image = image
	}
}

func savedOutputLimit(class *v1alpha1.SandboxClassSpec) int64 {
	limit := int64(maxSavedOutput)
	if disk := class.Resources.Limits.StorageEphemeral(); !disk.IsZero() {
		limit = min(limit, disk.Value()/savedOutputShare)
	}
	for _, v := range hostobjects.ScratchOf(class) {
		if path.Clean(v.MountPath) != hostobjects.TmpPath {
			continue
		}
		limit = min(limit, v.SizeLimit.Value()/savedOutputShare)
		if memory := class.Resources.Limits.Memory(); v.Medium == v1alpha1.ScratchMediumMemory && !memory.IsZero() {
			limit = min(limit, memory.Value()/savedOutputShare)
		}
	}
	return limit
}

// AwaitVariables has a pod's tool server refuse commands until the server has sent it the claim's variables.
func AwaitVariables(pod *corev1.Pod) {
	pod.Spec.Containers[0].Command = append(pod.Spec.Containers[0].Command, "--await-variables")
}

// WorkingDir returns the folder in which the commands of a class with the tool server start; empty if the image decides.
func WorkingDir(class *v1alpha1.SandboxClassSpec) string {
	switch fs := class.Filesystem; {
	case class.WorkingDir != "", class.FullRoot:
		return class.WorkingDir
	case fs != nil && fs.Workspace != nil:
		return fs.Workspace.MountPath
	case fs != nil && len(fs.Scratch) > 0:
		return fs.Scratch[0].MountPath
	}
	return hostobjects.TmpPath
}
