package peers

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"time"
)

const (
	ping, pong    = "?", "!"
	probeInterval = 20 * time.Millisecond
	maxRoster     = 64 << 10
)

// Member is the tool server's side of the protocol.
type Member struct {
	// publish makes the names of a Roster resolve.
	publish func(Roster) error
	// A pong is sent from a second socket, so that it does not pass as a reply. It then proves the way back too.
	in, out *net.UDPConn

	mu     sync.Mutex
	sentAt time.Time
	// answered has each peer of the current Roster, and whether it has answered since that arrived.
	answered map[netip.Addr]bool
}

// Listen answers the probes of peers until ctx ends. All members must use the same port.
func Listen(ctx context.Context, address *net.UDPAddr, publish func(Roster) error) (*Member, error) {
	in, inErr := net.ListenUDP("udp", address)
	out, outErr := net.ListenUDP("udp", &net.UDPAddr{IP: address.IP})
	if err := cmp.Or(inErr, outErr); err != nil {
		return nil, fmt.Errorf("listening for the other members of the group: %w", err)
	}
	context.AfterFunc(ctx, func() { _ = errors.Join(in.Close(), out.Close()) })
	m := &Member{publish: publish, in: in, out: out}
	go m.receive()
	return m, nil
}

// receive ignores strangers, so a pong also shows that the peer resolves this member's names.
func (m *Member) receive() {
	buffer := make([]byte, len(ping))
	for {
		size, source, err := m.in.ReadFromUDPAddrPort(buffer)
		if errors.Is(err, net.ErrClosed) {
			return
		}
		from, message := source.Addr().Unmap(), string(buffer[:size])
		m.mu.Lock()
		switch _, isPeer := m.answered[from]; {
		case isPeer && message == ping:
			m.send(pong, from)
		case isPeer && message == pong:
			m.answered[from] = true
		}
		m.mu.Unlock()
	}
}

func (m *Member) send(message string, to netip.Addr) {
	port := m.in.LocalAddr().(*net.UDPAddr).AddrPort().Port()
	_, _ = m.out.WriteToUDPAddrPort([]byte(message), netip.AddrPortFrom(to, port)) // the probe is repeated
}

// ServeHTTP takes a Roster, and responds once all its peers have answered.
func (m *Member) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var roster Roster
	body, _ := io.ReadAll(io.LimitReader(r.Body, maxRoster)) // a part is not valid JSON
	if err := json.Unmarshal(body, &roster); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	if err := m.adopt(roster); err != nil {
		http.Error(w, err.Error(), http.StatusConflict)
		return
	}
	for ticks := time.Tick(probeInterval); m.probe() > 0; {
		select {
		case <-ticks:
		case <-r.Context().Done():
			w.WriteHeader(http.StatusGatewayTimeout)
			return
		}
	}
	w.WriteHeader(http.StatusNoContent)
}

func (m *Member) adopt(roster Roster) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if roster.SentAt.Before(m.sentAt) {
		return errors.New("a later roster has arrived")
	}
	if err := m.publish(roster); err != nil {
		return err
	}
	m.sentAt = roster.SentAt
	m.answered = map[netip.Addr]bool{}
	for _, peer := range roster.Peers {
		m.answered[peer.Address] = false
	}
	return nil
}

// probe pings the peers that have not answered, and counts them.
func (m *Member) probe() (silent int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for peer, answered := range m.answered {
		if !answered {
			m.send(ping, peer)
			silent++
		}
	}
	return silent
}
