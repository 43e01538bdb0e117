package hostobjects

import (
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
)

// Deprecated: Use PolicyProbe.
func ProbePolicy(namespace string, server PodEndpoint) *networkingv1.NetworkPolicy {
	return PolicyProbe(namespace, "", server).Policy
}

// Deprecated: Use PolicyProbe.
func ProbePod(namespace, image string, server PodEndpoint) *corev1.Pod {
	return PolicyProbe(namespace, image, server).Pod
}
