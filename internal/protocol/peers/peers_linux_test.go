package peers

import (
	"net"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

type testMember struct {
	Entry
	server, hosts string
}

// startTwo starts members at two addresses of the loopback interface.
func startTwo(t *testing.T) (app, db testMember) {
	port := 0
	start := func(ip string, names ...string) testMember {
		hosts := filepath.Join(t.TempDir(), "hosts")
		require.NoError(t, os.WriteFile(hosts, []byte("127.0.0.1 localhost"), 0o600))
		write := func(roster Roster) error { return WriteHosts(hosts, roster) }
		member, err := Listen(t.Context(), &net.UDPAddr{IP: net.ParseIP(ip), Port: port}, write)
		require.NoError(t, err)
		if port == 0 {
			port = member.in.LocalAddr().(*net.UDPAddr).Port
		}
		server := httptest.NewServer(member)
		t.Cleanup(server.Close)
		return testMember{Entry{netip.MustParseAddr(ip), names}, server.Listener.Addr().String(), hosts}
	}
	return start("127.0.0.2", "app"), start("127.0.0.3", "db", "db.example.com")
}

func (m testMember) file() string {
	text, _ := os.ReadFile(m.hosts) // the comparison fails too
	return strings.ReplaceAll(string(text), marker, "")
}

func TestSend_WritesTheNames_AndReturnsOnceThePeerKnowsTheMemberToo(t *testing.T) {
	app, db := startTwo(t)
	first, sent := Roster{Self: app.Entry, Peers: []Entry{db.Entry}}, make(chan error, 1)
	go func() { sent <- Send(t.Context(), app.server, first) }()
	const both = "127.0.0.1 localhost\n127.0.0.3 db\n127.0.0.3 db.example.com\n127.0.0.2 app\n"
	require.Eventually(t, func() bool { return app.file() == both }, sendTimeout, probeInterval)
	assert.Empty(t, sent)

	require.NoError(t, Send(t.Context(), db.server, Roster{Self: db.Entry, Peers: []Entry{app.Entry}}))
	require.NoError(t, <-sent)

	require.NoError(t, Send(t.Context(), app.server, Roster{SentAt: time.Unix(1, 0), Self: app.Entry}))
	require.ErrorContains(t, Send(t.Context(), app.server, first), "409", "a delayed roster")
	assert.Equal(t, "127.0.0.1 localhost\n127.0.0.2 app\n", app.file())
}
