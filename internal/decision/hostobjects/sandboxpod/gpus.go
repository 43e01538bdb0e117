package sandboxpod

import (
	"regexp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// scheduleWithGPUs gives the GPUs that a sandbox has asked for to its main container alone.
func scheduleWithGPUs(pod *corev1.PodSpec, class *v1alpha1.SandboxClassSpec) {
	name := class.GPUs.Resource
	for _, c := range pod.InitContainers {
		delete(c.Resources.Limits, name)
		delete(c.Resources.Requests, name)
	}
	if class.GPUCount() > 0 {
		pod.Tolerations = append(pod.Tolerations, corev1.Toleration{
			Key: string(name), Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoSchedule,
		})
	}
}

// hideGPUs overrides the variable by which CUDA's images ask for all GPUs of their node. A container with GPUs must
// not have the variable, because the kubelet would prefer it to the device plugin's value. Only the class may choose
// another value, so call this after any change to the containers or their variables.
func hideGPUs(pod *corev1.PodSpec, class *v1alpha1.SandboxClassSpec) {
	isVisibleGPUs := func(variable corev1.EnvVar) bool { return variable.Name == v1alpha1.VisibleGPUs }
	hide := func(c *corev1.Container) {
		c.Env = slices.DeleteFunc(c.Env, isVisibleGPUs)
		if !hasGPUs(c, class) {
			c.Env = append(c.Env, corev1.EnvVar{Name: v1alpha1.VisibleGPUs, Value: "void"})
		}
	}
	for i := range pod.InitContainers {
		hide(&pod.InitContainers[i])
	}
	if !slices.ContainsFunc(environment(class.Env), isVisibleGPUs) {
		hide(&pod.Containers[0])
	}
}

// A class may list a GPU in its own resources, such as nvidia.com/mig-1g.5gb or volcano.sh/vgpu-number.
var (
	gpuResource   = regexp.MustCompile(`^nvidia\.com/|gpu`)
	ofOtherVendor = regexp.MustCompile(`\b(amd|intel)\.com/`)
)

func hasGPUs(c *corev1.Container, class *v1alpha1.SandboxClassSpec) bool {
	for name, count := range c.Resources.Limits {
		onRequest := class.GPUs != nil && name == class.GPUs.Resource
		byName := gpuResource.MatchString(string(name)) && !ofOtherVendor.MatchString(string(name))
		if (onRequest || byName) && !count.IsZero() {
			return true
		}
	}
	return false
}
