package hostobjects

import (
	"cmp"
	"math"
	"net/netip"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/groups"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/reuse"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/peers"
)

// selectPeers selects the pods that share a network with a member. It is empty if there are none, and a rule must
// then be left out, because it would allow everybody.
func selectPeers(own *v1alpha1.GroupMembership) []networkingv1.NetworkPolicyPeer {
	var out []networkingv1.NetworkPolicyPeer
	for _, name := range groups.Peers(own) {
		member := map[string]string{v1alpha1.LabelGroup: string(own.UID), v1alpha1.LabelMember: name}
		out = append(out, networkingv1.NetworkPolicyPeer{PodSelector: &metav1.LabelSelector{MatchLabels: member}})
	}
	return out
}

// ToPeers returns the egress rule of a group's member. Each peer's own policy protects its tool server, whose port
// depends on its class.
func ToPeers(s *v1alpha1.Sandbox) []networkingv1.NetworkPolicyEgressRule {
	to := selectPeers(s.Spec.Group)
	if len(to) == 0 {
		return nil
	}
	return []networkingv1.NetworkPolicyEgressRule{{To: to, Ports: portRange(1, math.MaxUint16)}}
}

func fromPeers(s *v1alpha1.Sandbox) []networkingv1.NetworkPolicyIngressRule {
	from := selectPeers(s.Spec.Group)
	if len(from) == 0 {
		return nil
	}
	tools := toolPort(&s.Spec.Class).Port
	ports := append(portRange(1, tools-1), portRange(tools+1, math.MaxUint16)...)
	return []networkingv1.NetworkPolicyIngressRule{{From: from, Ports: ports}}
}

func portRange(first, last int32) []networkingv1.NetworkPolicyPort {
	if first > last {
		return nil
	}
	return []networkingv1.NetworkPolicyPort{
		{Protocol: new(corev1.ProtocolTCP), Port: new(intstr.FromInt32(first)), EndPort: &last},
		{Protocol: new(corev1.ProtocolUDP), Port: new(intstr.FromInt32(first)), EndPort: &last},
	}
}

// memberHosts returns all names that lead a Sandbox to members of its group, in lower case.
func memberHosts(s *v1alpha1.Sandbox) sets.Set[string] {
	out := sets.New[string]()
	for _, names := range groups.Hostnames(s.Spec.Group) {
		for _, name := range names {
			out.Insert(strings.ToLower(name))
		}
	}
	return out
}

// Roster returns what a member must know of the pods of its group, which are given by their members' names. There is
// an obstacle unless they all run, including those that it does not reach.
func Roster(own *v1alpha1.GroupMembership, pods map[string]*corev1.Pod) (peers.Roster, lifecycle.Obstacle) {
	var roster peers.Roster
	var obstacle lifecycle.Obstacle
	names := groups.Hostnames(own)
	for _, member := range own.Members {
		pod := cmp.Or(pods[member.Name], &corev1.Pod{})
		entry := peers.Entry{Address: memberAddress(pod), Names: names[member.Name]}
		if !entry.Address.IsValid() || !reuse.ContainerOf(pod).Running {
			obstacle = cmp.Or(obstacle, lifecycle.MemberNotRunning(member.Name, ObservePod(pod)))
		}
		switch {
		case member.Name == own.Member:
			roster.Self = entry
		case entry.Address.IsValid() && entry.Names != nil:
			roster.Peers = append(roster.Peers, entry)
		default:
			roster.Absent = append(roster.Absent, entry.Names...)
		}
	}
	return roster, obstacle
}

// memberAddress prefers IPv4, because many servers listen on nothing else.
func memberAddress(pod *corev1.Pod) (best netip.Addr) {
	if pod.DeletionTimestamp != nil || PodEnded(pod) {
		return best
	}
	for _, ip := range pod.Status.PodIPs {
		if address, err := netip.ParseAddr(ip.IP); err == nil && !best.Is4() {
			best = address
		}
	}
	return best
}
