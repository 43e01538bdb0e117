package hostobjects

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"path"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/units"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
)

// wholeVolume is how sandbox-tools sees the workspace volume. No container of an agent has this mount.
var wholeVolume = corev1.VolumeMount{Name: v1alpha1.WorkspaceVolumeName, MountPath: "/volume"}

// mountWorkspace gives the sandbox its directory and any home, and nothing else of the volume. prepare makes sure first
// that no link is on their paths.
func mountWorkspace(pod *corev1.Pod, s *v1alpha1.Sandbox) {
	workspace, main := s.Spec.Workspace, &pod.Spec.Containers[0]
	attachVolume(pod, workspace.WorkspaceVolume)
	main.VolumeMounts = append(main.VolumeMounts, corev1.VolumeMount{
		Name: wholeVolume.Name, MountPath: s.Spec.Class.Filesystem.Workspace.MountPath, SubPath: lifecycle.SubPathOf(s), ReadOnly: workspace.ReadOnly,
	})
	home := lifecycle.HomeOf(&s.Spec)
	if home != "" {
		main.VolumeMounts = append(main.VolumeMounts, corev1.VolumeMount{
			Name: wholeVolume.Name, MountPath: s.Spec.Class.Projects.HomePath, SubPath: path.Join(workspace.Content, home),
		})
	}
	alsoPrepare(&pod.Spec, s.Spec.ToolsImage, &wholeVolume, taskFlags(task.Prepare{
		Content: workspace.Content, Path: lifecycle.DirectoryOf(s), MustExist: workspace.MustExist,
		CopyFrom: workspace.CopyFrom, KeepBase: workspace.KeepBase, Home: home,
		Limits: task.Limits{Files: workspace.MaxFiles, Bytes: workspace.MaxBytes},
	})...)
	if lifecycle.EditsInPlace(s) {
		// For a container that restarts, the kubelet resolves the path again without prepare, and follows links that others have put there since.
		pod.Spec.RestartPolicy = corev1.RestartPolicyNever
	}
}

func attachVolume(pod *corev1.Pod, volume v1alpha1.WorkspaceVolume) {
	onVolume := map[string]string{v1alpha1.LabelVolume: "workspace"}
	maps.Copy(pod.Labels, onVolume)
	pod.Spec.Volumes = append(pod.Spec.Volumes, corev1.Volume{Name: wholeVolume.Name, VolumeSource: corev1.VolumeSource{
		PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: volume.ClaimName},
	}})
	if volume.Shared { // to change the owner of a whole share takes minutes
		pod.Spec.SecurityContext.FSGroup, pod.Spec.SecurityContext.FSGroupChangePolicy = nil, nil
		return
	}
	// On a second node, a pod would wait for the disk for ever.
	pod.Spec.Affinity = cmp.Or(pod.Spec.Affinity, &corev1.Affinity{})
	pod.Spec.Affinity.PodAffinity = &corev1.PodAffinity{RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{{
		LabelSelector: &metav1.LabelSelector{MatchLabels: onVolume}, TopologyKey: corev1.LabelHostname,
	}}}
}

func taskFlags(of any) []string {
	return []string{"--volume=" + wholeVolume.MountPath, "--task=" + literal(asJSON(of))}
}

func asJSON(of any) string {
	text, err := json.Marshal(of)
	if err != nil {
		panic(fmt.Sprintf("encoding a %T: %v", of, err)) // cannot happen: tasks and pods have only texts and numbers
	}
	return string(text)
}

// WorkspaceVolume is the PersistentVolumeClaim of a Workspace, as Omnia creates it. It has no owner, so that only a person deletes the files.
func WorkspaceVolume(workspace *omniav1alpha1.Workspace, defaultClass string) (*corev1.PersistentVolumeClaim, error) {
	storage, namespace := workspace.Spec.Storage, workspace.Spec.Namespace.Name
	size, err := units.ParseSize(cmp.Or(storage.Size, "10Gi"), resource.MustParse("1Mi"))
	if err != nil {
		return nil, fmt.Errorf("spec.storage.size of Workspace %s is %q, which %w", workspace.Name, storage.Size, err)
	}
	claim := &corev1.PersistentVolumeClaim{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: lifecycle.VolumeName(namespace), Labels: map[string]string{
			"omnia.altairalabs.ai/workspace": workspace.Name, "omnia.altairalabs.ai/workspace-managed": "true",
		}},
		Spec: corev1.PersistentVolumeClaimSpec{Resources: corev1.VolumeResourceRequirements{Requests: corev1.ResourceList{corev1.ResourceStorage: size}}},
	}
	for _, mode := range storage.AccessModes {
		claim.Spec.AccessModes = append(claim.Spec.AccessModes, corev1.PersistentVolumeAccessMode(mode))
	}
	if len(storage.AccessModes) == 0 {
		claim.Spec.AccessModes = []corev1.PersistentVolumeAccessMode{corev1.ReadWriteMany}
	}
	if class := cmp.Or(storage.StorageClass, defaultClass); class != "" {
		claim.Spec.StorageClassName = &class
	}
	return claim, nil
}
