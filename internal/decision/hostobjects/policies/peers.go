package policies

import (
	"math"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/groups"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
)

// selectPeers selects the pods that share a network with a member. It is empty if there are none, and a rule must
// then be left out, because it would allow everybody.
func selectPeers(own *v1alpha1.GroupMembership) []networkingv1.NetworkPolicyPeer {
	var out []networkingv1.NetworkPolicyPeer
	for _, name := range groups.Peers(own) {
		member := map[string]string{v1alpha1.LabelGroup: string(own.UID), v1alpha1.LabelMember: name}
		out = append(out, networkingv1.NetworkPolicyPeer{PodSelector: &metav1.LabelSelector{MatchLabels: member}})
	}
	return out
}

// ToPeers returns the egress rule of a group's member. Each peer's own policy protects its tool server, whose port
// depends on its class.
func ToPeers(s *v1alpha1.Sandbox) []networkingv1.NetworkPolicyEgressRule {
	to := selectPeers(s.Spec.Group)
	if len(to) == 0 {
		return nil
	}
	return []networkingv1.NetworkPolicyEgressRule{{To: to, Ports: portRange(1, math.MaxUint16)}}
}

func fromPeers(s *v1alpha1.Sandbox) []networkingv1.NetworkPolicyIngressRule {
	from := selectPeers(s.Spec.Group)
	if len(from) == 0 {
		return nil
	}
	tools := hostobjects.ToolPort(&s.Spec.Class).Port
	ports := append(portRange(1, tools-1), portRange(tools+1, math.MaxUint16)...)
	return []networkingv1.NetworkPolicyIngressRule{{From: from, Ports: ports}}
}

func portRange(first, last int32) []networkingv1.NetworkPolicyPort {
	if first > last {
		return nil
	}
	return []networkingv1.NetworkPolicyPort{
		{Protocol: new(corev1.ProtocolTCP), Port: new(intstr.FromInt32(first)), EndPort: &last},
		{Protocol: new(corev1.ProtocolUDP), Port: new(intstr.FromInt32(first)), EndPort: &last},
	}
}

// fromSnapshotStore lets the snapshot store reach the tool server of a class.
func fromSnapshotStore(class *v1alpha1.SandboxClassSpec, serverNamespace string) networkingv1.NetworkPolicyIngressRule {
	return networkingv1.NetworkPolicyIngressRule{
		From:  []networkingv1.NetworkPolicyPeer{hostobjects.PodsNamed(snapshotapi.StoreName, serverNamespace)},
		Ports: hostobjects.TCPPorts(hostobjects.ToolPort(class).Port),
	}
}
