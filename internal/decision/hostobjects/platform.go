package hostobjects

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	k8slabels "k8s.io/apimachinery/pkg/labels"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
)

// Platform is what the cluster demands of the server's pods, as set by the server's flags. It applies only when a pod is created, so a change
// replaces no sandbox that is in use.
type Platform struct {
	// PullSecrets name Secrets in each pod's own namespace.
	PullSecrets         []string
	Labels, Annotations map[string]string
	// ClassKeys are the keys of labels and annotations that a class may set.
	ClassKeys      []string
	UserNamespaces v1alpha1.UserNamespaceMode
	// FullRootRuntimeClasses isolate a pod so well that a class with fullRoot needs no user namespace with them.
	FullRootRuntimeClasses []string
	// ImageVolumes mounts the tools as an image volume where a probe has shown that this works.
	ImageVolumes bool
	// ReserveDisk requests as much ephemeral storage as a sandbox may use. GKE Autopilot lowers each limit to its request.
	ReserveDisk bool
}

// StandsInForUserNamespace reports whether a class with fullRoot has a RuntimeClass that replaces the user namespace.
func (p Platform) StandsInForUserNamespace(class *v1alpha1.SandboxClassSpec) bool {
	listed := class.RuntimeClassName != nil && slices.Contains(p.FullRootRuntimeClasses, *class.RuntimeClassName)
	return class.FullRoot && listed && class.UserNamespace != v1alpha1.UserNamespaceAlways
}

// Adapt fits a new pod, or a pod template, to the cluster. The pod's own labels and annotations take precedence.
func (p Platform) Adapt(meta *metav1.ObjectMeta, pod *corev1.PodSpec) {
	meta.Labels = k8slabels.Merge(k8slabels.Merge(p.Labels, v1alpha1.MeshLabels()), meta.Labels)
	meta.Annotations = k8slabels.Merge(k8slabels.Merge(p.Annotations, v1alpha1.MeshAnnotations()), meta.Annotations)
	for _, name := range p.PullSecrets {
		if secret := (corev1.LocalObjectReference{Name: name}); !slices.Contains(pod.ImagePullSecrets, secret) {
			pod.ImagePullSecrets = append(pod.ImagePullSecrets, secret)
		}
	}
	if p.ReserveDisk {
		reserveDisk(pod.InitContainers)
		reserveDisk(pod.Containers)
	}
}

func reserveDisk(containers []corev1.Container) {
	for i := range containers {
		resources := &containers[i].Resources
		if limit, limited := resources.Limits[corev1.ResourceEphemeralStorage]; limited && resources.Requests != nil {
			resources.Requests[corev1.ResourceEphemeralStorage] = limit
		}
	}
}

// AdaptSandbox is Adapt for a sandbox's pod, which also gets the labels and annotations of its class. It returns an obstacle if the class has a key
// that was allowed when it was written, and no longer is.
func (p Platform) AdaptSandbox(pod *corev1.Pod, class *v1alpha1.SandboxClassSpec) lifecycle.Obstacle {
	if errs := validation.ValidatePodKeys(class.PodLabels, class.PodAnnotations, p.ClassKeys); len(errs) > 0 {
		return lifecycle.Refused("the class's " + errs[0].Error())
	}
	maps.Copy(pod.Labels, class.PodLabels)
	maps.Copy(pod.Annotations, class.PodAnnotations)
	p.Adapt(&pod.ObjectMeta, &pod.Spec)
	return lifecycle.Obstacle{}
}

// ExtraLabels returns the labels that AdaptSandbox adds.
func (p Platform) ExtraLabels(class *v1alpha1.SandboxClassSpec) map[string]string {
	return k8slabels.Merge(k8slabels.Merge(p.Labels, v1alpha1.MeshLabels()), class.PodLabels)
}
