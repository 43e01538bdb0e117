package sandboxpod

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/yaml"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/internal/fixture"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/policies"
)

var update = flag.Bool("update", false, "write the golden files")

// newPod is a Sandbox's first pod as it is created.
func newPod(s *v1alpha1.Sandbox) *corev1.Pod {
	pod := Pod(s, PodName(s.Name, 0))
	hostobjects.OwnByNamespace(pod, "0b9f6b1e-0000-4000-8000-000000000003")
	return pod
}

// podOf is a Sandbox's first pod as it is once it is ready, at these addresses.
func podOf(s *v1alpha1.Sandbox, addresses ...string) *corev1.Pod {
	pod := newPod(s)
	pod.UID, pod.Spec.NodeName = "0b9f6b1e-0000-4000-8000-000000000004", "node-1"
	pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
	for _, address := range addresses {
		pod.Status.PodIPs = append(pod.Status.PodIPs, corev1.PodIP{IP: address})
	}
	return pod
}

func assertGolden(t *testing.T, name string, object any) {
	t.Helper()
	got, err := yaml.Marshal(object)
	require.NoError(t, err)
	file := filepath.Join("testdata", name+".yaml")
	if *update {
		require.NoError(t, os.WriteFile(file, got, 0o600))
	}
	want, err := os.ReadFile(file)
	require.NoError(t, err)
	assert.Empty(t, cmp.Diff(string(want), string(got)), "run with -update if the change is meant")
}

func TestGolden(t *testing.T) {
	for name, class := range map[string]v1alpha1.SandboxClassSpec{"plain": fixture.Plain(), "everything": fixture.Everything()} {
		s := fixture.BoxOf(class)
		rules, faults := policies.Egress(s, fixture.ServicesOf(fixture.Mirror(), fixture.Queue()), []hostobjects.DNSPeer{fixture.DNSPeer(t, "kube-system/k8s-app=kube-dns")})
		assert.Empty(t, faults)
		for kind, object := range map[string]any{
			"pod": newPod(s), "service": hostobjects.Service(s), "networkpolicy": policies.NetworkPolicy(s, "sandbox-system", rules),
			"endpointslice": hostobjects.EndpointSlice(s, "10.0.0.1", podOf(s, "10.1.0.1")),
		} {
			t.Run(name+" "+kind, func(t *testing.T) { assertGolden(t, name+"-"+kind, object) })
		}
	}
}

func TestPod_WithAToolServer(t *testing.T) {
	s := fixture.BoxOf(fixture.Plain())
	s.Spec.Class.ToolServer, s.Spec.ToolsImage = &v1alpha1.ToolServer{}, "tools:1"
	spec := newPod(s).Spec
	prepare, main := spec.InitContainers[0], spec.Containers[0]
	assert.Equal(t, "tools:1", prepare.Image)
	assert.Equal(t, main.Resources, prepare.Resources)
	assert.Equal(t, []corev1.VolumeMount{{Name: "sandbox-tools", MountPath: "/.omnia"}}, prepare.VolumeMounts)
	assert.Contains(t, main.VolumeMounts, corev1.VolumeMount{Name: "sandbox-tools", MountPath: "/.omnia", ReadOnly: true})
	assert.Equal(t, []string{"/.omnia/sandbox-tools", "serve", "--addr=:8080", "--workdir=/tmp", "--max-saved-bytes=67108864",
		"--disk=/tmp", "--disk-limit=536870912", "--guard-disk=536870912:/tmp", "--guard-disk=1677721600:/"}, main.Command)

	s.Spec.Class = fixture.Everything()
	s.Spec.Class.ToolServer, s.Spec.Class.Readiness = &v1alpha1.ToolServer{Port: "view"}, nil
	assert.Equal(t, []string{"--addr=:9090", "--workdir=/cache", "--max-saved-bytes=2097152"}, newPod(s).Spec.Containers[0].Command[2:5])
	assert.Equal(t, "GET /healthz at port view", DescribeProbe(&s.Spec.Class))
}

func TestName(t *testing.T) {
	name := hostobjects.Name("my-agent", "a")
	assert.Regexp(t, "^my-agent-[a-z2-7]{13}$", name)
	assert.Equal(t, name, hostobjects.Name("my-agent", "a"), "a second Sandbox cannot be created for a claim")
	assert.NotEqual(t, name, hostobjects.Name("my-agent", "b"))

	longest := hostobjects.Name(strings.Repeat("a", 253), "a")
	assert.Empty(t, validation.IsDNS1035Label(longest), "its Service has the same name")
	assert.Empty(t, validation.IsDNS1123Label(PodName(longest, 99999)), "a pod's name is its host name")
}

func TestNextPodName(t *testing.T) {
	for last, want := range map[string]string{"": "box-0", "box-0": "box-1", "box-9": "box-10", "another": "box-0"} {
		s := &v1alpha1.Sandbox{ObjectMeta: metav1.ObjectMeta{Name: "box"}, Status: v1alpha1.SandboxStatus{PodName: last}}
		assert.Equal(t, want, NextPodName(s), "after %q", last)
	}
}

func TestDefaultReadinessDialsTheFirstPort(t *testing.T) {
	probe := newPod(fixture.BoxOf(fixture.Plain())).Spec.Containers[0].ReadinessProbe
	require.NotNil(t, probe.TCPSocket)
	assert.Equal(t, "mcp", probe.TCPSocket.Port.StrVal)
	assert.EqualValues(t, 1, probe.PeriodSeconds)
	assert.EqualValues(t, 10, probe.FailureThreshold)
}

func TestGatewayOnly_ProbesTheToolServerOnlyAtItsStart_UnlessTheClassHasAProbe(t *testing.T) {
	s := fixture.BoxOf(fixture.Plain())
	s.Spec.Class.GatewayOnly = true
	assert.Nil(t, newPod(s).Spec.Containers[0].StartupProbe, "without the tool server")

	s.Spec.Class.ToolServer = &v1alpha1.ToolServer{}
	pod := newPod(s)
	markGated(pod)
	main := pod.Spec.Containers[0]
	assert.Nil(t, main.ReadinessProbe)
	assert.Equal(t, "/healthz", main.StartupProbe.HTTPGet.Path)
	assert.EqualValues(t, 1, main.StartupProbe.InitialDelaySeconds)
	assert.Greater(t, main.StartupProbe.FailureThreshold, int32(1<<30))

	s.Spec.Class.Readiness = &v1alpha1.Readiness{}
	main = newPod(s).Spec.Containers[0]
	assert.Nil(t, main.StartupProbe)
	assert.NotNil(t, main.ReadinessProbe)
}

func TestPod_LimitsTheDisk(t *testing.T) {
	size := resource.MustParse
	disk := func(quantity string) corev1.ResourceList {
		return corev1.ResourceList{corev1.ResourceCPU: size("1"), corev1.ResourceEphemeralStorage: size(quantity)}
	}
	tests := map[string]struct {
		change         func(*v1alpha1.SandboxClassSpec)
		limit, request string // empty: unset
	}{
		"unlimited: /tmp and 1Gi, and nothing is reserved": {func(*v1alpha1.SandboxClassSpec) {}, "1536Mi", "0"},
		"with scratch volumes: those on disk and 1Gi":      {func(c *v1alpha1.SandboxClassSpec) { c.Filesystem = fixture.Everything().Filesystem }, "5Gi", "0"},
		"the limit is 0, with which the kubelet would evict it at once: the default": {
			func(c *v1alpha1.SandboxClassSpec) { c.Resources.Limits = disk("0") }, "1536Mi", "0"},
		"only a request: the default":                     {func(c *v1alpha1.SandboxClassSpec) { c.Resources.Requests = disk("1Gi") }, "1536Mi", "1Gi"},
		"only a request, above the default: as requested": {func(c *v1alpha1.SandboxClassSpec) { c.Resources.Requests = disk("20Gi") }, "20Gi", "20Gi"},
		"a limit: the class's":                            {func(c *v1alpha1.SandboxClassSpec) { c.Resources.Limits = disk("10Gi") }, "10Gi", ""},
		"trusted, without limits: the LimitRange's": {
			func(c *v1alpha1.SandboxClassSpec) { c.Trusted, c.Resources = true, corev1.ResourceRequirements{} }, "", ""},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			class := fixture.Plain()
			tt.change(&class)
			before := class.DeepCopy()
			got := newPod(fixture.BoxOf(class)).Spec.Containers[0].Resources
			for list, want := range map[*corev1.ResourceList]string{&got.Limits: tt.limit, &got.Requests: tt.request} {
				quantity, set := (*list)[corev1.ResourceEphemeralStorage]
				if assert.Equal(t, want != "", set) && set {
					assert.Equal(t, want, quantity.String())
				}
			}
			assert.Equal(t, before, &class, "the class is shared with a cache")
		})
	}
}

func TestEndpointSlice(t *testing.T) {
	s := fixture.BoxOf(fixture.Plain())
	tests := map[string]struct {
		clusterIP string
		podIPs    []string
		want      string // the address that it leads to; empty: there is no EndpointSlice
		family    discoveryv1.AddressType
	}{
		"IPv4": {"10.0.0.1", []string{"10.1.0.1"}, "10.1.0.1", discoveryv1.AddressTypeIPv4},
		"IPv6": {"fd00::1", []string{"fd01::1"}, "fd01::1", discoveryv1.AddressTypeIPv6},
		"dual-stack, an IPv4 Service: the pod's IPv4":    {"10.0.0.1", []string{"fd01::1", "10.1.0.1"}, "10.1.0.1", discoveryv1.AddressTypeIPv4},
		"dual-stack, an IPv6 Service: the pod's IPv6":    {"fd00::1", []string{"10.1.0.1", "fd01::1"}, "fd01::1", discoveryv1.AddressTypeIPv6},
		"the pod has no address yet: none":               {"10.0.0.1", nil, "", ""},
		"the pod has none of the Service's family: none": {"fd00::1", []string{"10.1.0.1"}, "", ""},
		"the Service has no address yet: none":           {"", []string{"10.1.0.1"}, "", ""},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			got := hostobjects.EndpointSlice(s, tt.clusterIP, podOf(s, tt.podIPs...))
			if tt.want == "" {
				assert.Nil(t, got)
				return
			}
			require.NotNil(t, got)
			assert.Equal(t, tt.family, got.AddressType)
			assert.Equal(t, []string{tt.want}, got.Endpoints[0].Addresses)
		})
	}
}

func TestEndpointSlice_Ready(t *testing.T) {
	s := fixture.BoxOf(fixture.Plain())
	tests := map[string]struct {
		change func(*corev1.Pod)
		want   bool
	}{
		"the pod is ready: ready":             {func(*corev1.Pod) {}, true},
		"the pod is not ready: not ready":     {func(pod *corev1.Pod) { pod.Status.Conditions[0].Status = corev1.ConditionFalse }, false},
		"the pod says nothing yet: not ready": {func(pod *corev1.Pod) { pod.Status.Conditions = nil }, false},
		"the pod is being deleted: not ready": {func(pod *corev1.Pod) { pod.DeletionTimestamp = &metav1.Time{} }, false},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			pod := podOf(s, "10.1.0.1")
			tt.change(pod)
			assert.Equal(t, ptr.To(tt.want), hostobjects.EndpointSlice(s, "10.0.0.1", pod).Endpoints[0].Conditions.Ready)
		})
	}
}

func TestSameNetworkPolicy(t *testing.T) {
	built := policies.NetworkPolicy(fixture.BoxOf(fixture.Plain()), "sandbox-system", nil)
	assert.True(t, policies.SameNetworkPolicy(built, built.DeepCopy()))
	for name, change := range map[string]func(*networkingv1.NetworkPolicy){
		"an egress rule more": func(p *networkingv1.NetworkPolicy) { p.Spec.Egress = []networkingv1.NetworkPolicyEgressRule{{}} },
		"an ingress rule more": func(p *networkingv1.NetworkPolicy) {
			p.Spec.Ingress = append(p.Spec.Ingress, networkingv1.NetworkPolicyIngressRule{})
		},
		"egress no longer bound": func(p *networkingv1.NetworkPolicy) { p.Spec.PolicyTypes = p.Spec.PolicyTypes[:1] },
		"another pod selected":   func(p *networkingv1.NetworkPolicy) { p.Spec.PodSelector.MatchLabels = map[string]string{"a": "b"} },
		"a peer's namespace open": func(p *networkingv1.NetworkPolicy) {
			p.Spec.Ingress[0].From[0].NamespaceSelector = &metav1.LabelSelector{}
		},
		"a label changed": func(p *networkingv1.NetworkPolicy) { p.Labels[v1alpha1.LabelAgentRuntime] = "other" },
	} {
		t.Run(name+": not the same", func(t *testing.T) {
			live := built.DeepCopy()
			change(live)
			assert.False(t, policies.SameNetworkPolicy(built, live))
		})
	}
}

func TestSameService(t *testing.T) {
	built := hostobjects.Service(fixture.BoxOf(fixture.Plain()))
	existing := built.DeepCopy()
	existing.Spec.ClusterIP, existing.Spec.ClusterIPs = "10.0.0.1", []string{"10.0.0.1"}
	existing.Labels["team"] = "x"
	assert.True(t, hostobjects.SameService(built, existing), "what the API server fills in, and a label more, are no change")
	for name, change := range map[string]func(*corev1.Service){
		"another port":               func(s *corev1.Service) { s.Spec.Ports[0].TargetPort = intstr.FromInt32(22) },
		"a selector":                 func(s *corev1.Service) { s.Spec.Selector = map[string]string{"a": "b"} },
		"a node port":                func(s *corev1.Service) { s.Spec.Type = corev1.ServiceTypeNodePort },
		"an external IP":             func(s *corev1.Service) { s.Spec.ExternalIPs = []string{"192.0.2.1"} },
		"pods before they are ready": func(s *corev1.Service) { s.Spec.PublishNotReadyAddresses = true },
		"a label changed":            func(s *corev1.Service) { s.Labels[v1alpha1.LabelAgentRuntime] = "other" },
	} {
		t.Run(name+": not the same", func(t *testing.T) {
			live := existing.DeepCopy()
			change(live)
			assert.False(t, hostobjects.SameService(built, live))
		})
	}
}

func TestSameEndpointSlice(t *testing.T) {
	s := fixture.BoxOf(fixture.Plain())
	built := hostobjects.EndpointSlice(s, "10.0.0.1", podOf(s, "10.1.0.1"))
	assert.True(t, hostobjects.SameEndpointSlice(built, built.DeepCopy()))
	for name, change := range map[string]func(*discoveryv1.EndpointSlice){
		"another address":    func(e *discoveryv1.EndpointSlice) { e.Endpoints[0].Addresses[0] = "10.1.0.2" },
		"an endpoint more":   func(e *discoveryv1.EndpointSlice) { e.Endpoints = append(e.Endpoints, discoveryv1.Endpoint{}) },
		"no longer ready":    func(e *discoveryv1.EndpointSlice) { e.Endpoints[0].Conditions.Ready = ptr.To(false) },
		"another port":       func(e *discoveryv1.EndpointSlice) { e.Ports[0].Port = ptr.To[int32](22) },
		"of another Service": func(e *discoveryv1.EndpointSlice) { e.Labels[discoveryv1.LabelServiceName] = "other" },
	} {
		t.Run(name+": not the same", func(t *testing.T) {
			live := built.DeepCopy()
			change(live)
			assert.False(t, hostobjects.SameEndpointSlice(built, live))
		})
	}
}

func TestAddresses(t *testing.T) {
	s := fixture.BoxOf(fixture.Everything())
	assert.Equal(t, map[string]string{"mcp": "10.0.0.1:8080", "view": "10.0.0.1:9090"}, hostobjects.Addresses(s, "10.0.0.1"))
	assert.Equal(t, "[fd00::1]:8080", hostobjects.Addresses(s, "fd00::1")["mcp"])
}
