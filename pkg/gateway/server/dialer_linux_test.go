package server

import (
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
)

func TestSandboxDialer_ThePeerFallsSilent_TheConnectionBreaks(t *testing.T) {
	for name, sent := range map[string]string{"while a call runs": "", "before a call is sent": "call"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
			require.NoError(t, err)
			defer func() { _ = listener.Close() }()
			conn, err := sandboxDialer(time.Second).Dial("tcp", listener.Addr().String())
			require.NoError(t, err)
			defer func() { _ = conn.Close() }()
			peer, err := listener.AcceptTCP()
			require.NoError(t, err)
			defer func() { _ = peer.Close() }()

			// The peer drops every packet from now on, because none arrives with so high a TTL.
			raw, err := peer.SyscallConn()
			require.NoError(t, err)
			require.NoError(t, raw.Control(func(fd uintptr) {
				require.NoError(t, unix.SetsockoptInt(int(fd), unix.IPPROTO_IP, unix.IP_MINTTL, 255))
			}))

			require.NoError(t, conn.SetDeadline(time.Now().Add(waittest.Patience)))
			_, err = conn.Write([]byte(sent))
			require.NoError(t, err)
			_, err = conn.Read(make([]byte, 1))
			require.ErrorIs(t, err, unix.ETIMEDOUT)
		})
	}
}
