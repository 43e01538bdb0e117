package sandboxpod

import (
	"path"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/podstate"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/reuse"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
)

// serveSnapshots has the tool server list the image's files at its start, and tells it which volumes a snapshot covers.
func serveSnapshots(pod *corev1.PodSpec, s *v1alpha1.Sandbox) {
	main := &pod.Containers[0]
	main.Command = append(main.Command, "--snapshots="+string(s.UID))
	if ptr.Deref(s.Spec.Class.ToolServer.RemoveStaleLocks, false) {
		main.Command = append(main.Command, "--remove-stale-locks")
	}
	all, mounts := hostobjects.ScratchVolumes(&s.Spec.Class)
	for i, volume := range all {
		if volume.Name != v1alpha1.ToolsVolume && volume.EmptyDir.Medium != corev1.StorageMediumMemory {
			main.Command = append(main.Command, "--snapshot-volume="+hostobjects.Literal(path.Clean(mounts[i].MountPath)))
		}
	}
}

// AwaitSnapshot gives a pod the image of a snapshot, and has its tool server hold all calls until that is restored.
func AwaitSnapshot(pod *corev1.Pod, snapshot *v1alpha1.SnapshotReference) {
	main := &pod.Spec.Containers[0]
	main.Command = append(main.Command, "--await-snapshot")
	SetImage(pod, lifecycle.PinnedImage(main.Image, snapshot.ImageID), main.ImagePullPolicy)
}

// SetImage changes the image of those containers of a new pod that run the class's image.
func SetImage(pod *corev1.Pod, image string, policy corev1.PullPolicy) {
	pod.Spec.Containers[0].Image = image
	pod.Spec.Containers[0].ImagePullPolicy = policy
	for i, c := range pod.Spec.InitContainers {
		if addsUser(c) {
			pod.Spec.InitContainers[i].Image = image
			pod.Spec.InitContainers[i].ImagePullPolicy = policy
		}
	}
}

// SnapshotTarget returns the tool server of a pod that was read live, and its container's image. It returns false unless
// the pod is the Sandbox's and its container runs: the IP of a pod that has ended may be another's by now.
func SnapshotTarget(s *v1alpha1.Sandbox, pod *corev1.Pod) (snapshotapi.Pod, lifecycle.ContainerImage, bool) {
	image := lifecycle.ContainerImage{ID: podstate.SandboxStatus(pod).ImageID}
	runs := SandboxRuns(pod) && pod.DeletionTimestamp == nil && !podstate.Ended(pod) && image.ID != ""
	if !runs || hostobjects.OwnerOf(s, pod) != hostobjects.Own || pod.Status.PodIP == "" || pod.Spec.HostNetwork || !reuse.Serves(s, pod) {
		return snapshotapi.Pod{}, image, false
	}
	for _, c := range pod.Spec.Containers {
		if c.Name == v1alpha1.SandboxContainer {
			image.Name = c.Image
		}
	}
	address := hostobjects.HostPort(pod.Status.PodIP, int(hostobjects.ToolPort(&s.Spec.Class).Port))
	return snapshotapi.Pod{Address: address, Sandbox: string(s.UID)}, image, true
}
