package sandboxpod

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/patterns"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/connections"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/trust"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/nameserver"
)

const defaultClusterDomain = "cluster.local"

// anyPort lets every user listen on every port, as Docker does. All Pod Security Standards allow it.
var anyPort = corev1.Sysctl{Name: "net.ipv4.ip_unprivileged_port_start", Value: "0"}

// policiesLimit has room for the most that a proxy may offer.
var policiesLimit = resource.MustParse("4Mi")

// ClusterDNS is how ordinary pods of the cluster resolve names.
type ClusterDNS struct {
	Servers []netip.Addr
	// Domain is empty for cluster.local.
	Domain string
}

// ClusterDNSOf reads the resolv.conf of an ordinary pod.
func ClusterDNSOf(resolvConf string) ClusterDNS {
	out := ClusterDNS{Servers: hostobjects.NameServers(resolvConf)}
	for line := range strings.Lines(resolvConf) {
		// The kubelet writes NAMESPACE.svc.DOMAIN, svc.DOMAIN and DOMAIN.
		if fields := strings.Fields(line); len(fields) > 3 && fields[0] == "search" && fields[2] == "svc."+fields[3] {
			out.Domain = strings.TrimSuffix(fields[3], ".")
		}
	}
	return out
}

// ResolveNames makes the tool server the name server of a new pod with a transparent network. services has the allowed
// Services that exist. With Connections, the Sandbox's status must have the proxy's address.
func ResolveNames(pod *corev1.Pod, s *v1alpha1.Sandbox, services map[types.NamespacedName]*corev1.Service,
	cluster ClusterDNS) {
	if !s.Spec.Class.HasTransparentNetwork() {
		return
	}
	if s.Spec.Group != nil { // its peers resolve this name
		pod.Spec.Hostname = s.Spec.Group.Member
	}
	pod.Spec.DNSPolicy = corev1.DNSNone
	pod.Spec.DNSConfig = &corev1.PodDNSConfig{Nameservers: []string{nameserver.IP}}
	if s.Spec.Class.RuntimeClassName == nil {
		pod.Spec.SecurityContext.Sysctls = append(pod.Spec.SecurityContext.Sysctls, anyPort)
	}
	domain := cmp.Or(cluster.Domain, defaultClusterDomain)
	flags := []string{"--name-server", "--cluster-domain=" + domain}
	var proxied []string
	if s.Spec.Egress != nil {
		proxied = connections.HostsWithTCP(s.Spec.Egress)
		flags = append(flags, "--name-proxy="+hostobjects.HostPort(s.Status.EgressAddress, rules.ProxyPort))
		mountPolicies(pod, s)
	}

	// With DNS, the cluster answers for Services too, and so follows one that is created again.
	if ptr.Deref(s.Spec.Class.Egress, v1alpha1.Egress{}).DNS && len(cluster.Servers) > 0 {
		pod.Spec.DNSConfig.Searches = []string{s.Namespace + ".svc." + domain, "svc." + domain, domain}
		pod.Spec.DNSConfig.Options = []corev1.PodDNSConfigOption{{Name: "ndots", Value: new("5")}}
		for _, server := range cluster.Servers {
			flags = append(flags, "--name-forward="+hostobjects.HostPort(server.String(), int(hostobjects.DNSPort)))
		}
	} else {
		known := serviceAddresses(s.Namespace, services, domain)
		maps.DeleteFunc(known, func(name, _ string) bool { return patterns.Covers(proxied, name) })
		for _, name := range slices.Sorted(maps.Keys(known)) {
			flags = append(flags, fmt.Sprintf("--name=%s=%s", name, known[name]))
		}
	}
	main := &pod.Spec.Containers[0]
	main.Command = append(main.Command, flags...)
}

// serviceAddresses maps each name under which a pod of a namespace would find these Services to their cluster IPs.
func serviceAddresses(namespace string, services map[types.NamespacedName]*corev1.Service,
	domain string) map[string]string {
	out := map[string]string{}
	for key, service := range services {
		if _, err := netip.ParseAddr(service.Spec.ClusterIP); err != nil {
			continue
		}
		for _, name := range serviceNames(namespace, key, domain) {
			out[name] = service.Spec.ClusterIP
		}
	}
	return out
}

func serviceNames(namespace string, key types.NamespacedName, domain string) (names []string) {
	if key.Namespace == namespace {
		names = append(names, key.Name)
	}
	name := key.Name + "." + key.Namespace
	return append(names, name, name+".svc", name+".svc."+domain)
}

// mountPolicies lets a tool server without full root give Chromium the proxy's certificates. A volume in place of
// the managed policies would lift the image's restrictions.
func mountPolicies(pod *corev1.Pod, s *v1alpha1.Sandbox) {
	if s.Spec.Class.FullRoot {
		return
	}
	volume := hostobjects.EmptyDir(privateName("policies", pod, s), policiesLimit, corev1.StorageMediumDefault)
	pod.Spec.Volumes = append(pod.Spec.Volumes, volume)
	main := &pod.Spec.Containers[0]
	for i, folder := range trust.PolicyFolders() {
		at := folder + "/" + trust.RecommendedPolicies
		mount := corev1.VolumeMount{Name: volume.Name, MountPath: at, ReadOnly: i > 0}
		main.VolumeMounts = append(main.VolumeMounts, mount)
	}
}
