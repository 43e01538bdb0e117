package sandboxpod

import (
	"path"

	corev1 "k8s.io/api/core/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/workspacepod"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/sandboxspec"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
)

// mountWorkspace gives the sandbox its directory and any home, and nothing else of the volume. prepare makes sure first
// that no link is on their paths.
func mountWorkspace(pod *corev1.Pod, s *v1alpha1.Sandbox) {
	workspace, main := s.Spec.Workspace, &pod.Spec.Containers[0]
	workspacepod.AttachVolume(pod, workspace.WorkspaceVolume)
	main.VolumeMounts = append(main.VolumeMounts, corev1.VolumeMount{
		Name: workspacepod.WholeVolume.Name, MountPath: s.Spec.Class.Filesystem.Workspace.MountPath, SubPath: lifecycle.SubPathOf(s), ReadOnly: workspace.ReadOnly,
	})
	home := sandboxspec.HomeOf(&s.Spec)
	if home != "" {
		main.VolumeMounts = append(main.VolumeMounts, corev1.VolumeMount{
			Name: workspacepod.WholeVolume.Name, MountPath: s.Spec.Class.Projects.HomePath, SubPath: path.Join(workspace.Content, home),
		})
	}
	hostobjects.AlsoPrepare(&pod.Spec, s.Spec.ToolsImage, &workspacepod.WholeVolume, workspacepod.TaskFlags(task.Prepare{
		Content: workspace.Content, Path: lifecycle.DirectoryOf(s), MustExist: workspace.MustExist,
		CopyFrom: workspace.CopyFrom, KeepBase: workspace.KeepBase, Home: home,
		Limits: task.Limits{Files: workspace.MaxFiles, Bytes: workspace.MaxBytes},
	})...)
	if lifecycle.EditsInPlace(s) {
		// For a container that restarts, the kubelet resolves the path again without prepare, and follows links that others have put there since.
		pod.Spec.RestartPolicy = corev1.RestartPolicyNever
	}
}
