package egress

import (
	"context"
	"net"
	"net/http"
	"time"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
)

// tcpIdleTimeout is long, because shells and database sessions are silent for hours. Keep-alives find a dead peer.
const tcpIdleTimeout = 24 * time.Hour

// The arguments of SetLinger with which closing a connection resets it, or ends it gracefully.
const resetOnClose, finishOnClose = 0, -1

// serveTCP serves a connection with plain TCP. The proxy cannot speak its protocol, so a refusal, a failure and a
// revocation all reset it. After a graceful end, a program would take a part of the data for the whole.
func (p *Proxy) serveTCP(c *client, target rules.Target) {
	setLinger(resetOnClose, c.Conn)
	e := p.begin(c, rules.TCPMethod)
	e.host = target.Host
	e.port = target.Port
	if err := p.openTCP(c, target, e); err != nil {
		_ = e.refused(err) // only the log gets the reason
	}
	_ = c.Close()
	p.record(e)
}

func (p *Proxy) openTCP(c *client, target rules.Target, e *entry) (err error) {
	if err := p.admit(c); err != nil {
		return err
	}
	e.source, err = p.rules.awaitSource(c.open, c.address, activeSource)
	if err != nil {
		return err
	}
	if _, err := p.decide((*rules.Set).TCPConnection, target, e); err != nil {
		return err
	}
	allowed := p.rules.while(c.open, hold{client: c, target: target, tcp: true})
	context.AfterFunc(allowed, func() { _ = c.Close() })
	defer p.announce(e).Stop()
	host, err := p.dialTunnel(allowed, e, func() (net.Conn, error) {
		return dialRooted(allowed, p.DialTCP, target.String())
	})
	if err != nil {
		return err
	}
	setLinger(resetOnClose, host)
	c.closeWhenIdle(tcpIdleTimeout)
	p.awaitedTunnels.Add(1)
	defer p.awaitedTunnels.Add(-1)
	relayErr := relay(&peer{Conn: c, socket: c.Conn}, &peer{Conn: host, socket: host})
	if relayErr == nil {
		setLinger(finishOnClose, c.Conn, host)
	}
	e.status = http.StatusOK
	e.refusal = refusalIn(allowed)
	return nil
}

func setLinger(seconds int, conns ...net.Conn) {
	for _, conn := range conns {
		if tcp, ok := conn.(*net.TCPConn); ok {
			_ = tcp.SetLinger(seconds) // it fails only for a connection that is closed
		}
	}
}
