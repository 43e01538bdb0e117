// Package probepod builds the short-lived pods with which the server finds out what the cluster supports.
package probepod

import (
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/workspacepod"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/canary"
)

// The names of the probes. The admission policy lets the server create these alone in its own namespace. They differ before the last dash, because
// Amazon's network plugin gives all pods that do not the same rules.
const (
	ProbeName              = "sandbox-policy-probe"
	DNSProbeName           = "sandbox-dns-probe"
	UserNamespaceProbeName = "sandbox-userns-probe"
	ImageVolumeProbeName   = "sandbox-volume-probe"
)

// Probe is a short-lived pod in the server's namespace that finds something out about the cluster, and its NetworkPolicy.
type Probe struct {
	Policy *networkingv1.NetworkPolicy
	Pod    *corev1.Pod
}

func newProbe(namespace, name, image string, args ...string) Probe {
	meta := metav1.ObjectMeta{Namespace: namespace, Name: name, Labels: map[string]string{hostobjects.LabelName: "sandbox-probe", v1alpha1.LabelSandboxUID: name}}
	container := hostobjects.ToolsContainer(canary.CommandProbe, image, workspacepod.Resources)
	container.Args = args
	return Probe{Policy: hostobjects.DenyAll(*meta.DeepCopy()), Pod: &corev1.Pod{ObjectMeta: meta, Spec: workspacepod.RunOnce(container)}}
}

// Own makes the policy, which must exist, the controller of the pod. Amazon documents that a pod without an owner gets no policy, and kubectl drain
// stops at one.
func (p Probe) Own() {
	p.Pod.OwnerReferences = []metav1.OwnerReference{{
		APIVersion: networkingv1.SchemeGroupVersion.String(), Kind: "NetworkPolicy", Name: p.Policy.Name, UID: p.Policy.UID, Controller: ptr.To(true),
	}}
}

// PolicyProbe finds out when the cluster enforces a new pod's NetworkPolicy. The policy allows the pod endpoint, and not the canary beside it. The
// pod tries both from its first instruction.
func PolicyProbe(namespace, image string, server hostobjects.PodEndpoint) Probe {
	out := newProbe(namespace, ProbeName, image,
		canary.CommandProbe, "--canary="+hostobjects.HostPort(server.IP, hostobjects.ServerCanaryPort), "--control="+hostobjects.HostPort(server.IP, hostobjects.PodEndpointPort))
	out.Pod.Spec.Containers[0].Env = hostobjects.WithPodAddresses(nil)
	out.Policy.Spec.Egress = []networkingv1.NetworkPolicyEgressRule{server.Rule()}
	return out
}

// DNSProbe finds out whether a pod that may reach only the resolver gets an answer from its name server.
func DNSProbe(namespace, image string, server hostobjects.PodEndpoint, resolver []hostobjects.DNSPeer) Probe {
	out := newProbe(namespace, DNSProbeName, image, canary.CommandProbe, "--canary="+hostobjects.HostPort(server.IP, hostobjects.ServerCanaryPort), "--resolve="+canary.ClusterName)
	for _, peer := range resolver {
		out.Policy.Spec.Egress = append(out.Policy.Spec.Egress, peer.Rule())
	}
	return out
}

// UserNamespaceProbe only starts a process on one of these nodes, in a user namespace of its own or, as a control, without one.
func UserNamespaceProbe(namespace, image string, nodes []hostobjects.Node, hostUsers bool) Probe {
	return nodeProbe(namespace, UserNamespaceProbeName, image, nodes, hostUsers)
}

// ImageVolumeProbe runs sandbox-tools from an image volume on one of these nodes.
func ImageVolumeProbe(namespace, image string, nodes []hostobjects.Node, hostUsers bool) Probe {
	out := nodeProbe(namespace, ImageVolumeProbeName, image, nodes, hostUsers)
	out.Pod.Spec.Volumes = append(out.Pod.Spec.Volumes, hostobjects.ImageVolume(v1alpha1.ToolsVolume, image))
	main := &out.Pod.Spec.Containers[0]
	main.Command = []string{v1alpha1.ToolsProgram}
	main.VolumeMounts = append(main.VolumeMounts, corev1.VolumeMount{Name: v1alpha1.ToolsVolume, MountPath: v1alpha1.ToolsPath, ReadOnly: true})
	return out
}

func nodeProbe(namespace, name, image string, nodes []hostobjects.Node, hostUsers bool) Probe {
	out := newProbe(namespace, name, image, "--version")
	out.Pod.Spec.HostUsers = &hostUsers
	out.Pod.Spec.Tolerations = []corev1.Toleration{{Operator: corev1.TolerationOpExists}} // the nodes may be set aside for sandboxes
	hostobjects.RequireNodes(&out.Pod.Spec, corev1.NodeSelectorOpIn, nodes)
	return out
}
