package sandboxpod

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/datavolumes"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/volumefaults"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/volumecheck"
)

// mountDataVolumes gives a pod with the tool server the volumes of its Sandbox.
func mountDataVolumes(pod *corev1.Pod, s *v1alpha1.Sandbox) {
	class, main := &s.Spec.Class, &pod.Spec.Containers[0]
	for _, volume := range class.Volumes {
		name := v1alpha1.DataVolumePrefix + volume.Name
		mount := corev1.VolumeMount{Name: name, MountPath: volume.MountPath, ReadOnly: !volume.Writable()}
		var source corev1.VolumeSource
		if claim := volume.PersistentVolumeClaim; claim != "" {
			source.PersistentVolumeClaim = &corev1.PersistentVolumeClaimVolumeSource{ClaimName: claim, ReadOnly: mount.ReadOnly}
			pod.Labels[claimLabel(claim)] = "true"
		} else {
			source.Image = &corev1.ImageVolumeSource{Reference: volume.Image, PullPolicy: class.ImagePullPolicy}
		}
		if mount.ReadOnly && source.Image == nil {
			mount.RecursiveReadOnly = new(corev1.RecursiveReadOnlyIfPossible)
		}
		if volume.Writable() { // the kubelet would change the group and the mode of all its files
			pod.Spec.SecurityContext.FSGroup = nil
			pod.Spec.SecurityContext.FSGroupChangePolicy = nil
		}
		pod.Spec.Volumes = append(pod.Spec.Volumes, corev1.Volume{Name: name, VolumeSource: source})
		main.VolumeMounts = append(main.VolumeMounts, mount)
		checked := volumecheck.Mount{Path: volume.MountPath, Writable: volume.Writable()}
		main.Command = append(main.Command, hostobjects.Literal(checked.Argument()))
	}
	runFromPrivatePath(pod, s) // a link of the image could put a volume in the place of the tools
}

// claimLabel is on the pods that mount a PersistentVolumeClaim, whose name may be too long for a label.
func claimLabel(claim string) string {
	return v1alpha1.LabelVolume + "-" + lifecycle.NameDigits(hostobjects.NameDigits, claim)
}

// PreferNodesOfVolumes draws a new pod to the sandboxes that have one of its claims, if only one node can mount that.
// The scheduler would join required terms, and so ignore a pod that has only some of the claims.
func PreferNodesOfVolumes(pod *corev1.Pod, class *v1alpha1.SandboxClassSpec, claims datavolumes.Claims) {
	const strongest = 100
	for _, name := range datavolumes.ClaimNames(class) {
		modes := claims.ByName[name].Spec.AccessModes
		if slices.Contains(modes, corev1.ReadWriteMany) || slices.Contains(modes, corev1.ReadOnlyMany) {
			continue
		}
		pod.Spec.Affinity = cmp.Or(pod.Spec.Affinity, &corev1.Affinity{})
		pod.Spec.Affinity.PodAffinity = cmp.Or(pod.Spec.Affinity.PodAffinity, &corev1.PodAffinity{})
		preferred := &pod.Spec.Affinity.PodAffinity.PreferredDuringSchedulingIgnoredDuringExecution
		*preferred = append(*preferred, corev1.WeightedPodAffinityTerm{
			Weight: strongest,
			PodAffinityTerm: corev1.PodAffinityTerm{
				LabelSelector: &metav1.LabelSelector{MatchLabels: map[string]string{claimLabel(name): "true"}},
				TopologyKey:   corev1.LabelHostname,
			},
		})
	}
}

// ScheduleWithImageVolumes keeps a pod off those of its nodes whose container runtime cannot mount the class's images.
// It returns an obstacle if that leaves none. With no known nodes there is none, because an autoscaler may add one.
func ScheduleWithImageVolumes(pod *corev1.Pod, class *v1alpha1.SandboxClassSpec, nodes []hostobjects.Node) lifecycle.Obstacle {
	i := slices.IndexFunc(class.Volumes, func(volume v1alpha1.DataVolume) bool { return volume.Image != "" })
	if i < 0 {
		return lifecycle.Obstacle{}
	}
	nodes = hostobjects.NodesFor(pod, nodes, nil)
	unable := slices.DeleteFunc(slices.Clone(nodes), func(node hostobjects.Node) bool { return node.ImageVolumes })
	switch len(unable) {
	case 0:
	case len(nodes):
		return volumefaults.NoImageVolumes(class.Volumes[i].Name)
	default:
		hostobjects.RequireNodes(&pod.Spec, corev1.NodeSelectorOpNotIn, unable)
	}
	return lifecycle.Obstacle{}
}
