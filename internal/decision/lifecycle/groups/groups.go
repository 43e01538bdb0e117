// Package groups works out which members of a group reach each other, and by which names. It is pure.
package groups

import (
	"maps"
	"path"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// MembershipOf returns a claim's role in its group; nil if it has none.
func MembershipOf(claim *v1alpha1.SandboxClaim) *v1alpha1.GroupMembership {
	if claim.Group() == nil {
		return nil
	}
	return &v1alpha1.GroupMembership{SandboxGroup: *claim.Group(), UID: claim.Status.GroupUID, Member: NameOf(claim)}
}

// NameOf returns the name of a member's claim within its group.
func NameOf(claim *v1alpha1.SandboxClaim) string { return path.Base(claim.Spec.Handle) }

// Hostnames maps a member itself, and each member that it reaches, to the names by which it does. It is empty for nil.
func Hostnames(own *v1alpha1.GroupMembership) map[string][]string {
	if own == nil {
		return nil
	}
	joined := sets.New[string]()
	for _, member := range own.Members {
		for _, network := range member.Networks {
			if member.Name == own.Member {
				joined.Insert(network.Name)
			}
		}
	}
	out := map[string][]string{}
	for _, member := range own.Members {
		reached, aliases := member.Name == own.Member, sets.New[string]()
		for _, network := range member.Networks {
			if joined.Has(network.Name) {
				reached = true
				aliases.Insert(network.Aliases...)
			}
		}
		if reached {
			out[member.Name] = append([]string{member.Name}, sets.List(aliases.Delete(member.Name))...)
		}
	}
	return out
}

// Peers returns the other members that a member reaches, sorted. It is empty for nil.
func Peers(own *v1alpha1.GroupMembership) []string {
	isSelf := func(name string) bool { return name == own.Member }
	return slices.DeleteFunc(slices.Sorted(maps.Keys(Hostnames(own))), isSelf)
}
