package rules

import (
	"net/netip"
	"slices"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/patterns"
)

// ListedSource is a sandbox with a list of hosts.
type ListedSource struct {
	Source
	// ListID differs for each claim, and for each list that a claim has had.
	ListID string   `json:"listID"`
	Hosts  []string `json:"hosts,omitempty"`
	// AllHosts allows what the Connections do, in place of Hosts.
	AllHosts bool `json:"allHosts,omitempty"`
}

// Source returns the sandbox that may use the proxy from an address.
func (s *Set) Source(from netip.Addr) (Source, bool) {
	if listed, found := s.Listed[from]; found {
		return listed.Source, true
	}
	source, found := s.Sources[from]
	return source, found
}

// CheckList refuses a host that the list of the sandbox at an address leaves out.
func (s *Set) CheckList(from netip.Addr, host string) error {
	if listed, found := s.Listed[from]; found && !listed.AllHosts && !patterns.Covers(listed.Hosts, host) {
		return HostNotListed.Refuse("%s is not in this sandbox's list of hosts: ask for it to be added", host)
	}
	return nil
}

// PassesThrough reports whether a Connection leaves the TLS of the sandbox at an address unread. A list of hosts needs
// inspection, because a request inside a tunnel can name another site of the same server.
func (s *Set) PassesThrough(from netip.Addr, c *Connection) bool {
	listed, hasList := s.Listed[from]
	restricted := hasList && !listed.AllHosts
	return c.Passthrough || c.PassthroughUnlessListed && !restricted
}

// AllowsAnyOf reports whether a Connection allows a host, or some of the hosts of a wildcard.
func (s *Set) AllowsAnyOf(pattern string) bool {
	matches := func(t Target) bool { return patterns.Covers([]string{pattern}, t.Host) }
	return slices.ContainsFunc(s.Connections, func(c Connection) bool {
		byTLS := c.covers(pattern) || len(patterns.Common(c.Hosts, []string{pattern})) > 0
		return byTLS || slices.ContainsFunc(c.TCP, matches)
	})
}
