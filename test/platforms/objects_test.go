// Package platforms judges the objects that we really build by the rules of platforms that the tests cannot run. Amazon's rule processor is its own code.
// The others are imitated from the platforms' documentation, from the source of GKE Sandbox's admission plugin and of
// OpenShift's security context constraints, and from users' reports about GKE Autopilot. It needs no cluster.
package platforms

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/kyaml/filesys"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/egressproxy"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/probepod"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/sandboxpod"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/workspacepod"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
)

const system, tenant = "sandbox-system", "agents"

var server = hostobjects.PodEndpoint{IP: "10.100.0.9", TargetPort: 8083}

// manifests has objects as JSON, by kind and name.
type manifests map[string][]byte

// installation renders the default installation with further components.
func installation(t *testing.T, components ...string) manifests {
	t.Helper()
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS("../../manifests")))
	kustomization := "resources: [overlays/embedded]\ncomponents:\n- components/gateway\n"
	for _, component := range components {
		kustomization += "- components/" + component + "\n"
	}
	require.NoError(t, os.WriteFile(filepath.Join(dir, "kustomization.yaml"), []byte(kustomization), 0o600))
	rendered, err := krusty.MakeKustomizer(krusty.MakeDefaultOptions()).Run(filesys.MakeFsOnDisk(), dir)
	require.NoError(t, err)
	out := manifests{}
	for _, object := range rendered.Resources() {
		out[object.GetKind()+"/"+object.GetName()], err = object.MarshalJSON()
		require.NoError(t, err)
	}
	return out
}

func find[T any](t *testing.T, in manifests, id string) *T {
	t.Helper()
	out := new(T)
	require.NoError(t, json.Unmarshal(in[id], out), id)
	return out
}

func podOf(template corev1.PodTemplateSpec, namespace, name string) *corev1.Pod {
	pod := &corev1.Pod{ObjectMeta: template.ObjectMeta, Spec: template.Spec}
	pod.Namespace, pod.Name = namespace, name
	return pod
}

func (m manifests) serverPod(t *testing.T) *corev1.Pod {
	return podOf(find[appsv1.StatefulSet](t, m, "StatefulSet/sandbox-apiserver").Spec.Template, system, "sandbox-apiserver-0")
}

func (m manifests) gatewayPod(t *testing.T) *corev1.Pod {
	return podOf(find[appsv1.Deployment](t, m, "Deployment/sandbox-gateway").Spec.Template, system, "sandbox-gateway-5d8f7-x2k4q")
}

// sandbox is in use, and has the tool server and a Connection.
func sandbox(uid types.UID) *v1alpha1.Sandbox {
	s := hostobjects.NewSandbox(tenant, uid, &v1alpha1.SandboxSpec{
		AgentRuntimeRef: &v1alpha1.AgentRuntimeReference{Name: "my-agent"}, ClaimRef: &v1alpha1.ClaimReference{Name: "claim"},
		Class: v1alpha1.SandboxClassSpec{
			ToolServer: &v1alpha1.ToolServer{}, Ports: []v1alpha1.ClassPort{{Name: "mcp", Port: 8080}},
			Resources: corev1.ResourceRequirements{Limits: corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("512Mi")}},
		},
		Egress: &v1alpha1.SandboxEgress{Proxy: "egress-aaaaaaaaaaaaa", Connections: []v1alpha1.BoundConnection{
			{ConnectionAccess: v1alpha1.ConnectionAccess{Hosts: []string{"git.example.com"}, Port: 443}},
		}},
	})
	s.UID = uid
	return s
}

func sandboxPod(s *v1alpha1.Sandbox, platform hostobjects.Platform) *corev1.Pod {
	pod := sandboxpod.Pod(s, sandboxpod.PodName(s.Name, 0))
	platform.AdaptSandbox(pod, &s.Spec.Class)
	return pod
}

func proxy() *egressproxy.Proxy {
	return &egressproxy.Proxy{Namespace: &metav1.ObjectMeta{Name: tenant}, Egress: sandbox("a").Spec.Egress, Server: server}
}

func proxyPod(p *egressproxy.Proxy) *corev1.Pod {
	return podOf(p.Deployment().Spec.Template, tenant, p.Egress.Proxy+"-5d8f7-x2k4q")
}

// directPods are those that the server creates itself, and not through a Deployment.
func directPods() []*corev1.Pod {
	volume := &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Namespace: tenant}}
	pods := []*corev1.Pod{workspacepod.Pod(volume, "tools", workspacepod.Job{Command: task.CommandPromote})}
	for _, probe := range []probepod.Probe{
		probepod.PolicyProbe(system, "tools", server), probepod.DNSProbe(system, "tools", server, nil),
		probepod.UserNamespaceProbe(system, "tools", nil, false),
	} {
		probe.Own()
		pods = append(pods, probe.Pod)
	}
	for _, pod := range pods {
		hostobjects.Platform{}.Adapt(&pod.ObjectMeta, &pod.Spec)
	}
	return append(pods, sandboxPod(sandbox("a"), hostobjects.Platform{}), sandboxPod(sandbox("b"), hostobjects.Platform{}))
}

func allPods(t *testing.T) []*corev1.Pod {
	installed := installation(t)
	return append(directPods(), installed.serverPod(t), installed.gatewayPod(t), proxyPod(proxy()))
}
