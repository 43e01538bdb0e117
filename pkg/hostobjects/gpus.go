package hostobjects

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// noGPUs overrides the value "all", which CUDA's images have.
var noGPUs = corev1.EnvVar{Name: v1alpha1.VisibleGPUs, Value: "void"}

// confineGPUs gives GPUs only to the main container of a sandbox that has asked for them. That container must not have
// the variable, because the kubelet would prefer it to the device plugin's value.
func confineGPUs(pod *corev1.PodSpec, class *v1alpha1.SandboxClassSpec) {
	name := class.GPUs.Resource
	for i := range pod.InitContainers {
		c := &pod.InitContainers[i]
		delete(c.Resources.Limits, name)
		delete(c.Resources.Requests, name)
		c.Env = append(c.Env, noGPUs)
	}
	if class.GPUCount() == 0 {
		pod.Containers[0].Env = append(pod.Containers[0].Env, noGPUs)
		return
	}
	pod.Tolerations = append(pod.Tolerations, corev1.Toleration{
		Key: string(name), Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoSchedule,
	})
}
