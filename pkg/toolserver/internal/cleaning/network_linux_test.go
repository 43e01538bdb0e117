package cleaning

import (
	"bytes"
	"io"
	"net"
	"os"
	"os/exec"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

const toolPort = 7083

// inOwnNetwork runs a test in a process with a new network namespace, so that it resets none of the machine's sockets.
func inOwnNetwork(t *testing.T, test func()) {
	const marker = "CLEANING_TEST_HAS_OWN_NETWORK"
	if os.Getenv(marker) != "" {
		enableLoopback(t)
		test()
		return
	}
	var output bytes.Buffer
	cmd := exec.CommandContext(t.Context(), "/proc/self/exe", "-test.timeout=2m", "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), marker+"=true")
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	cmd.Stdout = &output
	cmd.Stderr = &output
	if err := cmd.Start(); err != nil {
		t.Skip("a network namespace needs root: ", err)
	}
	require.NoError(t, cmd.Wait(), "%s", &output)
}

func enableLoopback(t *testing.T) {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM, 0)
	require.NoError(t, err)
	request, err := unix.NewIfreq("lo")
	require.NoError(t, err)
	request.SetUint16(unix.IFF_UP)
	require.NoError(t, unix.IoctlIfreq(fd, unix.SIOCSIFFLAGS, request))
	require.NoError(t, unix.Close(fd))
}

// serveAndStop leaves sockets in TIME_WAIT, half of them on the server's side and half on the clients'.
func serveAndStop(t *testing.T, listenAt, dialTo string) {
	listener, err := net.Listen("tcp", listenAt)
	require.NoError(t, err)
	for i := range 20 {
		first, err := net.Dial("tcp", dialTo)
		require.NoError(t, err)
		second, err := listener.Accept()
		require.NoError(t, err)
		if i%2 == 0 {
			first, second = second, first
		}
		require.NoError(t, first.Close())
		_, err = io.ReadAll(second)
		require.NoError(t, err)
		require.NoError(t, second.Close())
	}
	require.NoError(t, listener.Close())
}

// bind does without SO_REUSEADDR, unlike net.Listen.
func bind(t *testing.T, port int) error {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM, 0)
	require.NoError(t, err)
	defer func() { _ = unix.Close(fd) }()
	return unix.Bind(fd, &unix.SockaddrInet4{Port: port})
}

func TestFreePorts_AfterAServerOnAnEphemeralPort_TheNextCanBindIt(t *testing.T) {
	inOwnNetwork(t, func() {
		serveAndStop(t, "127.0.0.1:50051", "127.0.0.1:50051")
		require.ErrorIs(t, bind(t, 50051), unix.EADDRINUSE)
		require.NoError(t, freePorts(t.Context(), toolPort))
		assert.NoError(t, bind(t, 50051))
	})
}

func TestFreePorts_AfterCallsToOwnServers_LeavesNoSocket(t *testing.T) {
	inOwnNetwork(t, func() {
		serveAndStop(t, "127.0.0.2:80", "127.0.0.2:80")
		serveAndStop(t, ":5000", "127.0.0.1:5000")
		if ipv6, _ := os.ReadFile("/proc/net/if_inet6"); len(ipv6) > 0 {
			serveAndStop(t, ":8000", "[::1]:8000")
		}
		require.NoError(t, freePorts(t.Context(), toolPort))
		left, err := listSockets()
		require.NoError(t, err)
		assert.Empty(t, left)
	})
}

func TestFreePorts_WithOpenSockets_AcceptsOnlyTheToolServers(t *testing.T) {
	inOwnNetwork(t, func() {
		listener, err := net.Listen("tcp", "127.0.0.1:7083")
		require.NoError(t, err)
		client, err := net.Dial("tcp", listener.Addr().String())
		require.NoError(t, err)
		server, err := listener.Accept()
		require.NoError(t, err)
		assert.NoError(t, freePorts(t.Context(), toolPort))
		require.NoError(t, listener.Close())
		assert.ErrorIs(t, freePorts(t.Context(), toolPort+1), errPortBlocked)
		assert.NoError(t, client.Close())
		assert.NoError(t, server.Close())
	})
}
