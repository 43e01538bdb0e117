package harness

import (
	"net"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/dns/dnsmessage"
	"golang.org/x/sys/unix"
)

// Domain is a value for PreviewDomain.
const Domain = "sandboxes.example.com"

// ServeDomain puts nginx at the port 443 of all names below Domain, until the test ends. It returns the beginning of a
// script in which E2B's SDKs know nothing but that domain and their key.
func ServeDomain(t *testing.T) string {
	t.Helper()
	nginx := StartNginx(t, ChartAnnotations(t), "listen 127.0.0.1:443 ssl http2;")
	resolver, err := net.ListenPacket("udp", "127.0.0.1:53")
	require.NoError(t, err)
	t.Cleanup(func() { _ = resolver.Close() })
	go resolveToLoopback(resolver)

	file := filepath.Join(t.TempDir(), "resolv.conf")
	require.NoError(t, os.WriteFile(file, []byte("nameserver 127.0.0.1\n"), 0o644))
	require.NoError(t, unix.Mount(file, "/etc/resolv.conf", "", unix.MS_BIND, "")) // in the tests' own namespace
	t.Cleanup(func() { _ = unix.Unmount("/etc/resolv.conf", unix.MNT_DETACH) })
	return nginx.Exports() + `eval "$(kubectl-sandbox key create -n $NS --domain ` + Domain + `)"; `
}

func resolveToLoopback(conn net.PacketConn) {
	for packet := make([]byte, 1500); ; {
		size, client, err := conn.ReadFrom(packet)
		if err != nil {
			return
		}
		var message dnsmessage.Message
		if message.Unpack(packet[:size]) != nil || len(message.Questions) != 1 {
			continue
		}
		message.Response = true
		message.Authoritative = true
		if question := message.Questions[0]; question.Type == dnsmessage.TypeA {
			message.Answers = []dnsmessage.Resource{{
				Header: dnsmessage.ResourceHeader{Name: question.Name, Class: question.Class},
				Body:   &dnsmessage.AResource{A: [4]byte{127, 0, 0, 1}},
			}}
		}
		if answer, err := message.Pack(); err == nil {
			_, _ = conn.WriteTo(answer, client) // the client asks again
		}
	}
}
