package policies

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/egressproxy"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
)

// AllowedServices gives the Services that the Sandbox's class allows, each once, in the order of the class.
func AllowedServices(s *v1alpha1.Sandbox) []types.NamespacedName {
	var out []types.NamespacedName
	for _, allowed := range ptr.Deref(s.Spec.Class.Egress, v1alpha1.Egress{}).AllowedServices {
		if key := serviceKey(s, allowed); !slices.Contains(out, key) {
			out = append(out, key)
		}
	}
	return out
}

func serviceKey(s *v1alpha1.Sandbox, allowed v1alpha1.AllowedService) types.NamespacedName {
	return types.NamespacedName{Namespace: cmp.Or(allowed.Namespace, s.Namespace), Name: allowed.Name}
}

// Egress gives the rules for what a sandbox may reach: the pods of each Service that its class allows, on that Service's ports, the cluster's
// DNS resolver if the class allows DNS, and its egress proxy. A Service that is not in the map does not exist. Where the pods or the ports are not known, there is a
// fault instead of a rule.
func Egress(s *v1alpha1.Sandbox, services map[types.NamespacedName]*corev1.Service, resolver []hostobjects.DNSPeer) (
	rules []networkingv1.NetworkPolicyEgressRule, faults []lifecycle.EgressFault) {
	fault := func(reason, format string, args ...any) {
		faults = append(faults, lifecycle.EgressFault{Reason: reason, Message: fmt.Sprintf(format, args...)})
	}
	for _, key := range AllowedServices(s) {
		switch service := services[key]; {
		case service == nil:
			fault(v1alpha1.ReasonServiceNotFound,
				"Service %s does not exist, so it is not allowed: create it, or drop it from the class's egress.allowedServices", key)
		case service.Spec.Type == corev1.ServiceTypeExternalName:
			fault(v1alpha1.ReasonServiceIsExternalName,
				"Service %s is an ExternalName, which has no pods, so it is not allowed: name a Service with a selector", key)
		case len(service.Spec.Selector) == 0: // a rule without a selector would allow all pods of the namespace
			fault(v1alpha1.ReasonServiceHasNoSelector,
				"Service %s has no selector, or its selector and ports take more than 8 KiB, so it is not allowed: name a smaller Service with a selector", key)
		default:
			wanted, all := portsWanted(s, key)
			ports, missing := targetPorts(service, wanted, all)
			for _, port := range missing {
				fault(v1alpha1.ReasonServicePortNotFound, "Service %s has no port %d: add it there, or drop it from the class's egress.allowedServices", key, port)
			}
			if all && len(ports) == 0 {
				fault(v1alpha1.ReasonServicePortNotFound, "Service %s has no ports, so none is allowed: give it the ports that sandboxes may reach", key)
			}
			if len(ports) > 0 { // a rule without ports would allow all
				rules = append(rules, networkingv1.NetworkPolicyEgressRule{To: []networkingv1.NetworkPolicyPeer{podsOf(s, service)}, Ports: ports})
			}
			rules = append(rules, hostobjects.ToClusterIP(service.Spec.ClusterIP, secondPorts(service, wanted, all))...)
		}
	}
	if ptr.Deref(s.Spec.Class.Egress, v1alpha1.Egress{}).DNS {
		for _, peer := range resolver {
			rules = append(rules, peer.Rule())
		}
		if len(resolver) == 0 {
			fault(v1alpha1.ReasonNoDNSPeers, "the class allows DNS, but the server does not know the cluster's resolver: start it with --dns-peer")
		}
	}
	if s.Spec.Egress != nil {
		rules = append(rules, toProxy(s))
	}
	return rules, faults
}

// portsWanted gives the ports of a Service that the class allows, from all entries that name the Service; true means all its ports.
func portsWanted(s *v1alpha1.Sandbox, key types.NamespacedName) ([]int32, bool) {
	var wanted []int32
	for _, allowed := range s.Spec.Class.Egress.AllowedServices {
		switch {
		case serviceKey(s, allowed) != key:
		case len(allowed.Ports) == 0:
			return nil, true
		default:
			wanted = append(wanted, allowed.Ports...)
		}
	}
	slices.Sort(wanted)
	return slices.Compact(wanted), false
}

// targetPorts gives the target ports of the wanted ports of a Service, in a fixed order, and the wanted ports that it does not have. A target port
// may be a name, which the network plugin looks up in each pod.
func targetPorts(service *corev1.Service, wanted []int32, all bool) (ports []networkingv1.NetworkPolicyPort, missing []int32) {
	type target struct {
		protocol corev1.Protocol
		port     intstr.IntOrString
	}
	var targets []target
	for _, p := range service.Spec.Ports {
		if !all && !slices.Contains(wanted, p.Port) {
			continue
		}
		port := p.TargetPort
		if port == (intstr.IntOrString{}) {
			port = intstr.FromInt32(p.Port)
		}
		targets = append(targets, target{cmp.Or(p.Protocol, corev1.ProtocolTCP), port})
	}
	slices.SortFunc(targets, func(a, b target) int {
		return cmp.Or(cmp.Compare(a.port.IntVal, b.port.IntVal), cmp.Compare(a.port.StrVal, b.port.StrVal), cmp.Compare(a.protocol, b.protocol))
	})
	for _, t := range slices.Compact(targets) {
		ports = append(ports, networkingv1.NetworkPolicyPort{Protocol: ptr.To(t.protocol), Port: ptr.To(t.port)})
	}
	return ports, slices.DeleteFunc(slices.Clone(wanted), func(port int32) bool {
		return slices.ContainsFunc(service.Spec.Ports, func(p corev1.ServicePort) bool { return p.Port == port })
	})
}

// secondPorts returns the wanted ports of a Service whose target port an earlier port of it has too.
func secondPorts(service *corev1.Service, wanted []int32, all bool) []networkingv1.NetworkPolicyPort {
	var out []networkingv1.NetworkPolicyPort
	for i, port := range service.Spec.Ports {
		sameTarget := func(other corev1.ServicePort) bool {
			return other.TargetPort == port.TargetPort && other.Protocol == port.Protocol
		}
		if (all || slices.Contains(wanted, port.Port)) && slices.ContainsFunc(service.Spec.Ports[:i], sameTarget) {
			out = append(out, networkingv1.NetworkPolicyPort{Protocol: ptr.To(cmp.Or(port.Protocol, corev1.ProtocolTCP)), Port: ptr.To(intstr.FromInt32(port.Port))})
		}
	}
	return out
}

// podsOf selects the pods of a Service.
func podsOf(s *v1alpha1.Sandbox, service *corev1.Service) networkingv1.NetworkPolicyPeer {
	peer := networkingv1.NetworkPolicyPeer{PodSelector: &metav1.LabelSelector{MatchLabels: maps.Clone(service.Spec.Selector)}}
	if service.Namespace != s.Namespace {
		peer.NamespaceSelector = hostobjects.InNamespace(service.Namespace)
	}
	return peer
}

// toProxy is the rule of a sandbox's NetworkPolicy that lets it reach its egress proxy.
func toProxy(s *v1alpha1.Sandbox) networkingv1.NetworkPolicyEgressRule {
	ports := []int32{rules.ProxyPort}
	if s.Spec.Class.HasTransparentNetwork() {
		ports = egressproxy.SandboxPorts(s.Spec.Egress)
	}
	peers := []networkingv1.NetworkPolicyPeer{{PodSelector: hostobjects.SelectorOf(s.ProxyName())}}
	return networkingv1.NetworkPolicyEgressRule{To: peers, Ports: hostobjects.TCPPorts(ports...)}
}

// ToProxyAddress returns the rule for the ports 443 and 80 of a proxy's Service, which share the proxy's target port. It returns none while the Service
// has no address.
func ToProxyAddress(clusterIP string) []networkingv1.NetworkPolicyEgressRule {
	return hostobjects.ToClusterIP(clusterIP, hostobjects.TCPPorts(443, 80))
}

// WithoutProxyAddress returns a sandbox's rules without the one of ToProxyAddress.
func WithoutProxyAddress(egress []networkingv1.NetworkPolicyEgressRule) []networkingv1.NetworkPolicyEgressRule {
	return slices.DeleteFunc(slices.Clone(egress), func(rule networkingv1.NetworkPolicyEgressRule) bool {
		if len(rule.To) != 1 || rule.To[0].IPBlock == nil {
			return false
		}
		address, _, _ := strings.Cut(rule.To[0].IPBlock.CIDR, "/")
		return equality.Semantic.DeepEqual([]networkingv1.NetworkPolicyEgressRule{rule}, ToProxyAddress(address))
	})
}

// ToPodEndpoint lets a sandbox reach the pod endpoint at the server's pods and at these addresses. At any address, the port would be a way out of the cluster.
func ToPodEndpoint(serverNamespace string, port int32, addresses []netip.Prefix) networkingv1.NetworkPolicyEgressRule {
	rule := networkingv1.NetworkPolicyEgressRule{To: []networkingv1.NetworkPolicyPeer{hostobjects.PodsNamed(hostobjects.ServerName, serverNamespace)}, Ports: hostobjects.TCPPorts(port)}
	for _, block := range addresses {
		rule.To = append(rule.To, networkingv1.NetworkPolicyPeer{IPBlock: &networkingv1.IPBlock{CIDR: block.String()}})
	}
	return rule
}
