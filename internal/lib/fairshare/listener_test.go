package fairshare

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
)

// peer is a connection from an address of the loopback network.
type peer struct{ net.Conn }

func (p peer) served(caller string) bool {
	fmt.Fprintf(p, "GET /?caller=%s HTTP/1.1\r\nHost: test\r\n\r\n", caller)
	answer, err := http.ReadResponse(bufio.NewReader(p), nil)
	return err == nil && answer.Body.Close() == nil
}

// limitedServer returns a function that connects from 127.0.0.N.
func limitedServer(t *testing.T, limit int) func(n int) peer {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if caller := r.FormValue("caller"); caller != "" {
			Authenticated(r, caller)
		}
	}))
	server.Listener = Listener(server.Listener, limit, func(string) bool { return true })
	server.Start()
	waittest.CloseAtEnd(t, server)
	return func(n int) peer {
		dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, byte(n))}}
		conn, err := dialer.DialContext(t.Context(), "tcp", server.Listener.Addr().String())
		require.NoError(t, err)
		t.Cleanup(func() { _ = conn.Close() })
		require.NoError(t, conn.SetDeadline(time.Now().Add(waittest.Patience)))
		return peer{conn}
	}
}

func TestListener_StrangersHoldEveryConnection_CallersGetInAndStay(t *testing.T) {
	const limit = 8
	dial := limitedServer(t, limit)
	flood := func() (strangers []peer) {
		for address := 10; address < 10+3*limit; address++ {
			for range limit {
				stranger := dial(address)
				require.True(t, stranger.served(""))
				strangers = append(strangers, stranger)
			}
		}
		return strangers
	}
	flood()
	caller, behindAStranger := dial(2), dial(10)
	require.True(t, caller.served("team"))
	require.True(t, behindAStranger.served("other"))

	open := 0
	for _, stranger := range flood() {
		if stranger.served("") {
			open++
		}
	}
	assert.Equal(t, limit, open)
	assert.True(t, caller.served("team"))
	assert.True(t, behindAStranger.served("other"))
}

func TestListener_OneAddressOrCaller_GetsHalf(t *testing.T) {
	for caller, want := range map[string]int{"": 4, "team": 4 + 4} {
		dial := limitedServer(t, 8)
		var all []peer
		for range 20 {
			all = append(all, dial(2))
			require.True(t, all[len(all)-1].served(caller))
		}
		open := 0
		for _, p := range all {
			if p.served("") {
				open++
			}
		}
		assert.Equal(t, want, open, "caller %q", caller)
	}
}
