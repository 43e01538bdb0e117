package nameserver

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"

	"golang.org/x/net/dns/dnsmessage"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/peers"
)

// zone maps the names of a group's members, and the reverse names of their addresses, to their records. The names of
// an absent member have no records.
type zone map[string][]dnsmessage.ResourceBody

// SetMembers replaces the members of the sandbox's group. Their names hide those of hosts and Services. That also holds
// while a member has no address, so that a request for its alias never goes to a public host of the same name.
func (s *Server) SetMembers(roster peers.Roster) error {
	members := zone{}
	for _, name := range roster.Absent {
		members[canonical(name)] = nil
	}
	for _, entry := range roster.Entries() {
		if !entry.Address.IsValid() || len(entry.Names) == 0 {
			continue
		}
		hostname, err := dnsmessage.NewName(entry.Names[0] + ".")
		if err != nil {
			return fmt.Errorf("the name of the member at %s: %w", entry.Address, err)
		}
		members.add(reverseName(entry.Address), &dnsmessage.PTRResource{PTR: hostname})
		record := addressRecord(entry.Address)
		for _, name := range entry.Names {
			members.add(name, record)
		}
	}
	s.members.Store(&members)
	return nil
}

// add ignores a record that the name has already, as it does if two aliases differ only in case.
func (z zone) add(name string, record dnsmessage.ResourceBody) {
	name = canonical(name)
	if !slices.Contains(z[name], record) {
		z[name] = append(z[name], record)
	}
}

// lookUp returns the records in random order, as Docker does, so that members with the same alias share the load.
func (z zone) lookUp(name string) (records []dnsmessage.ResourceBody, found bool) {
	records, found = z[name]
	records = slices.Clone(records)
	rand.Shuffle(len(records), func(i, j int) { records[i], records[j] = records[j], records[i] })
	return records, found
}

// reverseName returns the name under which an address has its PTR record.
func reverseName(address netip.Addr) (name string) {
	for _, b := range slices.Backward(address.AsSlice()) {
		if address.Is4() {
			name += fmt.Sprintf("%d.", b)
		} else {
			name += fmt.Sprintf("%x.%x.", b&0xf, b>>4)
		}
	}
	if address.Is4() {
		return name + "in-addr.arpa"
	}
	return name + "ip6.arpa"
}
