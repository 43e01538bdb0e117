package hostobjects

import (
	"errors"
	"fmt"
	"net/netip"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/utils/ptr"
)

const DNSPort int32 = 53

// DNSPeer is a DNS resolver of the cluster: pods of a namespace, or addresses, at one port by UDP and TCP.
type DNSPeer struct {
	peer networkingv1.NetworkPolicyPeer
	port int32
}

// KubeDNS is the resolver of most clusters.
const KubeDNS = "kube-system/k8s-app=kube-dns"

// DefaultDNSPeers returns the resolvers of the known platforms, and the name servers of a pod's resolv.conf. A cache on each node answers at such an
// address without being a pod that a policy could select.
func DefaultDNSPeers(nameServers []netip.Addr) []string {
	out := []string{KubeDNS, "kube-system/k8s-app=node-local-dns", "openshift-dns/dns.operator.openshift.io/daemonset-dns=default@5353"}
	for _, address := range nameServers {
		out = append(out, netip.PrefixFrom(address, address.BitLen()).String())
	}
	return out
}

// NameServers returns the name servers of a resolv.conf, except for those on the loopback interface.
func NameServers(resolvConf string) []netip.Addr {
	var out []netip.Addr
	for line := range strings.Lines(resolvConf) {
		if fields := strings.Fields(line); len(fields) > 1 && fields[0] == "nameserver" {
			if address, err := netip.ParseAddr(fields[1]); err == nil && !address.IsLoopback() {
				out = append(out, address.WithZone(""))
			}
		}
	}
	return out
}

// ParseDNSPeer reads NAMESPACE/LABEL-SELECTOR[@PORT] or CIDR[@PORT], for example kube-system/k8s-app=kube-dns,
// openshift-dns/dns.operator.openshift.io/daemonset-dns=default@5353, or 169.254.20.10/32 for a resolver on the node itself.
// Pods behind a Service must be named by their labels, because most network plugins see a packet after kube-proxy has replaced the cluster IP.
func ParseDNSPeer(text string) (DNSPeer, error) {
	who, port, err := cutPort(text)
	if err != nil {
		return DNSPeer{}, fmt.Errorf("DNS peer %q: %w", text, err)
	}
	if prefix, err := netip.ParsePrefix(who); err == nil {
		if prefix != prefix.Masked() {
			return DNSPeer{}, fmt.Errorf("DNS peer %q: the address does not fit the prefix length: write %s", text, prefix.Masked())
		}
		return DNSPeer{peer: networkingv1.NetworkPolicyPeer{IPBlock: &networkingv1.IPBlock{CIDR: prefix.String()}}, port: port}, nil
	}
	namespace, selector, found := strings.Cut(who, "/")
	if !found || len(validation.IsDNS1123Label(namespace)) > 0 {
		return DNSPeer{}, fmt.Errorf("DNS peer %q: write NAMESPACE/LABEL-SELECTOR, such as kube-system/k8s-app=kube-dns, or a CIDR, with @PORT where it is not %d", text, DNSPort)
	}
	pods, err := metav1.ParseToLabelSelector(selector)
	if err == nil && len(pods.MatchLabels) == 0 && len(pods.MatchExpressions) == 0 {
		err = errors.New("it is empty, which would select every pod of the namespace")
	}
	if err != nil {
		return DNSPeer{}, fmt.Errorf("DNS peer %q: reading its label selector: %w", text, err)
	}
	return DNSPeer{peer: networkingv1.NetworkPolicyPeer{PodSelector: pods, NamespaceSelector: InNamespace(namespace)}, port: port}, nil
}

func cutPort(text string) (string, int32, error) {
	who, given, found := strings.Cut(text, "@")
	if !found {
		return who, DNSPort, nil
	}
	port, err := strconv.Atoi(given)
	if err != nil || len(validation.IsValidPortNum(port)) > 0 {
		return "", 0, fmt.Errorf("%q is not a port: write 1 to 65535 after @", given)
	}
	return who, int32(port), nil
}

func (p DNSPeer) Rule() networkingv1.NetworkPolicyEgressRule {
	rule := networkingv1.NetworkPolicyEgressRule{To: []networkingv1.NetworkPolicyPeer{*p.peer.DeepCopy()}}
	for _, protocol := range []corev1.Protocol{corev1.ProtocolTCP, corev1.ProtocolUDP} {
		rule.Ports = append(rule.Ports, networkingv1.NetworkPolicyPort{Protocol: ptr.To(protocol), Port: ptr.To(intstr.FromInt32(p.port))})
	}
	return rule
}
