package v1alpha1

import (
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"
)

// AllHosts in a list of hosts allows all that the sandbox's Connections do.
const AllHosts = "*"

// Restricts reports whether a list, which may be nil, allows only the hosts that it names.
func (l *AllowedHosts) Restricts() bool { return l != nil && !slices.Contains(l.Allow, AllHosts) }

// Same reports whether two lists have the same entries in any order, or are both nil.
func (l *AllowedHosts) Same(other *AllowedHosts) bool {
	if l == nil || other == nil {
		return l == other
	}
	return sets.New(l.Allow...).Equal(sets.New(other.Allow...))
}

// Hosts returns the claim's current list of hosts, or nil if it has none.
func (c *SandboxClaim) Hosts() *AllowedHosts {
	if c.Status.Hosts != nil {
		return &c.Status.Hosts.AllowedHosts
	}
	return nil
}

// GetGeneration returns 0 for nil.
func (s *HostsStatus) GetGeneration() int64 {
	if s == nil {
		return 0
	}
	return s.Generation
}
