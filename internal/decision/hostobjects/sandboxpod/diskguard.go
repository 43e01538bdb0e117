package sandboxpod

import (
	"path"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/disklimit"
)

// guardDisk has a pod's tool server enforce the class's limits on the disk, and raises the kubelet's to their backstops.
// A class for evaluations keeps the kubelet's limits: an eviction makes a sample an error, whereas a killed command
// would get a score.
func guardDisk(pod *corev1.PodSpec, class *v1alpha1.SandboxClassSpec) {
	if class.Evaluations {
		return
	}
	main := &pod.Containers[0]
	guard := func(folder string, size *resource.Quantity) *resource.Quantity {
		limit := disklimit.Limit{Folder: folder, Bytes: size.Value()}
		main.Command = append(main.Command, "--guard-disk="+hostobjects.Literal(limit.String()))
		return resource.NewQuantity(limit.Backstop(), resource.BinarySI)
	}
	own, mounts := hostobjects.ScratchVolumes(class)
	for i, volume := range own {
		if volume.Name == v1alpha1.ToolsVolume || volume.EmptyDir.Medium != corev1.StorageMediumDefault {
			continue
		}
		at := slices.IndexFunc(pod.Volumes, func(v corev1.Volume) bool { return v.Name == volume.Name })
		pod.Volumes[at].EmptyDir.SizeLimit = guard(path.Clean(mounts[i].MountPath), volume.EmptyDir.SizeLimit)
	}
	whole := main.Resources.Limits.StorageEphemeral()
	if whole.IsZero() {
		return
	}
	backstop := *guard(disklimit.Whole, whole)
	raiseDiskLimit(&main.Resources, backstop)
	for i := range pod.InitContainers {
		raiseDiskLimit(&pod.InitContainers[i].Resources, backstop)
	}
}

// raiseDiskLimit keeps the request, which Kubernetes would otherwise take from the new limit.
func raiseDiskLimit(resources *corev1.ResourceRequirements, to resource.Quantity) {
	const disk = corev1.ResourceEphemeralStorage
	limit, limited := resources.Limits[disk]
	if !limited {
		return
	}
	if resources.Requests == nil {
		resources.Requests = corev1.ResourceList{}
	}
	if _, requested := resources.Requests[disk]; !requested {
		resources.Requests[disk] = limit
	}
	resources.Limits[disk] = to
}
