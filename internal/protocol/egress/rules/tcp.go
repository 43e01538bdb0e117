package rules

import (
	"net/netip"
	"slices"
)

const (
	// ServiceHeader has the address of a host's own Service, in the response to a lookup of a host with plain TCP.
	ServiceHeader = "Omnia-Egress-Service"
	// TCPMethod is the method in the audit line of plain TCP.
	TCPMethod = "TCP"
)

// Listener is a further port of a proxy. A program that knows of no proxy does not say which port it has connected
// to, and with plain TCP not even which host, so each has a port of its own.
type Listener struct {
	Port int `json:"port"`
	// Target has a host for plain TCP. Without a host, the Listener takes HTTP and TLS for that port of any host.
	Target Target `json:"target"`
	// Service is the address that the name of the Target's host resolves to. Its port leads to ProxyPort.
	Service netip.AddrPort `json:"service,omitzero"`
}

// IsReservedPort reports whether the proxy's own Service uses a port for something other than a host's TLS.
func IsReservedPort(port int) bool { return slices.Contains([]int{80, ProxyPort, CanaryPort}, port) }

// TCPConnection returns a Connection that allows plain TCP to a target. The port 0 stands for any port of the host.
func (s *Set) TCPConnection(t Target) (*Connection, error) {
	matches := func(allowed Target) bool { return allowed == t || t == Target{Host: allowed.Host} }
	for i := range s.Connections {
		if c := &s.Connections[i]; slices.ContainsFunc(c.TCP, matches) {
			return c, nil
		}
	}
	return nil, HostNotAllowed.Refuse("no Connection of this sandbox allows plain TCP to %s: "+
		"ask for one, then use a new sandbox", t)
}
