// Package egressproxy builds the Deployment, Services, NetworkPolicy and disruption budget of an egress proxy.
package egressproxy

import (
	"net/netip"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
)

const (
	proxyAppName = "sandbox-egress"
	// AnnotationConnections is on a proxy's Deployment: the UIDs of its Connections.
	AnnotationConnections = "sandbox.omnia/connections"
	// annotationBuilt is a hash of the pod as it was built. Without it, what is no longer wanted would pass for what others have added.
	annotationBuilt = "sandbox.omnia/built"
)

var (
	credentialsMount = corev1.VolumeMount{Name: "credentials", MountPath: "/var/run/omnia/credentials", ReadOnly: true}
	proxyResources   = corev1.ResourceRequirements{
		Requests: corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("10m"), corev1.ResourceMemory: resource.MustParse("32Mi")},
		Limits:   corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("1"), corev1.ResourceMemory: resource.MustParse("512Mi")},
	}
)

// ProxySettings are what the server's flags say about all egress proxies.
type ProxySettings struct {
	Image  string
	Ranges rules.Ranges
	// TestHosts have these addresses, whatever DNS says.
	TestHosts []corev1.HostAlias
	Resolver  []hostobjects.DNSPeer
	// AnyUser leaves the pods' user ID to the cluster, or else to the image.
	AnyUser bool
}

// Proxy is what the objects of an egress proxy are built from.
type Proxy struct {
	ProxySettings
	Namespace metav1.Object
	Egress    *v1alpha1.SandboxEgress
	// Secrets are those that its Connections name now.
	Secrets  []rules.Secret
	Server   hostobjects.PodEndpoint
	Platform hostobjects.Platform
	// ServerPeers match the server's pods.
	ServerPeers []networkingv1.NetworkPolicyPeer
	// HostAddresses has the cluster IP of each of the HostServices. Only the Deployment needs them.
	HostAddresses map[string]netip.Addr
}

// labels have LabelSandboxUID too, by which the controllers' cache and the admission policy know the server's objects.
func (p *Proxy) labels() map[string]string {
	return map[string]string{hostobjects.LabelName: proxyAppName, hostobjects.LabelManagedBy: hostobjects.ServerName, v1alpha1.LabelSandboxUID: p.Egress.Proxy, v1alpha1.LabelEgressProxy: p.Egress.Proxy}
}

// meta has no owner of this server's group, because the garbage collector would delete the proxy while the APIService is missing.
func (p *Proxy) meta() metav1.ObjectMeta {
	out := metav1.ObjectMeta{Namespace: p.Namespace.GetName(), Name: p.Egress.Proxy, Labels: p.labels()}
	hostobjects.OwnByNamespace(&out, p.Namespace.GetUID())
	return out
}

// Deployment runs two replicas, on different nodes where that is possible.
func (p *Proxy) Deployment() *appsv1.Deployment {
	template := corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: p.labels()}, Spec: p.podSpec()}
	p.Platform.Adapt(&template.ObjectMeta, &template.Spec)
	template.Annotations[annotationBuilt] = lifecycle.NameDigits(hostobjects.NameDigits, hostobjects.AsJSON(template))
	template.Annotations[hostobjects.AnnotationServerCA] = p.Server.CA
	out := &appsv1.Deployment{ObjectMeta: p.meta(), Spec: appsv1.DeploymentSpec{
		Replicas: ptr.To[int32](2), RevisionHistoryLimit: ptr.To[int32](0), Selector: hostobjects.SelectorOf(p.Egress.Proxy),
		// With the default of none, a change would never reach the pods of a namespace whose quota is full.
		Strategy: appsv1.DeploymentStrategy{RollingUpdate: &appsv1.RollingUpdateDeployment{MaxUnavailable: ptr.To(intstr.FromInt32(1))}},
		Template: template,
	}}
	var uids []string
	for _, bound := range p.Egress.Connections {
		uids = append(uids, string(bound.UID))
	}
	out.Annotations = map[string]string{AnnotationConnections: strings.Join(uids, " ")}
	return out
}

func (p *Proxy) podSpec() corev1.PodSpec {
	args := []string{"--server=" + hostobjects.HostPort(p.Server.IP, hostobjects.PodEndpointPort), "--identity=" + hostobjects.IdentityMount.MountPath, "--credentials=" + credentialsMount.MountPath}
	for _, allowed := range p.Ranges.Allowed {
		args = append(args, "--allowed-cidr="+allowed.String())
	}
	for _, denied := range p.Ranges.Denied {
		args = append(args, "--denied-cidr="+denied.String())
	}
	args = append(args, p.listenerFlags()...)
	secrets := []corev1.VolumeProjection{}
	for _, secret := range p.Secrets { // optional, so that the proxy runs and can say which is missing
		secrets = append(secrets, corev1.VolumeProjection{Secret: &corev1.SecretProjection{
			LocalObjectReference: corev1.LocalObjectReference{Name: secret.Name}, Items: []corev1.KeyToPath{{Key: secret.Key, Path: secret.File()}}, Optional: ptr.To(true),
		}})
	}
	pod := corev1.PodSpec{
		AutomountServiceAccountToken: ptr.To(false), EnableServiceLinks: ptr.To(false), SecurityContext: hostobjects.Restricted(), HostAliases: p.TestHosts,
		Volumes: []corev1.Volume{hostobjects.IdentityVolume(), hostobjects.Projected(credentialsMount.Name, secrets)},
		TopologySpreadConstraints: []corev1.TopologySpreadConstraint{{
			MaxSkew: 1, TopologyKey: corev1.LabelHostname, WhenUnsatisfiable: corev1.ScheduleAnyway, LabelSelector: hostobjects.SelectorOf(p.Egress.Proxy),
		}},
		Containers: []corev1.Container{{
			Name: "proxy", Image: p.Image, ImagePullPolicy: corev1.PullIfNotPresent, Args: args,
			Env:       []corev1.EnvVar{{Name: "GOMEMLIMIT", Value: "400MiB"}},
			Resources: proxyResources, SecurityContext: hostobjects.Unprivileged(true), VolumeMounts: []corev1.VolumeMount{hostobjects.IdentityMount, credentialsMount},
			ReadinessProbe: hostobjects.EverySecond(corev1.ProbeHandler{TCPSocket: &corev1.TCPSocketAction{Port: intstr.FromInt32(rules.CanaryPort)}}),
		}},
	}
	if p.AnyUser {
		pod.SecurityContext.RunAsUser, pod.SecurityContext.RunAsGroup, pod.SecurityContext.FSGroup = nil, nil, nil
	}
	return *pod.DeepCopy() // a response is decoded into it
}

// Service has this address, or any if that is empty. Its ports 443 and 80, and the ports of the Connections, are
// for programs that know no proxy.
func (p *Proxy) Service(clusterIP string) *corev1.Service {
	ports := []corev1.ServicePort{
		servicePort("proxy", rules.ProxyPort, rules.ProxyPort),
		servicePort("canary", rules.CanaryPort, rules.CanaryPort),
		servicePort("https", v1alpha1.HTTPSPort, rules.ProxyPort),
		servicePort("http", v1alpha1.HTTPPort, rules.ProxyPort),
	}
	for _, listener := range listenersOf(p.Egress) {
		if listener.Target.Host == "" && !isFixedPort(listener.Target.Port) {
			ports = append(ports, portOfListener(listener))
		}
	}
	return &corev1.Service{ObjectMeta: p.meta(), Spec: corev1.ServiceSpec{
		Type: corev1.ServiceTypeClusterIP, ClusterIP: clusterIP, Selector: hostobjects.SelectorOf(p.Egress.Proxy).MatchLabels,
		Ports: ports,
	}}
}

// NetworkPolicy repeats what the proxy checks itself: who calls it, and which addresses it dials.
func (p *Proxy) NetworkPolicy() *networkingv1.NetworkPolicy {
	var tlsPorts, plainPorts []int32
	for _, bound := range p.Egress.Connections {
		if len(bound.TCP) == 0 {
			tlsPorts = append(tlsPorts, bound.Port)
		}
		if bound.Transparent {
			tlsPorts = append(tlsPorts, v1alpha1.HTTPPort)
		}
		for _, endpoint := range bound.TCP {
			plainPorts = append(plainPorts, endpoint.Port)
		}
	}
	out := hostobjects.DenyAll(p.meta())
	sandboxes := &metav1.LabelSelector{MatchLabels: map[string]string{v1alpha1.LabelEgress: p.Egress.Proxy}}
	out.Spec.Ingress = []networkingv1.NetworkPolicyIngressRule{
		{From: []networkingv1.NetworkPolicyPeer{{PodSelector: sandboxes}}, Ports: hostobjects.TCPPorts(SandboxPorts(p.Egress)...)},
		{Ports: hostobjects.TCPPorts(rules.CanaryPort)},
	}
	if len(p.ServerPeers) > 0 { // a rule without peers would admit all
		out.Spec.Ingress = append(out.Spec.Ingress,
			networkingv1.NetworkPolicyIngressRule{From: p.ServerPeers, Ports: hostobjects.TCPPorts(rules.ConfirmPort)})
	}
	// Amazon's network plugin denies an exception of one rule to all others, unless they name a smaller range.
	out.Spec.Egress = append([]networkingv1.NetworkPolicyEgressRule{p.Server.Rule()}, hostobjects.ToClusterIP(p.Server.IP, hostobjects.TCPPorts(hostobjects.PodEndpointPort))...)
	out.Spec.Egress = append(out.Spec.Egress, toRanges(p.Ranges, tlsPorts)...)
	out.Spec.Egress = append(out.Spec.Egress, toRanges(p.Ranges.ForTCP(), plainPorts)...)
	for _, peer := range p.Resolver {
		out.Spec.Egress = append(out.Spec.Egress, peer.Rule())
	}
	return out
}

// toRanges returns a rule for each block, because some plugins apply one block's exceptions to the others of its rule.
func toRanges(ranges rules.Ranges, ports []int32) []networkingv1.NetworkPolicyEgressRule {
	if len(ports) == 0 { // a rule without ports would allow all
		return nil
	}
	ports = slices.Compact(slices.Sorted(slices.Values(ports)))
	var out []networkingv1.NetworkPolicyEgressRule
	for _, block := range blocksOf(ranges) {
		peers := []networkingv1.NetworkPolicyPeer{{IPBlock: block}}
		out = append(out, networkingv1.NetworkPolicyEgressRule{To: peers, Ports: hostobjects.TCPPorts(ports...)})
	}
	return out
}

// blocksOf returns the addresses that the proxy may dial.
func blocksOf(ranges rules.Ranges) []*networkingv1.IPBlock {
	var out []*networkingv1.IPBlock
	for _, public := range rules.Public {
		block, denied := &networkingv1.IPBlock{CIDR: public.String()}, false
		for _, closed := range ranges.Closed() {
			if closed.Overlaps(public) {
				block.Except, denied = append(block.Except, closed.String()), denied || closed.Bits() <= public.Bits()
			}
		}
		if !denied {
			out = append(out, block)
		}
	}
	for _, allowed := range ranges.Allowed {
		out = append(out, &networkingv1.IPBlock{CIDR: allowed.String()})
	}
	return out
}

// Budget lets a drain take one replica at a time, and never waits for one that does not work.
func (p *Proxy) Budget() *policyv1.PodDisruptionBudget {
	return &policyv1.PodDisruptionBudget{ObjectMeta: p.meta(), Spec: policyv1.PodDisruptionBudgetSpec{
		Selector: hostobjects.SelectorOf(p.Egress.Proxy), MaxUnavailable: ptr.To(intstr.FromInt32(1)), UnhealthyPodEvictionPolicy: ptr.To(policyv1.AlwaysAllow),
	}}
}
