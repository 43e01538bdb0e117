package egressproxy

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
)

const gitHost, dbHost = "git.example.com", "db.example.com"

func proxyFor(access ...v1alpha1.ConnectionAccess) *Proxy {
	p := &Proxy{Namespace: &metav1.ObjectMeta{Name: "team"}, Egress: &v1alpha1.SandboxEgress{Proxy: "egress-a"}}
	for _, one := range access {
		v1alpha1.SetDefaults_ConnectionAccess(&one)
		p.Egress.Connections = append(p.Egress.Connections, v1alpha1.BoundConnection{ConnectionAccess: one})
	}
	p.Ranges.Allowed = []netip.Prefix{netip.MustParsePrefix("10.1.0.0/16")}
	p.Ranges.AllowedTCP = []netip.Prefix{netip.MustParsePrefix("10.2.0.0/16")}
	p.HostAddresses = map[string]netip.Addr{
		gitHost: netip.MustParseAddr("10.96.0.1"), dbHost: netip.MustParseAddr("10.96.0.2"),
	}
	return p
}

var (
	otherTLSPort = v1alpha1.ConnectionAccess{Hosts: []string{"*.example.org"}, Port: 8443}
	plainTCP     = v1alpha1.ConnectionAccess{TCP: []v1alpha1.TCPEndpoint{
		{Host: gitHost, Port: 22}, {Host: dbHost, Port: 22}, {Host: dbHost, Port: 443}, {Host: dbHost, Port: 61128},
	}}
)

func numbers(ports []networkingv1.NetworkPolicyPort) (out []int) {
	for _, port := range ports {
		out = append(out, port.Port.IntValue())
	}
	return out
}

func TestListeners_EachPortOfEachService_StandsForThatPortOfItsHost(t *testing.T) {
	p := proxyFor(otherTLSPort, plainTCP, plainTCP)
	args := p.Deployment().Spec.Template.Spec.Containers[0].Args
	assert.Contains(t, args, "--allowed-tcp-cidr=10.2.0.0/16")
	flag := args[slices.IndexFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "--listeners=") })]
	var listeners []rules.Listener
	require.NoError(t, json.Unmarshal([]byte(strings.TrimPrefix(flag, "--listeners=")), &listeners))
	standsFor := map[int]string{rules.ProxyPort: "proxy", rules.CanaryPort: "canary"}
	services := map[string]string{}
	for _, listener := range listeners {
		standsFor[listener.Port] = listener.Target.String()
		services[listener.Target.Host] = listener.Service.String()
	}
	leads := func(service *corev1.Service) string {
		out := service.Name
		for _, port := range service.Spec.Ports {
			out += fmt.Sprintf(" %d>%s", port.Port, standsFor[port.TargetPort.IntValue()])
		}
		return out
	}
	assert.Equal(t, "egress-a 3128>proxy 3129>canary 443>proxy 80>proxy 8443>:8443", leads(p.Service("")))
	own := p.HostServices()
	require.Len(t, own, 2)
	assert.Equal(t, "egress-a-0 22>git.example.com:22 8443>:8443 443>:443 80>:80 61128>proxy", leads(own[gitHost]))
	assert.Equal(t, "egress-a-1 22>db.example.com:22 443>db.example.com:443 61128>db.example.com:61128 "+
		"8443>:8443 80>:80 61129>proxy", leads(own[dbHost]))
	assert.Equal(t, "10.96.0.1:61128", services[gitHost])
	assert.Equal(t, "10.96.0.2:61129", services[dbHost])
}

func TestListeners_TheProxysPolicy_OpensEachRangeOnlyForItsKindOfPort(t *testing.T) {
	open := func(p *Proxy) map[string][]int {
		out := map[string][]int{}
		for _, rule := range p.NetworkPolicy().Spec.Egress {
			require.NotEmpty(t, rule.Ports, "that would allow all")
			for _, peer := range rule.To {
				out[peer.IPBlock.CIDR] = append(out[peer.IPBlock.CIDR], numbers(rule.Ports)...)
			}
		}
		return out
	}
	tcp := []int{22, 443, 61128}
	want := map[string][]int{"0.0.0.0/0": tcp, "2000::/3": tcp, "64:ff9b::/96": tcp, "10.2.0.0/16": tcp}
	assert.Equal(t, want, open(proxyFor(plainTCP)))
	both := open(proxyFor(otherTLSPort, plainTCP))
	assert.Equal(t, []int{8443}, both["10.1.0.0/16"])
	assert.Equal(t, tcp, both["10.2.0.0/16"])
}

func TestListeners_TheProxysPolicy_AdmitsSandboxesToThem(t *testing.T) {
	assert.Equal(t, []int{3128, 3200}, numbers(proxyFor(otherTLSPort).NetworkPolicy().Spec.Ingress[0].Ports))
}
