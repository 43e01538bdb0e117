package policies

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/internal/fixture"
)

func TestEgress(t *testing.T) {
	inArtifacts := func(labels map[string]string) networkingv1.NetworkPolicyPeer {
		return networkingv1.NetworkPolicyPeer{PodSelector: &metav1.LabelSelector{MatchLabels: labels},
			NamespaceSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"kubernetes.io/metadata.name": "artifacts"}}}
	}
	toMirror := func(ports ...networkingv1.NetworkPolicyPort) []networkingv1.NetworkPolicyEgressRule {
		return []networkingv1.NetworkPolicyEgressRule{{To: []networkingv1.NetworkPolicyPeer{inArtifacts(map[string]string{"app": "mirror"})}, Ports: ports}}
	}
	tls, web := fixture.PortOf(corev1.ProtocolTCP, intstr.FromString("tls")), fixture.PortOf(corev1.ProtocolTCP, intstr.FromInt32(8080))
	changed := func(change func(*corev1.Service)) *corev1.Service {
		s := fixture.Mirror()
		change(s)
		return s
	}
	external := changed(func(s *corev1.Service) {
		s.Spec.Type, s.Spec.ExternalName = corev1.ServiceTypeExternalName, "example.test"
	})
	entry := v1alpha1.AllowedService{Name: "mirror", Namespace: "artifacts"}
	for name, tt := range map[string]struct {
		sandbox  *v1alpha1.Sandbox
		services []*corev1.Service
		rules    []networkingv1.NetworkPolicyEgressRule
		faults   []string
	}{
		"no egress block: nothing": {sandbox: fixture.BoxOf(fixture.Plain()), services: []*corev1.Service{fixture.Mirror()}},
		"all ports: each, by the containers' own name or number": {
			sandbox: fixture.Allows(entry), services: []*corev1.Service{fixture.Mirror()}, rules: toMirror(tls, web)},
		"one port: that alone": {
			sandbox:  fixture.Allows(v1alpha1.AllowedService{Name: "mirror", Namespace: "artifacts", Ports: []int32{80}}),
			services: []*corev1.Service{fixture.Mirror()}, rules: toMirror(web)},
		"two entries for one Service: one rule for both": {
			sandbox: fixture.Allows(v1alpha1.AllowedService{Name: "mirror", Namespace: "artifacts", Ports: []int32{80}},
				v1alpha1.AllowedService{Name: "mirror", Namespace: "artifacts", Ports: []int32{443, 80}}),
			services: []*corev1.Service{fixture.Mirror()}, rules: toMirror(tls, web)},
		"the claim's own namespace is meant where none is named, and both protocols of a number": {
			sandbox: fixture.Allows(v1alpha1.AllowedService{Name: "queue", Ports: []int32{5672}}), services: []*corev1.Service{fixture.Queue(), changed(func(s *corev1.Service) { s.Name = "queue" })},
			rules: []networkingv1.NetworkPolicyEgressRule{{
				To:    []networkingv1.NetworkPolicyPeer{{PodSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "queue"}}}},
				Ports: []networkingv1.NetworkPolicyPort{fixture.PortOf(corev1.ProtocolTCP, intstr.FromInt32(5672)), fixture.PortOf(corev1.ProtocolUDP, intstr.FromInt32(5672))}}}},
		"headless: as any other": {
			sandbox: fixture.Allows(entry), services: []*corev1.Service{changed(func(s *corev1.Service) { s.Spec.ClusterIP = corev1.ClusterIPNone })}, rules: toMirror(tls, web)},
		"missing: nothing":            {sandbox: fixture.Allows(entry), faults: []string{v1alpha1.ReasonServiceNotFound}},
		"ExternalName: nothing":       {sandbox: fixture.Allows(entry), services: []*corev1.Service{external}, faults: []string{v1alpha1.ReasonServiceIsExternalName}},
		"without a selector: nothing": {sandbox: fixture.Allows(entry), services: []*corev1.Service{changed(func(s *corev1.Service) { s.Spec.Selector = nil })}, faults: []string{v1alpha1.ReasonServiceHasNoSelector}},
		"without ports: no rule, which would be for all ports": {
			sandbox: fixture.Allows(entry), services: []*corev1.Service{changed(func(s *corev1.Service) { s.Spec.Ports = nil })}, faults: []string{v1alpha1.ReasonServicePortNotFound}},
		"a port that it lacks: the others": {
			sandbox:  fixture.Allows(v1alpha1.AllowedService{Name: "mirror", Namespace: "artifacts", Ports: []int32{80, 81}}),
			services: []*corev1.Service{fixture.Mirror()}, rules: toMirror(web), faults: []string{v1alpha1.ReasonServicePortNotFound}},
		"only a port that it lacks: no rule": {
			sandbox:  fixture.Allows(v1alpha1.AllowedService{Name: "mirror", Namespace: "artifacts", Ports: []int32{81}}),
			services: []*corev1.Service{fixture.Mirror()}, faults: []string{v1alpha1.ReasonServicePortNotFound}},
		"one of two missing: the other": {
			sandbox: fixture.Allows(v1alpha1.AllowedService{Name: "gone"}, entry), services: []*corev1.Service{fixture.Mirror()}, rules: toMirror(tls, web), faults: []string{v1alpha1.ReasonServiceNotFound}},
	} {
		t.Run(name, func(t *testing.T) {
			rules, faults := Egress(tt.sandbox, fixture.ServicesOf(tt.services...), nil)
			assert.Equal(t, tt.rules, rules)
			var reasons []string
			for _, fault := range faults {
				reasons = append(reasons, fault.Reason)
				assert.Contains(t, fault.Message, "Service ")
			}
			assert.Equal(t, tt.faults, reasons)
		})
	}
}

func TestEgress_DNS(t *testing.T) {
	class := fixture.Plain()
	class.Egress = &v1alpha1.Egress{DNS: true}
	rules, faults := Egress(fixture.BoxOf(class), nil, []hostobjects.DNSPeer{fixture.DNSPeer(t, "dns/app=resolver@5353"), fixture.DNSPeer(t, "169.254.20.10/32")})
	assert.Empty(t, faults)
	require.Len(t, rules, 2)
	both := func(port int32) []networkingv1.NetworkPolicyPort {
		return []networkingv1.NetworkPolicyPort{fixture.PortOf(corev1.ProtocolTCP, intstr.FromInt32(port)), fixture.PortOf(corev1.ProtocolUDP, intstr.FromInt32(port))}
	}
	assert.Equal(t, both(5353), rules[0].Ports)
	assert.Equal(t, map[string]string{"app": "resolver"}, rules[0].To[0].PodSelector.MatchLabels)
	assert.Equal(t, map[string]string{"kubernetes.io/metadata.name": "dns"}, rules[0].To[0].NamespaceSelector.MatchLabels)
	assert.Equal(t, networkingv1.NetworkPolicyEgressRule{Ports: both(53),
		To: []networkingv1.NetworkPolicyPeer{{IPBlock: &networkingv1.IPBlock{CIDR: "169.254.20.10/32"}}}}, rules[1])

	rules, faults = Egress(fixture.BoxOf(class), nil, nil)
	assert.Empty(t, rules)
	require.Len(t, faults, 1)
	assert.Equal(t, v1alpha1.ReasonNoDNSPeers, faults[0].Reason)
}

func TestParseDNSPeer_Bad(t *testing.T) {
	for text, want := range map[string]string{
		"":                          "NAMESPACE/LABEL-SELECTOR",
		"kube-dns":                  "NAMESPACE/LABEL-SELECTOR",
		"Kube/k8s-app=kube-dns":     "NAMESPACE/LABEL-SELECTOR",
		"10.96.0.10":                "NAMESPACE/LABEL-SELECTOR",
		"kube-system/":              "every pod of the namespace",
		"kube-system/a=b=c":         "reading its label selector",
		"kube-system/a=b@0":         "is not a port",
		"kube-system/a=b@dns":       "is not a port",
		"169.254.20.10/24":          "write 169.254.20.0/24",
		"kube-system/a in (b@53":    "reading its label selector",
		"kube-system/k8s-app=dns@.": "is not a port",
	} {
		_, err := hostobjects.ParseDNSPeer(text)
		require.ErrorContains(t, err, want, text)
	}
}

// The rules come from one state of each Service. So a change of a Service never allows what neither the old nor the new state allows.
func TestEgress_IsOfOneService(t *testing.T) {
	s := fixture.Allows(v1alpha1.AllowedService{Name: "mirror", Namespace: "artifacts"})
	moved := fixture.Mirror()
	moved.Spec.Selector, moved.Spec.Ports = map[string]string{"app": "other"}, []corev1.ServicePort{{Port: 443, TargetPort: intstr.FromInt32(9443)}}
	rules, _ := Egress(s, fixture.ServicesOf(moved), nil)
	require.Len(t, rules, 1)
	assert.Equal(t, map[string]string{"app": "other"}, rules[0].To[0].PodSelector.MatchLabels)
	assert.Equal(t, []networkingv1.NetworkPolicyPort{fixture.PortOf(corev1.ProtocolTCP, intstr.FromInt32(9443))}, rules[0].Ports)
}

func TestToProxy_OnlyATransparentSandboxReachesItsListeners(t *testing.T) {
	access := v1alpha1.ConnectionAccess{Hosts: []string{"*.example.org"}, Port: 8443}
	s := &v1alpha1.Sandbox{}
	s.Spec.Egress = &v1alpha1.SandboxEgress{Connections: []v1alpha1.BoundConnection{{ConnectionAccess: access}}}
	assert.Equal(t, hostobjects.TCPPorts(3128), toProxy(s).Ports)
	s.Spec.Class.TransparentNetwork = new(true)
	assert.Equal(t, hostobjects.TCPPorts(3128, 3200), toProxy(s).Ports)
}
