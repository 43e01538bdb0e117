package connections

import (
	"slices"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/patterns"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
)

// maxTCPEndpoints limits the Services of an egress proxy, which has one for each host with plain TCP.
const maxTCPEndpoints = 16

// CheckNetwork refuses the Connections of a sandbox if the network of its class cannot carry them.
func CheckNetwork(class *v1alpha1.SandboxClassSpec, all []*v1alpha1.Connection) *Refusal {
	transparent := class.HasTransparentNetwork()
	endpoints := 0
	for _, c := range all {
		endpoints += len(c.Spec.TCP)
		if len(c.Spec.TCP) > 0 && !transparent {
			return refuse(v1alpha1.StatusReasonConnectionKindNotAccepted,
				"Connection %s allows plain TCP, which needs a class with a transparent network: %s",
				c.Name, howToMakeTransparent(class))
		}
		if transparent && rules.IsReservedPort(int(c.Spec.Port)) {
			return refuse(v1alpha1.StatusReasonConnectionKindNotAccepted,
				"Connection %s uses TLS on port %d, which the egress proxy needs for itself in a transparent network: "+
					"allow its hosts and that port as plain TCP instead", c.Name, c.Spec.Port)
		}
	}
	if endpoints > maxTCPEndpoints {
		return refuse(v1alpha1.StatusReasonConnectionsConflict,
			"the Connections have %d entries in spec.tcp, and a sandbox may have at most %d: remove some",
			endpoints, maxTCPEndpoints)
	}
	return nil
}

func howToMakeTransparent(class *v1alpha1.SandboxClassSpec) string {
	if class.RuntimeClassName != nil && !class.FullRoot {
		return "use a class with fullRoot, or without runtimeClassName"
	}
	return "give --transparent-network to kubectl sandbox allow or init"
}

// bypassedByTCP refuses plain TCP to a host and port that another Connection handles as HTTP or TLS.
func bypassedByTCP(handler, c *v1alpha1.Connection) *Refusal {
	for _, endpoint := range c.Spec.TCP {
		if handles(&handler.Spec, endpoint) {
			return refuse(v1alpha1.StatusReasonConnectionsConflict, "Connection %s allows plain TCP to %s, "+
				"which would bypass Connection %s: remove one of the two", c.Name, endpoint, handler.Name)
		}
	}
	return nil
}

// handles reports whether a Connection takes the HTTP or TLS that a sandbox sends to an endpoint. One for all public
// hosts leaves port 80 to plain TCP, unless it has rules for requests.
func handles(spec *v1alpha1.ConnectionSpec, endpoint v1alpha1.TCPEndpoint) bool {
	switch {
	case !spec.AllPublicHosts && !patterns.Covers(spec.Hosts, endpoint.Host):
		return false
	case endpoint.Port == spec.Port:
		return true
	case endpoint.Port != v1alpha1.HTTPPort:
		return false
	case spec.AllPublicHosts:
		return len(spec.Requests) > 0
	}
	return spec.TLS != v1alpha1.TLSPassthrough
}

// TCPEndpoints returns the endpoints of all bound Connections. Several may have the same.
func TCPEndpoints(egress *v1alpha1.SandboxEgress) []v1alpha1.TCPEndpoint {
	var out []v1alpha1.TCPEndpoint
	for _, bound := range egress.Connections {
		out = append(out, bound.TCP...)
	}
	return out
}

// HostsWithTCP returns Hosts, and the hosts of plain TCP.
func HostsWithTCP(egress *v1alpha1.SandboxEgress) []string {
	out := Hosts(egress)
	for _, endpoint := range TCPEndpoints(egress) {
		if !slices.Contains(out, endpoint.Host) {
			out = append(out, endpoint.Host)
		}
	}
	return out
}

// commonTCP returns the endpoints that a Connection had when it was bound, and still has.
func commonTCP(then, now []v1alpha1.TCPEndpoint) []rules.Target {
	var out []rules.Target
	for _, endpoint := range then {
		if slices.Contains(now, endpoint) {
			out = append(out, rules.Target{Host: endpoint.Host, Port: int(endpoint.Port)})
		}
	}
	return out
}

// withoutBypasses removes the targets that one of a sandbox's Connections has begun to handle since it was bound.
func withoutBypasses(targets []rules.Target, live []*v1alpha1.Connection) []rules.Target {
	return slices.DeleteFunc(targets, func(t rules.Target) bool {
		endpoint := v1alpha1.TCPEndpoint{Host: t.Host, Port: int32(t.Port)}
		return slices.ContainsFunc(live, func(c *v1alpha1.Connection) bool { return handles(&c.Spec, endpoint) })
	})
}
