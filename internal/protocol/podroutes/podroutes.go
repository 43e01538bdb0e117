// Package podroutes finds a way out of a pod that its NetworkPolicy does not cover. Network plugins filter only the
// addresses that Kubernetes reports for a pod. Amazon's, for example, gives each pod of an IPv6 cluster a second
// interface for IPv4, and lets all its traffic pass.
package podroutes

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
)

const (
	// Variable has the addresses that Kubernetes reports for the pod, separated by commas.
	Variable = "SANDBOX_POD_IPS"
	// ExitCode is that of a tool server whose pod fails Check.
	ExitCode = 81
)

// ErrUnfiltered is the error of a pod that fails Check.
var ErrUnfiltered = errors.New("it has a default route from an address that Kubernetes does not report for it, " +
	"and that NetworkPolicies therefore do not filter")

// route is a default route.
type route struct {
	is4 bool
	// link is the index of its interface, or 0 if it has several.
	link int
}

// Check returns ErrUnfiltered if a default route leads through an interface with an address of the route's family that
// is not among the reported ones. It checks nothing if none is reported.
func Check(reported string) error {
	if reported == "" {
		return nil
	}
	var known []netip.Addr
	for text := range strings.SplitSeq(reported, ",") {
		address, err := netip.ParseAddr(text)
		if err != nil {
			return fmt.Errorf("reading %s: %w", Variable, err)
		}
		known = append(known, address)
	}
	routes, err := defaultRoutes()
	if err != nil {
		return fmt.Errorf("reading the pod's routes: %w", err)
	}
	links, err := net.Interfaces()
	if err != nil {
		return fmt.Errorf("reading the pod's interfaces: %w", err)
	}
	for _, link := range links {
		addresses, err := link.Addrs()
		if err != nil {
			return fmt.Errorf("reading the addresses of %s: %w", link.Name, err)
		}
		for _, each := range addresses {
			address := netip.MustParsePrefix(each.String()).Addr()
			if !slices.Contains(known, address) && leadsOut(address, link.Index, routes) {
				return fmt.Errorf("%w (%s on %s)", ErrUnfiltered, address, link.Name)
			}
		}
	}
	return nil
}

// leadsOut counts a link-local address of IPv4, because the node may translate it. Every interface has one of IPv6.
func leadsOut(address netip.Addr, link int, routes []route) bool {
	if address.IsLoopback() || address.Is6() && address.IsLinkLocalUnicast() {
		return false
	}
	return slices.Contains(routes, route{address.Is4(), link}) || slices.Contains(routes, route{address.Is4(), 0})
}
