package reuse

import (
	"fmt"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/keys"
)

const (
	// AnnotationKey is on a reusable pod: the ID of the server's key whose orders it accepts.
	AnnotationKey = "sandbox.omnia/reuse-key"
	// AnnotationPinned is on a reusable pod whose image was chosen for one claim's snapshot.
	AnnotationPinned = "sandbox.omnia/pinned-image"
	volumeFlag       = "--reuse-volume="
)

// Enable makes a pod with the tool server reusable. The pod must have all its volumes.
func Enable(pod *corev1.Pod, s *v1alpha1.Sandbox, seal keys.Seal) {
	pod.Annotations[AnnotationKey] = seal.ID()
	main := &pod.Spec.Containers[0]
	main.Command = append(main.Command, fmt.Sprintf("--reuse=%x", OrderKey(s, seal).Public()))
	main.Command = append(main.Command, volumeFlags(main)...)
	main.StartupProbe = nil // The server asks each container itself, and a probe would only add updates of the pod.
	main.ResizePolicy = []corev1.ContainerResizePolicy{
		{ResourceName: corev1.ResourceMemory, RestartPolicy: corev1.RestartContainer},
	}
	// A resize cannot change the QoS class, so the request must be below the limit from the start.
	limit := main.Resources.Limits.Memory()
	if request := main.Resources.Requests.Memory(); request.IsZero() || request.Equal(*limit) {
		SetMemoryRequest(pod, limit.Value()-1)
	}
}

func volumeFlags(c *corev1.Container) (flags []string) {
	for _, mount := range c.VolumeMounts {
		if !mount.ReadOnly {
			escaped := strings.ReplaceAll(path.Clean(mount.MountPath), "$", "$$") // the kubelet would expand $(NAME)
			flags = append(flags, volumeFlag+escaped)
		}
	}
	return flags
}

// SetMemoryRequest changes the request of a pod's first container.
func SetMemoryRequest(pod *corev1.Pod, bytes int64) {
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
	// Crashed is true if the kubelet has failed to start it, or is backing off.
	Crashed bool
	// Requested is the memory request in the pod's spec, and Granted the one in its status.
	Requested, Granted int64
	// Resizing is true while the kubelet works on a resize. Deferred is why it does not.
	Resizing bool
	Deferred string
}

var crashReasons = []string{"CrashLoopBackOff", "RunContainerError", "CreateContainerError"}

// ContainerOf returns the zero value for a pod that is not reusable.
func ContainerOf(pod *corev1.Pod) (c Container) {
	if pod.Annotations[AnnotationKey] == "" {
		return c
	}
	for i := range pod.Spec.Containers {
		if spec := &pod.Spec.Containers[i]; spec.Name == v1alpha1.SandboxContainer {
			c.Requested = spec.Resources.Requests.Memory().Value()
		}
	}
	for _, status := range pod.Status.ContainerStatuses {
		if status.Name != v1alpha1.SandboxContainer {
			continue
		}
		c.ID = status.ContainerID
		c.ImageID = status.ImageID
		c.Running = status.State.Running != nil && c.ID != "" && len(pod.Status.PodIPs) > 0
		c.Crashed = status.State.Waiting != nil && slices.Contains(crashReasons, status.State.Waiting.Reason)
		if status.Resources != nil {
			c.Granted = status.Resources.Requests.Memory().Value()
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

// Serves reports whether a pod runs the container of its Sandbox's current use. It is true without reuse.
func Serves(s *v1alpha1.Sandbox, pod *corev1.Pod) bool {
	if !s.Reusable() {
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
