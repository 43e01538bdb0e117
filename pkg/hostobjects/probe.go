package hostobjects

import (
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/canary"
)

// ProbeName names the pod that finds out when the cluster enforces a new pod's NetworkPolicy, and its own policy. Both are in the server's namespace.
const ProbeName = "sandbox-policy-probe"

func probeMeta(namespace string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: namespace, Name: ProbeName, Labels: map[string]string{v1alpha1.LabelSandboxUID: ProbeName}}
}

// ProbePolicy allows the pod endpoint, and not the canary beside it.
func ProbePolicy(namespace string, server PodEndpoint) *networkingv1.NetworkPolicy {
	out := denyAll(probeMeta(namespace))
	out.Spec.Egress = []networkingv1.NetworkPolicyEgressRule{server.rule()}
	return out
}

// ProbePod tries both from its first instruction.
func ProbePod(namespace, image string, server PodEndpoint) *corev1.Pod {
	container := toolsContainer(canary.CommandProbe, image, workspacePodResources)
	container.Args = append(container.Args, "--canary="+hostPort(server.IP, ServerCanaryPort), "--control="+hostPort(server.IP, PodEndpointPort))
	return &corev1.Pod{ObjectMeta: probeMeta(namespace), Spec: runOnce(container)}
}
