package reuse

import (
	"time"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// A pod's status does not show when a change of its image is complete, because it has any of the image's names, and the
// earlier container can restart itself. So the server changes the image first, and then lowers the CPU request, which
// needs no restart. The kubelet grants that request only to a container that matches the pod's spec.

const (
	// AnnotationImage is on a pod that can take another image: its current one, before any webhook has rewritten it.
	AnnotationImage = "sandbox.omnia/image"

	// A pod's CPU request is lowered by at most maxImageChanges millicores, and by at most half. The kubelet does not
	// tell requests below leastCPU apart.
	maxImageChanges, leastCPU = 25, 3
	// PullTimeout takes the place of Timeout while a node may be pulling another image.
	PullTimeout = 5 * time.Minute
	// ClaimDelay is the longest time that a restart is put off, so that it can use the image of a waiting claim.
	ClaimDelay = 2 * time.Second
)

// AllowsOtherImages reports whether a Sandbox's image can ever change. Without root, its pod has an /etc/passwd that
// was made for one image.
func AllowsOtherImages(s *v1alpha1.Sandbox) bool {
	first, lowest := cpuRange(&s.Spec.Class)
	return s.Reusable() && s.Spec.Class.RunsAsRoot() && first > lowest
}

// TakesOtherImages reports whether a Sandbox's current pod can serve a claim for another image.
func TakesOtherImages(s *v1alpha1.Sandbox) bool {
	if s.Status.Use == nil || s.Status.Use.Image == "" {
		return false
	}
	return Unavailability(s) == nil && ImageChangeUnavailability(s) == nil
}

// ImageChangeUnavailability returns a Sandbox's condition ImageChangeUnavailable, or nil.
func ImageChangeUnavailability(s *v1alpha1.Sandbox) *metav1.Condition {
	return apimeta.FindStatusCondition(s.Status.Conditions, v1alpha1.ConditionImageChangeUnavailable)
}

// cpuRange returns the CPU request of a class, and the lowest that its pods may get, in millicores.
func cpuRange(class *v1alpha1.SandboxClassSpec) (first, lowest int64) {
	request, found := class.Resources.Requests[corev1.ResourceCPU]
	if !found {
		request = *class.Resources.Limits.Cpu()
	}
	first = request.MilliValue()
	return first, max(first-maxImageChanges, (first+1)/2, leastCPU)
}

// SetImage changes the image of a pod that has run.
func SetImage(pod *corev1.Pod, image string) {
	pod.Annotations[AnnotationImage] = image
	pod.Spec.Containers[0].Image = image
}

// CheckImageChange compares a pod with what the cluster has made of SetImage.
func CheckImageChange(before, after *corev1.Pod) *Discard {
	image := func(pod *corev1.Pod) string { return pod.Spec.Containers[0].Image }
	isRewritten := func(pod *corev1.Pod) bool { return image(pod) != pod.Annotations[AnnotationImage] }
	switch part := survivor(after); {
	case part != "": // a pod of a pool has not been through AtClaimEnd
		return discard(PodChanged, "it has %s", part)
	case image(before) == image(after):
		return discard(ImageNotChanged, "a webhook has restored its earlier image")
	case isRewritten(before) && !isRewritten(after):
		return discard(ImageNotChanged, "a webhook has rewritten its earlier image, and may see only new pods")
	}
	return nil
}

// nextWhileChangingImage leaves all failures to a new pod, which reports them in the usual way.
func (f Facts) nextWhileChangingImage(c Container) (Step, *Discard) {
	s, use := f.Sandbox, f.Sandbox.Status.Use
	waited := f.Now.Sub(FreedAt(s))
	// During a pull, the status still shows the container that the kubelet has stopped.
	pulled := c.Running && c.ImageID != use.ImageID
	switch {
	case c.Image == use.Image:
		return ChangeImage, nil
	case c.Image != s.Spec.Class.Image:
		return Wait, unexpectedSpec
	case c.RequestedCPU != use.CPURequest-1: // only the resize proves that CheckImageChange has passed
		return Wait, discard(ImageNotChanged, "the change to %s was interrupted", c.Image)
	case c.Failure != "":
		return Wait, discard(ImageNotChanged, "%s did not start in it: %s", c.Image, c.Failure)
	case waited >= PullTimeout, pulled && min(waited, f.Now.Sub(c.StartedAt)) >= Timeout:
		return Wait, discard(ImageNotChanged, "it was not ready with %s after %s", c.Image, waited.Round(time.Second))
	case c.replaces(use) && c.GrantedCPU == c.RequestedCPU:
		return Open, nil
	}
	return Wait, nil
}
