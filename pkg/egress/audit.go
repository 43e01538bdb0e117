package egress

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"code.dny.dev/ssrf"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
)

// announceAfter is after how long something that is still open gets a first line, because the proxy may end before it does.
const announceAfter = time.Second

// entry is the audit line of a request, or of a tunnel whose requests are not read.
type entry struct {
	client                         *client
	began                          time.Time
	source                         rules.Source
	connection, method, host, path string
	port                           int // set unless it is 443 with HTTP or TLS
	webSocket                      bool
	// forwarded is set once the request has a connection to the host. From then on the host may act on it, however it ends here.
	forwarded atomic.Bool
	// status stays 0 for what gets no line, because nothing was sent on or refused.
	status   int
	refusal  *rules.Refusal
	sent     atomic.Int64
	received int64
}

func (p *Proxy) begin(c *client, method string) *entry {
	source, _ := p.rules.get().Source(c.address)
	return &entry{client: c, began: time.Now(), source: source, method: method, host: c.target.Host}
}

// refused notes an error, and gives it as the sandbox is told.
func (e *entry) refused(err error) *rules.Refusal {
	e.refusal = asRefusal(err)
	e.status = e.refusal.Reason.Status()
	return e.refusal
}

// endsWithoutResponse reports whether a refused request looks to the sandbox as it would without a proxy. A program
// that knows of none would take a page with the status 502 for the host's, and may exit with 0.
func (e *entry) endsWithoutResponse() bool {
	return e.source.Transparent && e.method != lookupMethod && e.refusal.Reason.IsFailureOfHost()
}

func asRefusal(err error) *rules.Refusal {
	if refusal, is := errors.AsType[*rules.Refusal](err); is {
		return refusal
	}
	if _, is := errors.AsType[*tls.CertificateVerificationError](err); is {
		return &rules.Refusal{Reason: rules.HostNotTrusted, Message: err.Error() + ": if the host uses a private certificate authority, " +
			"add it to the Connection's caBundle"}
	}
	if errors.Is(err, ssrf.ErrProhibitedIP) {
		return &rules.Refusal{Reason: rules.AddressNotAllowed, Message: err.Error() + ": to allow a private range " +
			"or an address of the cluster, use the server's --egress-allowed-cidr, or --egress-allowed-tcp-cidr for plain TCP"}
	}
	return &rules.Refusal{Reason: rules.HostUnreachable, Message: err.Error()}
}

// record writes the line. It has no query, header or body, any of which may hold a secret.
func (p *Proxy) record(e *entry) {
	if e.status == 0 {
		return
	}
	fields := append(e.subject(), slog.Int("status", e.status), slog.Int64("bytesSent", e.sent.Load()+e.client.sent.Load()),
		slog.Int64("bytesReceived", e.received+e.client.received.Load()), slog.Int64("milliseconds", time.Since(e.began).Milliseconds()))
	if e.refusal != nil {
		fields = append(fields, slog.Bool("forwarded", e.forwarded.Load()), slog.String("reason", string(e.refusal.Reason)),
			slog.String("detail", fmt.Sprintf("%.500s", e.refusal.Message)))
	}
	p.Audit.LogAttrs(context.Background(), slog.LevelInfo, "request", fields...)
}

// announce is called when the entry's subject no longer changes.
func (p *Proxy) announce(e *entry) *time.Timer {
	return time.AfterFunc(announceAfter, func() { p.Audit.LogAttrs(context.Background(), slog.LevelInfo, "open", e.subject()...) })
}

// subject says who has asked for what.
func (e *entry) subject() []slog.Attr {
	fields := make([]slog.Attr, 0, 14)
	for _, field := range [...][2]string{
		{"source", e.client.address.String()}, {"sandbox", e.source.Sandbox}, {"claim", e.source.Claim}, {"session", e.source.Session},
		{"connection", e.connection}, {"method", e.method}, {"host", e.host}, {"path", e.path},
	} {
		if name, value := field[0], field[1]; value != "" {
			fields = append(fields, slog.String(name, value[:min(len(value), maxPathBytes)]))
		}
	}
	if e.port != 0 {
		fields = append(fields, slog.Int("port", e.port))
	}
	if e.webSocket {
		fields = append(fields, slog.String("upgrade", "websocket"))
	}
	return fields
}
