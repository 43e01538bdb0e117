package nameserver

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/net/dns/dnsmessage"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/peers"
)

func member(address string, names ...string) peers.Entry {
	return peers.Entry{Address: netip.MustParseAddr(address), Names: names}
}

func TestMembers_ResolveForwardAndInReverse_AndHideOtherNames(t *testing.T) {
	p := newProxy(t)
	s := start(t, Config{Proxy: p.address, Known: map[string]netip.Addr{"db": netip.MustParseAddr("10.96.0.5")}})
	self := member("10.1.2.3", "app")
	const alias = "allowed.example.com"
	require.NoError(t, s.SetMembers(peers.Roster{Self: self, Peers: []peers.Entry{
		member("10.1.2.40", "db", "My_DB", "my_db", alias), member("fd00::a:1b", "cache", "cache.example.com."),
	}}))
	for name, want := range map[string]string{
		"app": "10.1.2.3", "DB": "10.1.2.40", "my_db": "10.1.2.40", alias: "10.1.2.40",
		"cache.example.com": "fd00::a:1b", "hidden": "NXDOMAIN",
	} {
		assert.Equal(t, want, s.lookUp(t, "udp", name), name)
	}
	for address, want := range map[string][]string{
		"10.1.2.3": {"app."}, "10.1.2.40": {"db."}, "fd00::a:1b": {"cache."}, "10.3.2.1": nil,
	} {
		names, _ := s.resolver("udp").LookupAddr(t.Context(), address)
		assert.Equal(t, want, names, address)
	}
	mail := s.ask(t, "udp", alias, dnsmessage.TypeMX)
	assert.Equal(t, dnsmessage.RCodeSuccess, mail.RCode, "a mail server then uses the address")
	assert.Empty(t, mail.Answers)

	require.NoError(t, s.SetMembers(peers.Roster{Self: self, Absent: []string{"DB", alias}}))
	assert.Equal(t, "NXDOMAIN", s.lookUp(t, "udp", "db"))
	assert.Equal(t, "NXDOMAIN", s.lookUp(t, "udp", alias))
	assert.Equal(t, dnsmessage.RCodeNameError, s.ask(t, "udp", "40.2.1.10.in-addr.arpa", dnsmessage.TypePTR).RCode)
	for name := range p.asked.Range {
		assert.Fail(t, "the proxy was asked", name)
	}
	assert.Empty(t, s.AddTo(""))
}

func TestMembers_ASharedAliasHasAllAddresses_AlsoIfTheyExceedADatagram(t *testing.T) {
	alias := strings.Repeat(strings.Repeat("a", 61)+".", 4) + "tests"
	roster := peers.Roster{Self: member("10.0.0.0", "m0", alias), Absent: []string{alias}}
	want := []string{"10.0.0.0"}
	for i := 1; i < 16; i++ {
		want = append(want, fmt.Sprint("10.0.0.", i))
		roster.Peers = append(roster.Peers, member(want[i], fmt.Sprint("m", i), alias))
	}
	s := start(t, Config{})
	require.NoError(t, s.SetMembers(roster))

	assert.True(t, s.ask(t, "udp", alias, dnsmessage.TypeA).Truncated)
	assert.ElementsMatch(t, want, strings.Fields(s.lookUp(t, "", alias)))
	first := map[string]bool{}
	for range 50 {
		first[s.ask(t, "tcp", alias, dnsmessage.TypeA).Answers[0].GoString()] = true
	}
	assert.Greater(t, len(first), 1, "the order varies")
}

func (r running) ask(t *testing.T, network, name string, kind dnsmessage.Type) (reply dnsmessage.Message) {
	question := dnsmessage.Question{Name: dnsmessage.MustNewName(name + "."), Type: kind, Class: dnsmessage.ClassINET}
	query, err := (&dnsmessage.Message{Questions: []dnsmessage.Question{question}}).Pack()
	require.NoError(t, err)
	response, err := exchange(t.Context(), network, r.at[network], query)
	require.NoError(t, err)
	require.NoError(t, reply.Unpack(response))
	return reply
}
