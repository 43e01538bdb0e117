// Package hostobjects has what the objects in the host cluster share: their names, labels and owners, the parts of
// their containers, and the nodes that they may run on. It also builds a Sandbox's Service and EndpointSlice. Its
// subpackages build the other objects. All of them are pure, and read neither the cluster nor the clock.
package hostobjects

import (
	"cmp"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
)

const (
	SandboxKind = "Sandbox"

	LabelName      = "app.kubernetes.io/name"
	LabelManagedBy = "app.kubernetes.io/managed-by"

	sandboxAppName = "omnia-sandbox"
	ServerName     = "sandbox-apiserver"
	GatewayName    = "sandbox-gateway"
)

const (
	maxNameLength = 57 // leaves room for the number at the end of a pod's name
	NameDigits    = 13 // of base32: 65 bits
)

// Name is the name of a Sandbox, and of its Service and NetworkPolicy. It has a hash of a UID: the claim's, so that two Sandboxes are never created for
// one claim, or a random one if the Sandbox is created for a pool. It begins with the runtime's name for people to recognise. An enrolment has none.
func Name(runtime string, uid types.UID) string {
	return lifecycle.NamePart(cmp.Or(runtime, v1alpha1.EnrolmentPrefix), maxNameLength-NameDigits-1) + "-" + lifecycle.NameDigits(NameDigits, string(uid))
}

// NewSandbox builds a Sandbox, whose name is derived from a UID.
func NewSandbox(namespace string, uid types.UID, spec *v1alpha1.SandboxSpec) *v1alpha1.Sandbox {
	s := &v1alpha1.Sandbox{Spec: *spec.DeepCopy()} // the response is decoded into it, and other goroutines use the same class
	s.Namespace, s.Name, s.Labels = namespace, Name(cmp.Or(s.RuntimeName(), s.AgentName()), uid), ownerLabel(s)
	if lifecycle.HasOwnDirectory(spec) {
		s.Finalizers = []string{v1alpha1.FinalizerFiles}
	}
	return s
}

func ownerLabel(s *v1alpha1.Sandbox) map[string]string {
	if s.Spec.Enrolment != nil {
		return map[string]string{v1alpha1.LabelEnrolment: s.Spec.ClaimRef.Name}
	}
	if s.Spec.AgentRef != nil {
		return map[string]string{v1alpha1.LabelAgent: s.AgentName()}
	}
	return map[string]string{v1alpha1.LabelAgentRuntime: s.RuntimeName()}
}

// SelectorOf selects the pod of the Sandbox with this UID and no other, or the server's other pods that have a name in its place.
func SelectorOf(uid string) *metav1.LabelSelector {
	return &metav1.LabelSelector{MatchLabels: map[string]string{v1alpha1.LabelSandboxUID: uid}}
}

// Labels are on each object. They never change, because some network plugins treat a pod whose labels change as another pod.
func Labels(s *v1alpha1.Sandbox) map[string]string {
	out := ownerLabel(s)
	out[LabelName], out[LabelManagedBy], out[v1alpha1.LabelSandboxUID] = sandboxAppName, ServerName, string(s.UID)
	if s.Spec.Egress != nil {
		out[v1alpha1.LabelEgress] = s.ProxyName()
	}
	if group := s.Spec.Group; group != nil {
		out[v1alpha1.LabelGroup] = string(group.UID)
		out[v1alpha1.LabelMember] = group.Member
	}
	if s.Spec.PoolName != "" {
		out[v1alpha1.LabelPool] = s.Spec.PoolName
	}
	return out
}

func ObjectMeta(s *v1alpha1.Sandbox, name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: s.Namespace, Name: name, Labels: Labels(s)}
}

// Addresses has a host:port for each port of the class, by the port's name.
func Addresses(s *v1alpha1.Sandbox, host string) map[string]string {
	out := make(map[string]string, len(s.Spec.Class.Ports))
	for _, p := range s.Spec.Class.Ports {
		out[p.Name] = HostPort(host, int(p.Port))
	}
	return out
}

// HasLabels says whether an existing object has the labels that it was built with.
func HasLabels(built, live metav1.Object) bool {
	have := live.GetLabels()
	for k, v := range built.GetLabels() {
		if have[k] != v {
			return false
		}
	}
	return true
}

// ToolPort is the port of a class's tool server.
func ToolPort(class *v1alpha1.SandboxClassSpec) v1alpha1.ClassPort {
	port, _ := class.ToolPort()
	return port
}
