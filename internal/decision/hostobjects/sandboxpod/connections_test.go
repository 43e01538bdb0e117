package sandboxpod

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/egressproxy"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/internal/fixture"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/podstate"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/policies"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/canary"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/podroutes"
)

func connected() *v1alpha1.Sandbox {
	s := fixture.Allows(v1alpha1.AllowedService{Name: "mirror"}, v1alpha1.AllowedService{Name: "app"})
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
	egress, _ := policies.Egress(s, nil, nil)
	p := &egressproxy.Proxy{Namespace: &metav1.ObjectMeta{Name: s.Namespace, UID: "uid"}, Egress: s.Spec.Egress, Secrets: []rules.Secret{{Name: "tracker", Key: "token"}},
		Server: hostobjects.PodEndpoint{IP: "10.96.0.9", TargetPort: 8083, CA: "PEM"}, ProxySettings: egressproxy.ProxySettings{
			Image: "egress:1", Resolver: []hostobjects.DNSPeer{fixture.DNSPeer(t, "kube-system/k8s-app=kube-dns")},
			Ranges: rules.Ranges{Allowed: []netip.Prefix{netip.MustParsePrefix("10.20.0.0/16")}, Denied: []netip.Prefix{netip.MustParsePrefix("::/0")}},
		}}
	assertGolden(t, "connections-sandbox", []any{pod, policies.NetworkPolicy(s, "sandbox-system", egress)})
	assertGolden(t, "connections-proxy", []any{p.NetworkPolicy(), p.Service(""), p.Deployment(), p.Budget()})
}

func TestConnect_KeepsWhatEarlierBuildersHaveSet(t *testing.T) {
	s := connected()
	pod := newPod(s)
	variable := corev1.EnvVar{Name: "EARLIER", Value: "1"}
	alias := corev1.HostAlias{IP: "10.96.0.1", Hostnames: []string{"earlier"}}
	pod.Spec.Containers[0].Env = append(pod.Spec.Containers[0].Env, variable)
	pod.Spec.HostAliases = append(pod.Spec.HostAliases, alias)

	Connect(pod, s, Network{ProxyIP: "10.96.0.7"})

	assert.Contains(t, pod.Spec.Containers[0].Env, variable)
	assert.Contains(t, pod.Spec.HostAliases, alias)
}

func TestProxyOf_TheSandboxOfARuntimeNamedEgress_IsNoProxy(t *testing.T) {
	s := connected()
	s.Name = hostobjects.Name("egress", s.UID)
	assert.Empty(t, hostobjects.ProxyOf(hostobjects.Service(s)))
	assert.Equal(t, hostobjects.Own, hostobjects.OwnerOf(s, hostobjects.Service(s)))
}

// connectedTools returns the pod of a Sandbox with Connections and the tool server, after a change to both.
func connectedTools(change func(*v1alpha1.Sandbox, *Network)) (*corev1.Pod, *v1alpha1.Sandbox) {
	s, network := connected(), Network{ProxyIP: "10.96.0.7"}
	s.Spec.Class.ToolServer = &v1alpha1.ToolServer{}
	s.Spec.Class.Readiness = nil
	change(s, &network)
	pod := newPod(s)
	Connect(pod, s, network)
	return pod, s
}

func TestConnections_WithAnImageVolume_TheToolServerWaitsInPlaceOfPrepare(t *testing.T) {
	pod, s := connectedTools(func(*v1alpha1.Sandbox, *Network) {})
	require.True(t, MayMountTools(pod, s))
	MountTools(pod, s, "tools:2")
	GiveUserFiles(pod, s, &UserFiles{ImageID: "sha256:1"})

	assert.Empty(t, pod.Spec.InitContainers)
	main := pod.Spec.Containers[0]
	assert.Regexp(t, `^/\.omnia-\w+/sandbox-tools$`, main.Command[0])
	assert.Subset(t, main.Command,
		[]string{"--canary=10.96.0.7:3129", "--proxy=10.96.0.7:3128", "--ca-fingerprint=abc=", "--bundle=/.omnia/trust"})
	for _, mount := range main.VolumeMounts {
		if strings.HasPrefix(mount.MountPath, v1alpha1.ToolsPath) {
			assert.Equal(t, mount.MountPath != "/.omnia/trust", mount.ReadOnly, mount.MountPath)
		}
	}
	assertRestricted(t, &pod.Spec)

	for code, reason := range map[int32]string{
		canary.ExitNotIsolated: v1alpha1.ReasonEgressNotIsolated,
		canary.ExitNoProxy:     v1alpha1.ReasonWaitingForEgressProxy,
		podroutes.ExitCode:     v1alpha1.ReasonEgressNotIsolated,
		1:                      "",
	} {
		exit := corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: code}}
		pod.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: v1alpha1.SandboxContainer, State: exit}}
		assert.Equal(t, reason, podstate.Observe(pod).PrepareReason)
	}
}

func TestConnections_PrepareStays_IfTheToolServerCannotDoAllItsWork(t *testing.T) {
	for name, change := range map[string]func(*v1alpha1.Sandbox, *Network){
		"the wait must be reported": func(_ *v1alpha1.Sandbox, n *Network) { n.OnlyReport = true },
		"another probe":             func(s *v1alpha1.Sandbox, _ *Network) { s.Spec.Class.Readiness = &v1alpha1.Readiness{} },
		"no tool server":            func(s *v1alpha1.Sandbox, _ *Network) { s.Spec.Class.ToolServer = nil },
		"a workspace": func(s *v1alpha1.Sandbox, _ *Network) {
			s.Spec.Class.Filesystem = &v1alpha1.Filesystem{Workspace: &v1alpha1.WorkspaceMount{MountPath: "/work"}}
			s.Spec.Workspace = &v1alpha1.SandboxWorkspace{}
		},
	} {
		assert.False(t, MayMountTools(connectedTools(change)), name)
	}
}
