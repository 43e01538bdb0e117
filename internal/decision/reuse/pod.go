package reuse

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/volumecheck"
)

const (
	// AnnotationKey is on a guarded pod: the ID of the server's key whose orders it accepts.
	AnnotationKey = "sandbox.omnia/reuse-key"
	// AnnotationPinned is on a reusable pod whose image was chosen for one claim's snapshot.
	AnnotationPinned = "sandbox.omnia/pinned-image"
	volumeFlag       = "--reuse-volume="
)

// Enable has the pod of a guarded Sandbox wait for orders, and makes it reusable if the Sandbox is. The pod must have
// all its volumes.
func Enable(pod *corev1.Pod, s *v1alpha1.Sandbox, seal keys.Seal) {
	pod.Annotations[AnnotationKey] = seal.ID()
	main := &pod.Spec.Containers[0]
	main.Command = append(main.Command, fmt.Sprintf("--reuse=%x", OrderKey(s, seal).Public()))
	main.StartupProbe = nil // The server asks each container itself, and a probe would only add updates of the pod.
	if !s.Reusable() {
		return
	}
	if AllowsOtherImages(s) && pod.Annotations[AnnotationPinned] == "" {
		pod.Annotations[AnnotationImage] = s.Spec.Class.Image
	}
	main.Command = append(main.Command, volumeFlags(main)...)
	main.ResizePolicy = []corev1.ContainerResizePolicy{
		{ResourceName: corev1.ResourceMemory, RestartPolicy: corev1.RestartContainer},
	}
	// A resize cannot change the QoS class, so the request must be below the limit from the start.
	limit := main.Resources.Limits.Memory()
	if request := main.Resources.Requests.Memory(); request.IsZero() || request.Equal(*limit) {
		setMemoryRequest(pod, limit.Value()-1)
	}
}

// volumeFlags names the volumes that the cleaning empties: all that are writable, except for the data volumes.
func volumeFlags(c *corev1.Container) (flags []string) {
	for _, mount := range c.VolumeMounts {
		escaped := strings.ReplaceAll(path.Clean(mount.MountPath), "$", "$$") // the kubelet would expand $(NAME)
		asData := volumecheck.Mount{Path: escaped, Writable: true}.Argument()
		if !mount.ReadOnly && !slices.Contains(c.Command, asData) {
			flags = append(flags, volumeFlag+escaped)
		}
	}
	return flags
}

// LowerRequest lowers the CPU request after SetImage, and otherwise the memory request. The kubelet keys its back-off
// by the resources, so no request may repeat, and a full node would defer a larger one.
func LowerRequest(pod *corev1.Pod, s *v1alpha1.Sandbox) {
	if s.ChangingImage() {
		lower := resource.NewMilliQuantity(s.Status.Use.CPURequest-1, resource.DecimalSI)
		pod.Spec.Containers[0].Resources.Requests[corev1.ResourceCPU] = *lower
		return
	}
	setMemoryRequest(pod, s.Status.Use.MemoryRequest-1)
}

// CheckResize compares the result of LowerRequest with what the cluster has made of it.
func CheckResize(asked, admitted Container) *Discard {
	if admitted.Requested != asked.Requested || admitted.RequestedCPU != asked.RequestedCPU {
		return discard(NotRestarted, "a webhook has changed its resize")
	}
	return nil
}

// setMemoryRequest changes the request of a pod's first container.
func setMemoryRequest(pod *corev1.Pod, bytes int64) {
	resources := &pod.Spec.Containers[0].Resources
	if resources.Requests == nil {
		resources.Requests = corev1.ResourceList{}
	}
	resources.Requests[corev1.ResourceMemory] = *resource.NewQuantity(bytes, resource.DecimalSI)
}

// Container is what a pod shows of the sandbox's container.
type Container struct {
	ID, ImageID string
	Running     bool
	StartedAt   time.Time
	// Failure is the kubelet's reason if it has failed to start it, or is backing off.
	Failure string
	// LastExitCode is that of the pod's last container to have ended.
	LastExitCode int32
	// Image is the value of AnnotationImage.
	Image string
	// Requested is the memory request in the pod's spec, and Granted the one in its status.
	Requested, Granted int64
	// RequestedCPU and GrantedCPU are the same for CPU, in millicores.
	RequestedCPU, GrantedCPU int64
	// MemoryLimit and CPULimit are the limits in the pod's spec, in the same units.
	MemoryLimit, CPULimit int64
	// Resizing is true while the kubelet works on a resize. Deferred is why it does not.
	Resizing bool
	Deferred string
}

// replaces reports whether the kubelet confirms that this container follows that of a use, with the requested memory.
func (c Container) replaces(use *v1alpha1.SandboxUse) bool {
	return c.Running && c.ID != use.ContainerID && c.Granted == c.Requested && !c.Resizing
}

// resizedByOthers reports whether somebody else has changed the limits or the CPU request of a Sandbox's container.
func (c Container) resizedByOthers(s *v1alpha1.Sandbox) bool {
	use := s.Status.Use
	if use == nil || use.MemoryLimit == 0 { // an earlier release did not record the limits
		return false
	}
	if c.MemoryLimit != use.MemoryLimit || c.CPULimit != use.CPULimit {
		return true
	}
	return c.RequestedCPU != use.CPURequest && !s.ChangingImage()
}

var startingReasons = []string{"ContainerCreating", "PodInitializing"}

// ContainerOf returns the zero value for a pod that is not guarded.
func ContainerOf(pod *corev1.Pod) (c Container) {
	if pod.Annotations[AnnotationKey] == "" {
		return c
	}
	c.Image = pod.Annotations[AnnotationImage]
	for i := range pod.Spec.Containers {
		if spec := &pod.Spec.Containers[i]; spec.Name == v1alpha1.SandboxContainer {
			c.Requested = spec.Resources.Requests.Memory().Value()
			c.RequestedCPU = spec.Resources.Requests.Cpu().MilliValue()
			c.MemoryLimit = spec.Resources.Limits.Memory().Value()
			c.CPULimit = spec.Resources.Limits.Cpu().MilliValue()
		}
	}
	for _, status := range pod.Status.ContainerStatuses {
		if status.Name != v1alpha1.SandboxContainer {
			continue
		}
		c.ID = status.ContainerID
		c.ImageID = status.ImageID
		c.Running = status.State.Running != nil && c.ID != "" && len(pod.Status.PodIPs) > 0
		if c.Running {
			c.StartedAt = status.State.Running.StartedAt.Time
		}
		if waiting := status.State.Waiting; waiting != nil && !slices.Contains(startingReasons, waiting.Reason) {
			c.Failure = waiting.Reason
		}
		if exit := cmp.Or(status.State.Terminated, status.LastTerminationState.Terminated); exit != nil {
			c.LastExitCode = exit.ExitCode
		}
		if status.Resources != nil {
			c.Granted = status.Resources.Requests.Memory().Value()
			c.GrantedCPU = status.Resources.Requests.Cpu().MilliValue()
		}
	}
	for _, condition := range pod.Status.Conditions {
		c.Resizing = c.Resizing || condition.Type == corev1.PodResizeInProgress
		if condition.Type == corev1.PodResizePending {
			c.Deferred = condition.Reason + ": " + condition.Message
		}
	}
	return c
}

// Serves reports whether a pod runs the container of its Sandbox's current use. It is true unless that is guarded.
func Serves(s *v1alpha1.Sandbox, pod *corev1.Pod) bool {
	if !s.Guarded() {
		return true
	}
	c := ContainerOf(pod)
	return s.Status.Use != nil && !s.Unclean() && c.Running && c.ID == s.Status.Use.ContainerID
}

// survivor names a part of a whole pod that would outlive a restart without being cleaned; empty if there is none.
func survivor(pod *corev1.Pod) string {
	spec, main := &pod.Spec, &pod.Spec.Containers[0]
	isSidecar := func(c corev1.Container) bool { return c.RestartPolicy != nil }
	isUnknown := func(flag string) bool { return !slices.Contains(main.Command, flag) }
	switch {
	case len(spec.Containers) > 1, len(spec.EphemeralContainers) > 0, slices.ContainsFunc(spec.InitContainers, isSidecar):
		return "another container"
	case ptr.Deref(spec.ShareProcessNamespace, false):
		return "a shared process namespace"
	case slices.ContainsFunc(volumeFlags(main), isUnknown):
		return "a writable volume that a webhook has added"
	}
	return ""
}
