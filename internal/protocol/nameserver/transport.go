package nameserver

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"net/netip"
	"slices"
	"time"

	"golang.org/x/net/netutil"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/canary"
)

const (
	// maxQueries is how many queries are handled at once, over each of UDP and TCP. Further ones wait in the kernel.
	maxQueries = 128
	// maxDatagram is more than resolvers announce that they accept.
	maxDatagram = 4 << 10
	idleTimeout = 10 * time.Second
	// forwardTimeout leaves time for a second name server.
	forwardTimeout = 3 * time.Second
)

// Listen serves UDP and TCP at an address until ctx ends. No other socket can bind that address meanwhile.
func (s *Server) Listen(ctx context.Context, address netip.AddrPort) error {
	packets, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(address))
	if err != nil {
		return err
	}
	listener, err := net.Listen("tcp", address.String())
	if err != nil {
		return errors.Join(err, packets.Close())
	}
	s.serve(ctx, packets, listener)
	return nil
}

func (s *Server) serve(ctx context.Context, packets net.PacketConn, listener net.Listener) {
	listener = netutil.LimitListener(listener, maxQueries)
	context.AfterFunc(ctx, func() { _ = errors.Join(packets.Close(), listener.Close()) })
	go s.serveUDP(ctx, packets)
	go func() {
		_ = canary.AcceptEach(listener, func(conn net.Conn) { go s.serveTCP(ctx, conn) }) // until it is closed
	}()
}

func (s *Server) serveUDP(ctx context.Context, packets net.PacketConn) {
	running := make(chan struct{}, maxQueries)
	buffer := make([]byte, maxDatagram)
	for {
		size, from, err := packets.ReadFrom(buffer)
		if errors.Is(err, net.ErrClosed) {
			return
		}
		query := slices.Clone(buffer[:size]) // after any other error it is empty, and gets no response
		running <- struct{}{}
		go func() {
			defer func() { <-running }()
			if response := s.respond(ctx, "udp", query); response != nil {
				_, _ = packets.WriteTo(response, from) // the program asks again
			}
		}()
	}
}

func (s *Server) serveTCP(ctx context.Context, conn net.Conn) {
	defer func() { _ = conn.Close() }()
	for conn.SetDeadline(time.Now().Add(idleTimeout+queryTimeout)) == nil {
		query, err := receive(conn, "tcp")
		if err != nil {
			return
		}
		response := s.respond(ctx, "tcp", query)
		if response == nil || send(conn, "tcp", response) != nil {
			return
		}
	}
}

// forward returns the response of the first of these name servers that answers.
func forward(ctx context.Context, network string, servers []netip.AddrPort, query []byte) (response []byte, err error) {
	for _, server := range servers {
		if response, err = exchange(ctx, network, server, query); err == nil {
			break
		}
	}
	return response, err
}

func exchange(ctx context.Context, network string, server netip.AddrPort, query []byte) ([]byte, error) {
	deadline := time.Now().Add(forwardTimeout)
	conn, err := (&net.Dialer{Deadline: deadline}).DialContext(ctx, network, server.String())
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.Close() }()
	if err := errors.Join(conn.SetDeadline(deadline), send(conn, network, query)); err != nil {
		return nil, err
	}
	return receive(conn, network)
}

// send writes a message. Over TCP, its length precedes it.
func send(conn net.Conn, network string, message []byte) error {
	if network == "tcp" {
		message = append(binary.BigEndian.AppendUint16(nil, uint16(len(message))), message...)
	}
	_, err := conn.Write(message)
	return err
}

// receive reads what send has written.
func receive(conn net.Conn, network string) ([]byte, error) {
	if network != "tcp" {
		message := make([]byte, maxDatagram)
		size, err := conn.Read(message)
		return message[:size], err
	}
	var size uint16
	if err := binary.Read(conn, binary.BigEndian, &size); err != nil {
		return nil, err
	}
	message := make([]byte, size)
	_, err := io.ReadFull(conn, message)
	return message, err
}
