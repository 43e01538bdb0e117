package rules

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"syscall"

	"code.dny.dev/ssrf"
)

// Ranges say which addresses a proxy may dial: the public ones without Denied, and Allowed.
type Ranges struct {
	Allowed, Denied []netip.Prefix
	// AllowedTCP takes the place of Allowed for plain TCP.
	AllowedTCP []netip.Prefix
}

var (
	// Public has all public addresses, and the Closed ones among them.
	Public = []netip.Prefix{netip.MustParsePrefix("0.0.0.0/0"), ssrf.IPv6GlobalUnicast, ssrf.IPv6NAT64Prefix}
	// publicMetadata is a metadata service at a public address: Azure's.
	publicMetadata = netip.MustParsePrefix("168.63.129.16/32")
	// neverAllowed are the machine itself, and its link, where clouds have their metadata.
	neverAllowed = []string{"0.0.0.0/8", "127.0.0.0/8", "169.254.0.0/16", "::/127", "::ffff:0:0/96", "fe80::/10", publicMetadata.String()}
)

// AppendRange returns a function for a flag, which adds a CIDR to a list.
func AppendRange(to *[]netip.Prefix) func(string) error {
	return func(text string) error {
		prefix, err := netip.ParsePrefix(text)
		if err != nil || prefix != prefix.Masked() {
			return errors.New("write a CIDR with the range's first address and its prefix length, such as 10.20.0.0/16")
		}
		*to = append(*to, prefix)
		return nil
	}
}

// Validate refuses allowed ranges that would open what is meant to be closed, because an allowed range wins over a denied one.
func (r Ranges) Validate() error {
	for _, allowed := range r.Allowed {
		if i := slices.IndexFunc(r.Denied, allowed.Overlaps); i >= 0 {
			return fmt.Errorf("the allowed range %s overlaps the denied range %s: allow smaller ranges", allowed, r.Denied[i])
		}
		for _, never := range neverAllowed {
			if allowed.Overlaps(netip.MustParsePrefix(never)) {
				return fmt.Errorf("the allowed range %s overlaps %s, which is loopback, link-local or a cloud metadata address: "+
					"allow smaller ranges", allowed, never)
			}
		}
	}
	return nil
}

// Closed gives all ranges that are not public, or denied. Those of IPv4 are also closed behind NAT64, through which a
// cluster with only IPv6 reaches the other hosts.
func (r Ranges) Closed() []netip.Prefix {
	closed := slices.Concat(ssrf.IPv4DeniedPrefixes, ssrf.IPv6DeniedPrefixes, r.Denied, []netip.Prefix{publicMetadata})
	for _, prefix := range closed {
		if prefix.Addr().Is4() {
			translated := ssrf.IPv6NAT64Prefix.Addr().As16()
			copy(translated[12:], prefix.Addr().AsSlice())
			closed = append(closed, netip.PrefixFrom(netip.AddrFrom16(translated), 96+prefix.Bits()))
		}
	}
	return closed
}

// Control judges each address as it is dialled, so that no second look-up can give another. The port is a Connection's already.
func (r Ranges) Control() func(network, address string, _ syscall.RawConn) error {
	closed := r.Closed() // a range of one family contains no address of the other
	check := ssrf.New(ssrf.WithAnyPort(), ssrf.WithAllowedV4Prefixes(r.Allowed...), ssrf.WithAllowedV6Prefixes(r.Allowed...),
		ssrf.WithDeniedV4Prefixes(slices.Clone(closed)...), ssrf.WithDeniedV6Prefixes(closed...)).Safe
	return func(network, address string, conn syscall.RawConn) error {
		if to, err := netip.ParseAddrPort(address); err == nil && ssrf.IPv6NAT64Prefix.Contains(to.Addr()) {
			embedded := netip.AddrFrom4([4]byte(to.Addr().AsSlice()[12:]))
			return check("tcp4", netip.AddrPortFrom(embedded, to.Port()).String(), conn)
		}
		return check(network, address, conn)
	}
}

// IsPublic reports whether a proxy without any flags could dial an address.
func IsPublic(address netip.Addr) bool {
	contains := func(prefix netip.Prefix) bool { return prefix.Contains(address) }
	return slices.ContainsFunc(Public, contains) && !slices.ContainsFunc(Ranges{}.Closed(), contains)
}

// Without closes the cluster's own addresses, except for those that are allowed.
func (r Ranges) Without(cluster []netip.Prefix) Ranges {
	r.Denied = slices.Concat(r.Denied, cluster)
	return r
}

// OnlyPublic returns the ranges for a Connection that allows all public hosts. What is allowed for named hosts is denied to it.
func (r Ranges) OnlyPublic() Ranges { return Ranges{Denied: slices.Concat(r.Denied, r.Allowed)} }

// ForTCP returns the ranges for plain TCP. A range that was opened for HTTP may also have databases and SSH servers.
func (r Ranges) ForTCP() Ranges { return Ranges{Allowed: r.AllowedTCP, Denied: r.Denied} }
