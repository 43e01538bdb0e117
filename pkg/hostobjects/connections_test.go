package hostobjects

import (
	"net/netip"
	"testing"

	"github.com/stretchr/testify/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/egress/rules"
)

func connected() *v1alpha1.Sandbox {
	s := allows(v1alpha1.AllowedService{Name: "mirror"}, v1alpha1.AllowedService{Name: "app"})
	s.Spec.ToolsImage, s.Spec.Class.Connections = "tools:1", []v1alpha1.ClassConnection{{Role: "tickets"}}
	s.Spec.Class.Env = []v1alpha1.EnvVar{{Name: "GIT_SSL_CAINFO", Value: "/of/the/class"}}
	s.Spec.Egress = &v1alpha1.SandboxEgress{Proxy: "egress-aaaaaaaaaaaaa", CAFingerprint: "abc=", Env: []v1alpha1.EnvVar{{Name: "TOKEN", Value: "$(NONE)"}},
		Connections: []v1alpha1.BoundConnection{{UID: "uid", ConnectionAccess: v1alpha1.ConnectionAccess{Hosts: []string{"tracker.example.com", "*.example.app"}, Port: 443}}}}
	return s
}

func TestGolden_Connections(t *testing.T) {
	s := connected()
	pod := newPod(s)
	Connect(pod, s, Network{ProxyIP: "10.96.0.7", ServiceIPs: []string{"10.96.0.8"}})
	assertRestricted(t, &pod.Spec)
	egress, _ := Egress(s, nil, nil)
	p := &Proxy{Namespace: &metav1.ObjectMeta{Name: s.Namespace, UID: "uid"}, Egress: s.Spec.Egress, Secrets: []rules.Secret{{Name: "tracker", Key: "token"}},
		Server: PodEndpoint{IP: "10.96.0.9", TargetPort: 8083, CA: "PEM"}, ProxySettings: ProxySettings{
			Image: "egress:1", Resolver: []DNSPeer{dnsPeer(t, "kube-system/k8s-app=kube-dns")},
			Ranges: rules.Ranges{Allowed: []netip.Prefix{netip.MustParsePrefix("10.20.0.0/16")}, Denied: []netip.Prefix{netip.MustParsePrefix("::/0")}},
		}}
	assertGolden(t, "connections-sandbox", []any{pod, NetworkPolicy(s, "sandbox-system", egress)})
	assertGolden(t, "connections-proxy", []any{p.NetworkPolicy(), p.Service(""), p.Deployment(), p.Budget()})
}

func TestProxyOf_TheSandboxOfARuntimeNamedEgress_IsNoProxy(t *testing.T) {
	s := connected()
	s.Name = Name("egress", s.UID)
	assert.Empty(t, ProxyOf(Service(s)))
	assert.Equal(t, Own, OwnerOf(s, Service(s)))
}
