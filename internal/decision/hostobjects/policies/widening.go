package policies

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	k8slabels "k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
)

// Selects says whether a NetworkPolicy of the Sandbox's namespace selects its pod, which may have more labels than it was built with. If its
// selector cannot be read, it counts as selecting the pod.
func Selects(policy *networkingv1.NetworkPolicy, s *v1alpha1.Sandbox, more map[string]string) bool {
	selector, err := metav1.LabelSelectorAsSelector(&policy.Spec.PodSelector)
	return err != nil || selector.Matches(k8slabels.Merge(more, hostobjects.Labels(s)))
}

// OneSandbox is the UID of the only Sandbox whose pod a NetworkPolicy selects; empty if it may select others.
func OneSandbox(policy *networkingv1.NetworkPolicy) types.UID {
	return types.UID(policy.Spec.PodSelector.MatchLabels[v1alpha1.LabelSandboxUID])
}

// Widens says in which directions another NetworkPolicy that selects the same pod allows more than the sandbox's own: a pod may do what any of its
// policies allows. Only the rules are compared, and not the pods that they select now. So a rule counts as allowing more unless it is clearly
// within the sandbox's own.
func Widens(other, own *networkingv1.NetworkPolicySpec) (ingress, egress bool) {
	within := func(rules, ours []rule) bool {
		return !slices.ContainsFunc(rules, func(r rule) bool { return !r.within(ours) })
	}
	otherIngress, otherEgress := rulesOf(other)
	ownIngress, ownEgress := rulesOf(own)
	return appliesTo(other, networkingv1.PolicyTypeIngress) && !within(otherIngress, ownIngress),
		appliesTo(other, networkingv1.PolicyTypeEgress) && !within(otherEgress, ownEgress)
}

// appliesTo says whether a policy restricts a direction. Without policyTypes it restricts ingress, and egress if it has rules for it.
func appliesTo(spec *networkingv1.NetworkPolicySpec, direction networkingv1.PolicyType) bool {
	if len(spec.PolicyTypes) > 0 {
		return slices.Contains(spec.PolicyTypes, direction)
	}
	return direction == networkingv1.PolicyTypeIngress || len(spec.Egress) > 0
}

// rule is a rule of either direction. It allows each of its peers at each of its ports. An empty list means any.
type rule struct {
	peers []networkingv1.NetworkPolicyPeer
	ports []networkingv1.NetworkPolicyPort
}

func rulesOf(spec *networkingv1.NetworkPolicySpec) (ingress, egress []rule) {
	for _, r := range spec.Ingress {
		ingress = append(ingress, rule{r.From, r.Ports})
	}
	for _, r := range spec.Egress {
		egress = append(egress, rule{r.To, r.Ports})
	}
	return ingress, egress
}

// within says whether each of the rule's peers is allowed at all of the rule's ports by one of the others. The pairs of peers and ports are never
// built, because somebody else's policy can have millions of them.
func (r rule) within(others []rule) bool {
	atItsPorts := slices.DeleteFunc(slices.Clone(others), func(o rule) bool { return !covers(o.ports, r.ports, portWithin) })
	allowed := func(peers []networkingv1.NetworkPolicyPeer) bool {
		return slices.ContainsFunc(atItsPorts, func(o rule) bool { return covers(o.peers, peers, peerWithin) })
	}
	for i := range r.peers {
		if !allowed(r.peers[i : i+1]) {
			return false
		}
	}
	return len(r.peers) > 0 || allowed(nil)
}

// covers says whether each element of a list is within one of the others. An empty list means any.
func covers[T any](others, list []T, within func(element, other *T) bool) bool {
	for i := range list {
		if len(others) > 0 && !slices.ContainsFunc(others, func(other T) bool { return within(&list[i], &other) }) {
			return false
		}
	}
	return len(others) == 0 || len(list) > 0
}

// peerWithin says whether a peer is clearly within another: they are the same, or select pods of the same namespaces, and the other one requires
// only labels that this one requires too.
func peerWithin(peer, other *networkingv1.NetworkPolicyPeer) bool {
	if equality.Semantic.DeepEqual(peer, other) {
		return true
	}
	if peer.IPBlock != nil || other.IPBlock != nil || peer.PodSelector == nil || other.PodSelector == nil || len(other.PodSelector.MatchExpressions) > 0 ||
		!equality.Semantic.DeepEqual(peer.NamespaceSelector, other.NamespaceSelector) {
		return false
	}
	return k8slabels.SelectorFromSet(other.PodSelector.MatchLabels).Matches(k8slabels.Set(peer.PodSelector.MatchLabels))
}

// portWithin compares numbers as ranges. A port's name is only within the same name.
func portWithin(port, other *networkingv1.NetworkPolicyPort) bool {
	if ptr.Deref(port.Protocol, corev1.ProtocolTCP) != ptr.Deref(other.Protocol, corev1.ProtocolTCP) {
		return false
	}
	switch {
	case other.Port == nil:
		return true
	case port.Port == nil:
		return false
	case port.Port.Type == intstr.String || other.Port.Type == intstr.String:
		return *port.Port == *other.Port
	}
	return port.Port.IntVal >= other.Port.IntVal &&
		ptr.Deref(port.EndPort, port.Port.IntVal) <= ptr.Deref(other.EndPort, other.Port.IntVal)
}
