package hostobjects

import (
	"net/netip"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

func PodsNamed(app, namespace string) networkingv1.NetworkPolicyPeer {
	return networkingv1.NetworkPolicyPeer{NamespaceSelector: InNamespace(namespace), PodSelector: &metav1.LabelSelector{MatchLabels: map[string]string{LabelName: app}}}
}

// DenyAll allows nothing to the pods that have the same LabelSandboxUID as the policy itself.
func DenyAll(meta metav1.ObjectMeta) *networkingv1.NetworkPolicy {
	return &networkingv1.NetworkPolicy{ObjectMeta: meta, Spec: networkingv1.NetworkPolicySpec{
		PodSelector: *SelectorOf(meta.Labels[v1alpha1.LabelSandboxUID]),
		PolicyTypes: []networkingv1.PolicyType{networkingv1.PolicyTypeIngress, networkingv1.PolicyTypeEgress},
	}}
}

func TCPPorts(ports ...int32) []networkingv1.NetworkPolicyPort {
	var out []networkingv1.NetworkPolicyPort
	for _, port := range ports {
		out = append(out, networkingv1.NetworkPolicyPort{Protocol: ptr.To(corev1.ProtocolTCP), Port: ptr.To(intstr.FromInt32(port))})
	}
	return out
}

// InNamespace selects a namespace by the label that the API server sets on each.
func InNamespace(name string) *metav1.LabelSelector {
	return &metav1.LabelSelector{MatchLabels: map[string]string{corev1.LabelMetadataName: name}}
}

// ToClusterIP returns a rule for these ports of a Service's own address, or none if there is no address or no port. Amazon's network plugin sees a packet
// before kube-proxy does. From a rule that selects pods it derives one for their Service, but only with the first port for each target port.
func ToClusterIP(clusterIP string, ports []networkingv1.NetworkPolicyPort) []networkingv1.NetworkPolicyEgressRule {
	address, err := netip.ParseAddr(clusterIP)
	if err != nil || len(ports) == 0 {
		return nil
	}
	block := &networkingv1.IPBlock{CIDR: netip.PrefixFrom(address, address.BitLen()).String()}
	return []networkingv1.NetworkPolicyEgressRule{{To: []networkingv1.NetworkPolicyPeer{{IPBlock: block}}, Ports: ports}}
}
