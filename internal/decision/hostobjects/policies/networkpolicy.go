// Package policies builds the NetworkPolicy of a Sandbox, and finds other policies that widen it.
package policies

import (
	"slices"

	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
)

// NetworkPolicy allows ingress to the class's ports from the pods of the Sandbox's AgentRuntime, from this server's for its subresource proxy, and
// from the gateway's; with snapshots also from the store's. With gatewayOnly it leaves out the runtime's.
// In a group, it opens all other ports to the members that share a network with the Sandbox.
// It allows egress by these rules. Without rules the sandbox can reach nothing, not even DNS.
func NetworkPolicy(s *v1alpha1.Sandbox, serverNamespace string, egress []networkingv1.NetworkPolicyEgressRule) *networkingv1.NetworkPolicy {
	out := hostobjects.DenyAll(hostobjects.ObjectMeta(s, s.Name))
	if out.Spec.Egress = egress; len(s.Spec.Class.Ports) == 0 { // a rule without ports would allow all
		return out
	}
	if s.Spec.Enrolment != nil { // the server alone reaches its view, and nobody its other ports
		view := slices.IndexFunc(s.Spec.Class.Ports, func(p v1alpha1.ClassPort) bool { return p.Name == s.Spec.Class.View.Port })
		out.Spec.Ingress = []networkingv1.NetworkPolicyIngressRule{{
			From: []networkingv1.NetworkPolicyPeer{hostobjects.PodsNamed(hostobjects.ServerName, serverNamespace)}, Ports: hostobjects.TCPPorts(s.Spec.Class.Ports[view].Port),
		}}
		return out
	}
	var ingress networkingv1.NetworkPolicyIngressRule
	if !s.Spec.Class.GatewayOnly {
		agents := &metav1.LabelSelector{MatchLabels: v1alpha1.AgentLabels(s.RuntimeName())}
		ingress.From = []networkingv1.NetworkPolicyPeer{{PodSelector: agents}}
	}
	ingress.From = append(ingress.From, hostobjects.PodsNamed(hostobjects.ServerName, serverNamespace), hostobjects.PodsNamed(hostobjects.GatewayName, serverNamespace))
	for _, p := range s.Spec.Class.Ports {
		ingress.Ports = append(ingress.Ports, hostobjects.TCPPorts(p.Port)...)
	}
	out.Spec.Ingress = []networkingv1.NetworkPolicyIngressRule{ingress}
	if s.Spec.Class.HasSnapshots() {
		out.Spec.Ingress = append(out.Spec.Ingress, fromSnapshotStore(&s.Spec.Class, serverNamespace))
	}
	out.Spec.Ingress = append(out.Spec.Ingress, fromPeers(s)...)
	return out
}

// SameNetworkPolicy says whether an existing NetworkPolicy is exactly as it was built. An additional rule would allow more.
func SameNetworkPolicy(built, live *networkingv1.NetworkPolicy) bool {
	return hostobjects.HasLabels(built, live) && equality.Semantic.DeepEqual(built.Spec, live.Spec)
}
