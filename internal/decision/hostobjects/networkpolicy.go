package hostobjects

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// NetworkPolicy allows ingress to the class's ports from the pods of the Sandbox's AgentRuntime, from this server's for its subresource proxy, and
// from the gateway's; with snapshots also from the store's. With gatewayOnly it leaves out the runtime's.
// In a group, it opens all other ports to the members that share a network with the Sandbox.
// It allows egress by these rules. Without rules the sandbox can reach nothing, not even DNS.
func NetworkPolicy(s *v1alpha1.Sandbox, serverNamespace string, egress []networkingv1.NetworkPolicyEgressRule) *networkingv1.NetworkPolicy {
	out := denyAll(meta(s, s.Name))
	if out.Spec.Egress = egress; len(s.Spec.Class.Ports) == 0 { // a rule without ports would allow all
		return out
	}
	if s.Spec.Enrolment != nil { // the server alone reaches its view, and nobody its other ports
		view := slices.IndexFunc(s.Spec.Class.Ports, func(p v1alpha1.ClassPort) bool { return p.Name == s.Spec.Class.View.Port })
		out.Spec.Ingress = []networkingv1.NetworkPolicyIngressRule{{
			From: []networkingv1.NetworkPolicyPeer{podsNamed(serverName, serverNamespace)}, Ports: tcpPorts(s.Spec.Class.Ports[view].Port),
		}}
		return out
	}
	var ingress networkingv1.NetworkPolicyIngressRule
	if !s.Spec.Class.GatewayOnly {
		agents := &metav1.LabelSelector{MatchLabels: v1alpha1.AgentLabels(s.RuntimeName())}
		ingress.From = []networkingv1.NetworkPolicyPeer{{PodSelector: agents}}
	}
	ingress.From = append(ingress.From, podsNamed(serverName, serverNamespace), podsNamed(gatewayName, serverNamespace))
	for _, p := range s.Spec.Class.Ports {
		ingress.Ports = append(ingress.Ports, tcpPorts(p.Port)...)
	}
	out.Spec.Ingress = []networkingv1.NetworkPolicyIngressRule{ingress}
	if s.Spec.Class.Snapshots {
		out.Spec.Ingress = append(out.Spec.Ingress, fromSnapshotStore(&s.Spec.Class, serverNamespace))
	}
	out.Spec.Ingress = append(out.Spec.Ingress, fromPeers(s)...)
	return out
}

func podsNamed(app, namespace string) networkingv1.NetworkPolicyPeer {
	return networkingv1.NetworkPolicyPeer{NamespaceSelector: inNamespace(namespace), PodSelector: &metav1.LabelSelector{MatchLabels: map[string]string{labelName: app}}}
}

// denyAll allows nothing to the pods that have the same LabelSandboxUID as the policy itself.
func denyAll(meta metav1.ObjectMeta) *networkingv1.NetworkPolicy {
	return &networkingv1.NetworkPolicy{ObjectMeta: meta, Spec: networkingv1.NetworkPolicySpec{
		PodSelector: *selectorOf(meta.Labels[v1alpha1.LabelSandboxUID]),
		PolicyTypes: []networkingv1.PolicyType{networkingv1.PolicyTypeIngress, networkingv1.PolicyTypeEgress},
	}}
}

func tcpPorts(ports ...int32) []networkingv1.NetworkPolicyPort {
	var out []networkingv1.NetworkPolicyPort
	for _, port := range ports {
		out = append(out, networkingv1.NetworkPolicyPort{Protocol: ptr.To(corev1.ProtocolTCP), Port: ptr.To(intstr.FromInt32(port))})
	}
	return out
}

// SameNetworkPolicy says whether an existing NetworkPolicy is exactly as it was built. An additional rule would allow more.
func SameNetworkPolicy(built, live *networkingv1.NetworkPolicy) bool {
	return HasLabels(built, live) && equality.Semantic.DeepEqual(built.Spec, live.Spec)
}
