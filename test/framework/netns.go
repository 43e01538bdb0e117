package framework

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
	corev1 "k8s.io/api/core/v1"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/canary"
)

// Network is the network namespace of a process of this machine. To the cluster, a socket that is made in a pod's is the pod's own.
type Network int

// NetworkOf is the network of a pod on the real node, in which a program of this name runs.
func NetworkOf(pod *corev1.Pod, program string) (Network, error) {
	process, err := ProcessOf(pod.UID, program)
	if err != nil {
		return 0, err
	}
	return Network(process.Pid), nil
}

// Within calls open on a thread in the namespace. The sockets that it makes stay there.
func (n Network) Within(open func() error) error {
	done := make(chan error)
	go func() {
		runtime.LockOSThread()
		own, err := os.Open("/proc/thread-self/ns/net")
		other, otherErr := os.Open(fmt.Sprintf("/proc/%d/ns/net", n))
		defer func() { _, _ = own.Close(), other.Close() }()
		if err = errors.Join(err, otherErr); err == nil {
			err = unix.Setns(int(other.Fd()), unix.CLONE_NEWNET)
		}
		if err == nil {
			err = open()
		}
		if unix.Setns(int(own.Fd()), unix.CLONE_NEWNET) == nil { // otherwise the thread ends with this goroutine
			runtime.UnlockOSThread()
		}
		done <- err
	}()
	return <-done
}

// Dial connects to an address, which is not a name.
func (n Network) Dial(ctx context.Context, network, address string) (conn net.Conn, err error) {
	err = n.Within(func() (err error) {
		conn, err = (&net.Dialer{Timeout: 3 * time.Second}).DialContext(ctx, network, address)
		return err
	})
	return conn, err
}

// ServeTCP serves each connection to an address of the namespace, until the test ends.
func (n Network) ServeTCP(t testing.TB, address string, serve func(*net.TCPConn)) {
	var listener net.Listener
	require.NoError(t, n.Within(func() (err error) {
		listener, err = net.Listen("tcp4", address)
		return err
	}))
	t.Cleanup(func() { _ = listener.Close() })
	go func() {
		_ = canary.AcceptEach(listener, func(conn net.Conn) { go serve(conn.(*net.TCPConn)) })
	}()
}
