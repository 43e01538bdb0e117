package platforms

import (
	"cmp"
	"encoding/binary"
	"net/netip"
	"slices"
	"testing"

	agentapi "github.com/aws/aws-network-policy-agent/api/v1alpha1"
	"github.com/aws/aws-network-policy-agent/pkg/fwruleprocessor"
	"github.com/aws/aws-network-policy-agent/pkg/logger"
	"github.com/aws/aws-network-policy-agent/pkg/utils"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/policies"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/probepod"
)

// These addresses are only looked up in tables. Nothing is sent.
const proxyIP, mirrorIP, nameServer, publicHost = "10.100.0.7", "10.100.0.8", "10.100.0.10", "100.0.0.1"

// services are those of the cluster, with their target ports as numbers.
func services(t *testing.T) []*corev1.Service {
	installed := installation(t)
	service := find[corev1.Service](t, installed, "Service/sandbox-apiserver")
	service.Spec.ClusterIP = server.IP
	named := installed.serverPod(t).Spec.Containers[0].Ports
	for i, port := range service.Spec.Ports {
		target := slices.IndexFunc(named, func(p corev1.ContainerPort) bool { return p.Name == port.TargetPort.StrVal })
		service.Spec.Ports[i].TargetPort = intstr.FromInt32(named[target].ContainerPort)
	}
	return []*corev1.Service{service, proxy().Service(proxyIP), mirror()}
}

// resolve imitates Amazon's controller, which does not compile with our client-go. A peer that selects pods also allows each Service whose selector it
// matches, but only at the first port for each target port. The pods' own addresses are left out.
func resolve(t *testing.T, policy *networkingv1.NetworkPolicy) (out []fwruleprocessor.EbpfFirewallRules) {
	all := services(t)
	for _, rule := range policy.Spec.Egress {
		var ports []agentapi.Port
		for _, port := range rule.Ports {
			ports = append(ports, agentapi.Port{Protocol: cmp.Or(port.Protocol, ptr.To(corev1.ProtocolTCP)), Port: &port.Port.IntVal})
		}
		if rule.To == nil {
			out = append(out, fwruleprocessor.EbpfFirewallRules{IPCidr: "0.0.0.0/0", L4Info: ports})
		}
		for _, peer := range rule.To {
			if peer.IPBlock != nil {
				block := fwruleprocessor.EbpfFirewallRules{IPCidr: agentapi.NetworkAddress(peer.IPBlock.CIDR), L4Info: ports}
				for _, except := range peer.IPBlock.Except {
					block.Except = append(block.Except, agentapi.NetworkAddress(except))
				}
				out = append(out, block)
				continue
			}
			for _, service := range all {
				first := firstPorts(service, ports)
				if selects(t, peer, policy.Namespace, service) && (len(first) > 0 || len(ports) == 0) {
					out = append(out, fwruleprocessor.EbpfFirewallRules{IPCidr: agentapi.NetworkAddress(service.Spec.ClusterIP), L4Info: first})
				}
			}
		}
	}
	return out
}

func selects(t *testing.T, peer networkingv1.NetworkPolicyPeer, namespace string, service *corev1.Service) bool {
	matches := func(selector *metav1.LabelSelector, otherwise, set labels.Set) bool {
		parsed, err := metav1.LabelSelectorAsSelector(cmp.Or(selector, &metav1.LabelSelector{MatchLabels: otherwise}))
		require.NoError(t, err)
		return parsed.Matches(set)
	}
	return matches(peer.PodSelector, nil, service.Spec.Selector) &&
		matches(peer.NamespaceSelector, labels.Set{corev1.LabelMetadataName: namespace}, labels.Set{corev1.LabelMetadataName: service.Namespace})
}

func firstPorts(service *corev1.Service, targets []agentapi.Port) (out []agentapi.Port) {
	for _, target := range targets {
		if i := slices.IndexFunc(service.Spec.Ports, func(p corev1.ServicePort) bool { return p.TargetPort.IntVal == *target.Port }); i >= 0 {
			out = append(out, agentapi.Port{Protocol: target.Protocol, Port: &service.Spec.Ports[i].Port})
		}
	}
	return out
}

// onEKS has Amazon's agent compile a policy's egress, and returns those of the TCP targets that a pod may then reach.
func onEKS(t *testing.T, policy *networkingv1.NetworkPolicy, targets ...string) []string {
	t.Helper()
	logger.New("error", "stdout", 0, 0)
	rules := resolve(t, policy)
	table, err := fwruleprocessor.NewFirewallRuleProcessor("192.168.0.1", "/32", false).ComputeMapEntriesFromEndpointRules(rules)
	require.NoError(t, err)
	return slices.DeleteFunc(slices.Clone(targets), func(target string) bool { return !allows(table, netip.MustParseAddrPort(target)) })
}

// allows reads the agent's table as the kernel does: only the entry with the longest prefix counts. It lists protocols with a first and a last port.
func allows(table map[string][]byte, target netip.AddrPort) bool {
	for bits := 32; bits >= 0; bits-- {
		network := netip.PrefixFrom(target.Addr(), bits).Masked().Addr()
		entry, found := table[string(append(binary.LittleEndian.AppendUint32(nil, uint32(bits)), network.AsSlice()...))]
		if !found {
			continue
		}
		return slices.ContainsFunc(slices.Collect(slices.Chunk(entry, 12)), func(rule []byte) bool {
			protocol, first := int(binary.LittleEndian.Uint32(rule)), binary.LittleEndian.Uint32(rule[4:])
			return (protocol == utils.TCP_PROTOCOL_NUMBER || protocol == utils.ANY_IP_PROTOCOL) && (first == 0 || first == uint32(target.Port()))
		})
	}
	return false
}

func assertOnEKS(t *testing.T, policy *networkingv1.NetworkPolicy, allowed []string, denied ...string) {
	t.Helper()
	assert.Equal(t, allowed, onEKS(t, policy, slices.Concat(allowed, denied)...))
}

// withoutClusterIPs removes the rules that exist for Amazon's sake, as a control.
func withoutClusterIPs(policy *networkingv1.NetworkPolicy) *networkingv1.NetworkPolicy {
	policy.Spec.Egress = slices.DeleteFunc(policy.Spec.Egress, func(rule networkingv1.NetworkPolicyEgressRule) bool {
		return len(rule.To) == 1 && rule.To[0].IPBlock != nil && netip.MustParsePrefix(rule.To[0].IPBlock.CIDR).IsSingleIP()
	})
	return policy
}

// autoModeDNS is the default resolver where the name server is not a pod.
func autoModeDNS(t *testing.T) (peers []hostobjects.DNSPeer) {
	for _, text := range hostobjects.DefaultDNSPeers(hostobjects.NameServers("nameserver " + nameServer)) {
		peer, err := hostobjects.ParseDNSPeer(text)
		require.NoError(t, err)
		peers = append(peers, peer)
	}
	return peers
}

// mirror has two ports with one target port.
func mirror() *corev1.Service {
	port := func(port, target int32) corev1.ServicePort {
		return corev1.ServicePort{Port: port, TargetPort: intstr.FromInt32(target), Protocol: corev1.ProtocolTCP}
	}
	return &corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: tenant, Name: "mirror"}, Spec: corev1.ServiceSpec{
		ClusterIP: mirrorIP, Selector: map[string]string{"app": "mirror"}, Ports: []corev1.ServicePort{port(80, 8080), port(8080, 8080), port(9090, 9090)},
	}}
}

func TestEKS_AProxy_ReachesTheServerDNSAndPublicHosts(t *testing.T) {
	p := proxy()
	p.Resolver = autoModeDNS(t)
	assertOnEKS(t, p.NetworkPolicy(), []string{server.IP + ":8083", nameServer + ":53", publicHost + ":443"},
		server.IP+":443", nameServer+":443", mirrorIP+":443", "192.168.1.1:443", publicHost+":22")
	assert.Empty(t, onEKS(t, withoutClusterIPs(p.NetworkPolicy()), server.IP+":8083", nameServer+":53"))
}

func TestEKS_ASandbox_ReachesEachAllowedPort_AndNoCanary(t *testing.T) {
	s := sandbox("a")
	s.Spec.Class.Egress = &v1alpha1.Egress{DNS: true, AllowedServices: []v1alpha1.AllowedService{{Name: "mirror", Ports: []int32{8080}}}}
	rules, faults := policies.Egress(s, map[types.NamespacedName]*corev1.Service{client.ObjectKeyFromObject(mirror()): mirror()}, autoModeDNS(t))
	require.Empty(t, faults)
	rules = append(rules, policies.ToPodEndpoint(system, server.TargetPort, nil))
	policy := policies.NetworkPolicy(s, system, append(rules, policies.ToProxyAddress(proxyIP)...))
	byAddress := []string{proxyIP + ":443", proxyIP + ":80", mirrorIP + ":8080", nameServer + ":53"}
	assertOnEKS(t, policy, append([]string{proxyIP + ":3128", server.IP + ":8083"}, byAddress...),
		proxyIP+":3129", server.IP+":8084", server.IP+":443", mirrorIP+":9090", publicHost+":443")
	assert.Empty(t, onEKS(t, withoutClusterIPs(policy), byAddress...))
}

func TestEKS_TheServerReachesItsCanary_AndTheProbeDoesNot(t *testing.T) {
	assertOnEKS(t, find[networkingv1.NetworkPolicy](t, installation(t), "NetworkPolicy/sandbox-apiserver"), []string{"10.100.0.1:443", server.IP + ":8084"})
	assertOnEKS(t, probepod.PolicyProbe(system, "tools", server).Policy, []string{server.IP + ":8083"}, server.IP+":8084")
}

func TestEKS_EachPodHasAnOwner_AndRulesOfItsOwn(t *testing.T) {
	for _, pod := range directPods() {
		assert.NotNil(t, metav1.GetControllerOf(pod), pod.Name)
	}
	var seen []string
	for _, pod := range allPods(t) {
		identifier := utils.GetPodIdentifier(pod.Name, pod.Namespace)
		assert.NotContains(t, seen, identifier)
		seen = append(seen, identifier)
	}
}
