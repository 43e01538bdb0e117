package cleaning

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"slices"
	"syscall"

	"golang.org/x/sync/errgroup"
)

// maxResets is how many sockets are reset at once. Each reset waits some milliseconds for a timer of the kernel.
const maxResets = 256

var errPortBlocked = errors.New("a closed connection still blocks a port on which the earlier claim had a server")

// addresses returns the pod's own, which change if its node sets up its network again.
func addresses() ([]string, error) {
	all, err := net.InterfaceAddrs()
	var own []string
	for _, address := range all {
		if network, ok := address.(*net.IPNet); ok && network.IP.IsGlobalUnicast() {
			own = append(own, network.IP.String())
		}
	}
	slices.Sort(own)
	return own, err
}

// freePorts removes the sockets that linger after the earlier claim, usually in TIME_WAIT. For a minute, each could
// keep a server of the next claim from binding its port.
func freePorts(ctx context.Context, toolPort int) error {
	sockets, err := blockingSockets(toolPort)
	for err == nil && len(sockets) > 0 { // A socket may block the address from which another must be reset.
		var resets errgroup.Group
		resets.SetLimit(maxResets)
		for _, s := range sockets {
			resets.Go(func() error { return s.reset(ctx) })
		}
		_ = resets.Wait() // The next list shows which have failed.
		before := len(sockets)
		sockets, err = blockingSockets(toolPort)
		if len(sockets) >= before {
			return errPortBlocked
		}
	}
	return err
}

// blockingSockets returns the sockets of connections within the pod, which can be reset. Sockets with any other peer
// cannot, so it fails unless they are the tool server's, or have an ephemeral port as a client does.
func blockingSockets(toolPort int) ([]socket, error) {
	first, last, rangeErr := ephemeralPorts()
	own, addressErr := addresses()
	sockets, listErr := listSockets()
	if err := errors.Join(rangeErr, addressErr, listErr); err != nil {
		return nil, err
	}
	var blocking []socket
	for _, s := range sockets {
		port := int(s.local.Port())
		withinPod := s.peer.Addr().IsLoopback() || slices.Contains(own, s.peer.Addr().String())
		switch {
		case port == toolPort:
		case withinPod && int(s.peer.Port()) != toolPort:
			blocking = append(blocking, s)
		case port < first, port > last:
			return nil, errPortBlocked
		}
	}
	return blocking, nil
}

func ephemeralPorts() (first, last int, _ error) {
	text, err := os.ReadFile("/proc/sys/net/ipv4/ip_local_port_range")
	if err == nil {
		_, err = fmt.Sscan(string(text), &first, &last)
	}
	return first, last, err
}

// socket is one end of a TCP connection.
type socket struct{ local, peer netip.AddrPort }

// reset removes a socket in TIME_WAIT without CAP_NET_ADMIN, by connecting to it from its peer's address. The socket
// answers with its last ACK, the kernel answers that with a RST, and the RST ends TIME_WAIT (RFC 1337).
func (s socket) reset(ctx context.Context) error {
	dialer := net.Dialer{LocalAddr: net.TCPAddrFromAddrPort(s.peer), Control: reuseAddress}
	conn, err := dialer.DialContext(ctx, "tcp", s.local.String())
	if err != nil {
		return err // Nothing listens, so the connection is refused after a success too.
	}
	return conn.Close()
}

func reuseAddress(_, _ string, conn syscall.RawConn) error {
	return conn.Control(func(fd uintptr) {
		_ = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1) // if it was needed, bind fails
	})
}

func listSockets() ([]socket, error) {
	var sockets []socket
	for _, file := range []string{"/proc/net/tcp", "/proc/net/tcp6"} {
		rows, err := readTable(file, 3)
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // a kernel need not have IPv6
			return nil, err
		}
		for _, row := range rows {
			s := socket{local: parseAddress(row[1]), peer: parseAddress(row[2])}
			if !s.local.IsValid() || !s.peer.IsValid() {
				return nil, fmt.Errorf("%s has an unknown format", file)
			}
			sockets = append(sockets, s)
		}
	}
	return sockets, nil
}

// parseAddress reads an address such as 0100007F:1F90, whose IP consists of 32-bit words in the machine's byte order.
// The result is invalid for any other text.
func parseAddress(text string) netip.AddrPort {
	var ip []byte
	var port uint16
	if _, err := fmt.Sscanf(text, "%x:%x", &ip, &port); err != nil || len(ip)%4 != 0 {
		return netip.AddrPort{}
	}
	for word := range slices.Chunk(ip, 4) {
		binary.NativeEndian.PutUint32(word, binary.BigEndian.Uint32(word))
	}
	address, _ := netip.AddrFromSlice(ip)
	return netip.AddrPortFrom(address.Unmap(), port)
}
