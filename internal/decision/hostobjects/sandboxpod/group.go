package sandboxpod

import (
	"cmp"
	"net/netip"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/podstate"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/groups"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/reuse"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/peers"
)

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
			obstacle = cmp.Or(obstacle, lifecycle.MemberNotRunning(member.Name, podstate.Observe(pod)))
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
	if pod.DeletionTimestamp != nil || podstate.Ended(pod) {
		return best
	}
	for _, ip := range pod.Status.PodIPs {
		if address, err := netip.ParseAddr(ip.IP); err == nil && !best.Is4() {
			best = address
		}
	}
	return best
}
