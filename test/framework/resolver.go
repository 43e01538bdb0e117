package framework

import (
	"net"
	"net/netip"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/dns/dnsmessage"
)

// Resolves is the name server of both replicas until the test ends. A pod of the local cluster has none, and asks its
// own loopback. address gets each name that is asked for, with its last dot, and returns nothing if it does not exist.
func (e *Egress) Resolves(t testing.TB, address func(name string) string) {
	for i := range e.Replicas {
		network, err := NetworkOf(&e.Replicas[i], ProxyProgram)
		require.NoError(t, err)
		network.serveNames(t, "127.0.0.1", address)
	}
}

func (n Network) serveNames(t testing.TB, ip string, address func(name string) string) {
	require.NoError(t, n.Within(func() error {
		conn, err := net.ListenPacket("udp4", ip+":53")
		if err == nil {
			t.Cleanup(func() { _ = conn.Close() })
			go answerQuestions(conn, address)
		}
		return err
	}))
}

func answerQuestions(conn net.PacketConn, address func(name string) string) {
	for data := make([]byte, 1500); ; {
		var m dnsmessage.Message
		n, from, err := conn.ReadFrom(data)
		if err != nil || m.Unpack(data[:n]) != nil {
			return
		}
		m.Response = true
		m.RecursionAvailable = true
		q := m.Questions[0]
		found := address(q.Name.String())
		switch {
		case found == "":
			m.RCode = dnsmessage.RCodeNameError
		case q.Type == dnsmessage.TypeA:
			m.Answers = []dnsmessage.Resource{{
				Header: dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class},
				Body:   &dnsmessage.AResource{A: netip.MustParseAddr(found).As4()},
			}}
		}
		answer, _ := m.Pack()
		_, _ = conn.WriteTo(answer, from)
	}
}
