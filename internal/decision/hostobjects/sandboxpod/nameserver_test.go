package sandboxpod

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/internal/fixture"
)

var clusterDNS = ClusterDNS{Servers: []netip.Addr{netip.MustParseAddr("10.96.0.10")}, Domain: "corp.example"}

func transparentPod(change func(*v1alpha1.Sandbox)) *corev1.Pod {
	pod, s := connectedTools(func(s *v1alpha1.Sandbox, network *Network) {
		s.Spec.Class.TransparentNetwork = new(true)
		s.Status.EgressAddress = network.ProxyIP
		change(s)
	})
	service := fixture.Mirror()
	service.Spec.ClusterIP = "10.96.0.8"
	ResolveNames(pod, s, fixture.ServicesOf(service), clusterDNS)
	return pod
}

func hasVariable(pod *corev1.Pod, name string) bool {
	return slices.ContainsFunc(pod.Spec.Containers[0].Env, func(e corev1.EnvVar) bool { return e.Name == name })
}

func TestGolden_TransparentNetwork(t *testing.T) {
	pod := transparentPod(func(*v1alpha1.Sandbox) {})
	assertRestricted(t, &pod.Spec)
	assertGolden(t, "transparent-pod", pod)
}

func TestTransparentNetwork_WithDNS_ForwardsAndSearchesAsOtherPodsDo(t *testing.T) {
	pod := transparentPod(func(s *v1alpha1.Sandbox) { s.Spec.Class.Egress.DNS = true })
	assert.Equal(t, []string{pod.Namespace + ".svc.corp.example", "svc.corp.example", "corp.example"},
		pod.Spec.DNSConfig.Searches)
	assert.Contains(t, pod.Spec.Containers[0].Command, "--name-forward=10.96.0.10:53")
	assert.NotContains(t, strings.Join(pod.Spec.Containers[0].Command, " "), "--name=")
}

func TestTransparentNetwork_APodHasEitherTheNameServerOrTheVariables(t *testing.T) {
	gVisor := func(s *v1alpha1.Sandbox) { s.Spec.Class.RuntimeClassName = new("gvisor") }
	for name, tt := range map[string]struct {
		change      func(*v1alpha1.Sandbox)
		transparent bool
	}{
		"a RuntimeClass":                {gVisor, false},
		"a RuntimeClass with full root": {func(s *v1alpha1.Sandbox) { gVisor(s); s.Spec.Class.FullRoot = true }, true},
	} {
		pod := transparentPod(tt.change)
		assert.Equal(t, tt.transparent, pod.Spec.DNSPolicy == corev1.DNSNone, name)
		assert.Equal(t, !tt.transparent, hasVariable(pod, "HTTPS_PROXY"), name)
		assert.NotContains(t, pod.Spec.SecurityContext.Sysctls, anyPort, name)
	}
}

func TestTransparentNetwork_AMembersHostNameIsItsName(t *testing.T) {
	for transparent, want := range map[bool]string{true: "db", false: ""} {
		pod := transparentPod(func(s *v1alpha1.Sandbox) {
			s.Spec.Class.TransparentNetwork = new(transparent)
			s.Spec.Group = &v1alpha1.GroupMembership{Member: "db"}
		})
		assert.Equal(t, want, pod.Spec.Hostname)
	}
}

func TestRoster_KeepsTheNamesOfAPeerWithoutAnAddress(t *testing.T) {
	front := []v1alpha1.MemberNetwork{{Name: "front", Aliases: []string{"shop.example.com"}}}
	own := &v1alpha1.GroupMembership{Member: "app"}
	own.Members = []v1alpha1.GroupMember{{Name: "app", Networks: front}, {Name: "web", Networks: front}, {Name: "db"}}
	roster, _ := Roster(own, nil)
	assert.Empty(t, roster.Peers)
	assert.Equal(t, []string{"web", "shop.example.com"}, roster.Absent)
}

func TestClusterDNSOf(t *testing.T) {
	const ofPod = "search svc.svc.corp.example svc.corp.example corp.example ec2.internal\nnameserver 10.96.0.10\n"
	assert.Equal(t, clusterDNS, ClusterDNSOf(ofPod))
	assert.Zero(t, ClusterDNSOf("search example.com\nnameserver 127.0.0.53\n"))
}
