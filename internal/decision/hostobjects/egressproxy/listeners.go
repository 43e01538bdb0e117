package egressproxy

import (
	"fmt"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/connections"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
)

const (
	// firstListenerPort is above the proxy's fixed ports.
	firstListenerPort = 3200
	// firstCheckPort is a port that no program is likely to ask a host for.
	firstCheckPort = 61128
)

// listenersOf returns a proxy's further ports, without their Services: one for each port with TLS other than 443, and
// one for each endpoint with plain TCP. They depend only on the bound Connections, so they never change.
func listenersOf(egress *v1alpha1.SandboxEgress) []rules.Listener {
	var out []rules.Listener
	add := func(host string, port int32) {
		target := rules.Target{Host: host, Port: int(port)}
		if !slices.ContainsFunc(out, func(l rules.Listener) bool { return l.Target == target }) {
			out = append(out, rules.Listener{Port: firstListenerPort + len(out), Target: target})
		}
	}
	for _, bound := range egress.Connections {
		if !isFixedPort(int(bound.Port)) {
			add("", bound.Port)
		}
	}
	for _, endpoint := range connections.TCPEndpoints(egress) {
		// With these two, no ports of a host's Service share a target port. See toClusterIP for why that matters.
		add("", v1alpha1.HTTPSPort)
		add("", v1alpha1.HTTPPort)
		add(endpoint.Host, endpoint.Port)
	}
	return out
}

// isFixedPort reports whether the Service of every proxy has a port.
func isFixedPort(port int) bool { return port == v1alpha1.HTTPSPort || rules.IsReservedPort(port) }

// SandboxPorts returns the ports of a proxy's pods that a sandbox with a transparent network may reach.
func SandboxPorts(egress *v1alpha1.SandboxEgress) []int32 {
	ports := []int32{rules.ProxyPort}
	for _, listener := range listenersOf(egress) {
		ports = append(ports, int32(listener.Port))
	}
	return ports
}

func servicePort(name string, port, target int) corev1.ServicePort {
	return corev1.ServicePort{
		Name: name, Port: int32(port), Protocol: corev1.ProtocolTCP, TargetPort: intstr.FromInt(target),
	}
}

func portOfListener(listener rules.Listener) corev1.ServicePort {
	return servicePort(fmt.Sprint("port-", listener.Target.Port), listener.Target.Port, listener.Port)
}

// HostServices returns a Service for each host with plain TCP, by that host. Plain TCP does not carry the host's name,
// so the host needs an address of its own. The other ports of that address lead where the proxy's own address does.
func (p *Proxy) HostServices() map[string]*corev1.Service {
	out := map[string]*corev1.Service{}
	listeners := listenersOf(p.Egress)
	for _, listener := range listeners {
		host := listener.Target.Host
		if host == "" || out[host] != nil {
			continue
		}
		service := p.Service("")
		service.Name = fmt.Sprintf("%s-%d", service.Name, len(out))
		service.Spec.Ports = portsOfHost(host, listeners)
		out[host] = service
	}
	return out
}

// portsOfHost returns the ports of a host's Service. The last is the one by which a name server checks the Service.
func portsOfHost(host string, listeners []rules.Listener) []corev1.ServicePort {
	var ports []corev1.ServicePort
	isTaken := func(port int) bool {
		return slices.ContainsFunc(ports, func(other corev1.ServicePort) bool { return int(other.Port) == port })
	}
	for _, owner := range []string{host, ""} {
		for _, listener := range listeners {
			if listener.Target.Host == owner && !isTaken(listener.Target.Port) {
				ports = append(ports, portOfListener(listener))
			}
		}
	}
	free := firstCheckPort
	for isTaken(free) {
		free++
	}
	return append(ports, servicePort("proxy", free, rules.ProxyPort))
}

// listenerFlags tell a proxy about its further ports.
func (p *Proxy) listenerFlags() []string {
	listeners := listenersOf(p.Egress)
	if len(listeners) == 0 {
		return nil
	}
	for i, listener := range listeners {
		if address, found := p.HostAddresses[listener.Target.Host]; found {
			ports := portsOfHost(listener.Target.Host, listeners)
			listeners[i].Service = netip.AddrPortFrom(address, uint16(ports[len(ports)-1].Port))
		}
	}
	flags := []string{"--listeners=" + hostobjects.AsJSON(listeners)}
	for _, allowed := range p.Ranges.AllowedTCP {
		flags = append(flags, "--allowed-tcp-cidr="+allowed.String())
	}
	return flags
}
