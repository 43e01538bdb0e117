package workspacepod

import (
	"cmp"
	"fmt"
	"maps"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/units"
)

// WholeVolume is how sandbox-tools sees the workspace volume. No container of an agent has this mount.
var WholeVolume = corev1.VolumeMount{Name: v1alpha1.WorkspaceVolumeName, MountPath: "/volume"}

func AttachVolume(pod *corev1.Pod, volume v1alpha1.WorkspaceVolume) {
	onVolume := map[string]string{v1alpha1.LabelVolume: "workspace"}
	maps.Copy(pod.Labels, onVolume)
	pod.Spec.Volumes = append(pod.Spec.Volumes, corev1.Volume{Name: WholeVolume.Name, VolumeSource: corev1.VolumeSource{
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

func TaskFlags(of any) []string {
	return []string{"--volume=" + WholeVolume.MountPath, "--task=" + hostobjects.Literal(hostobjects.AsJSON(of))}
}

// Volume is the PersistentVolumeClaim of a Workspace, as Omnia creates it. It has no owner, so that only a person deletes the files.
func Volume(workspace *omniav1alpha1.Workspace, defaultClass string) (*corev1.PersistentVolumeClaim, error) {
	storage, namespace := workspace.Spec.Storage, workspace.Spec.Namespace.Name
	size, err := units.ParseSize(cmp.Or(storage.Size, "10Gi"), resource.MustParse("1Mi"))
	if err != nil {
		return nil, fmt.Errorf("spec.storage.size of Workspace %s is %q, which %w", workspace.Name, storage.Size, err)
	}
	claim := &corev1.PersistentVolumeClaim{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: workspacerules.VolumeName(namespace), Labels: map[string]string{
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
