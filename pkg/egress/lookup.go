package egress

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"syscall"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/trust"
)

// lookupMethod is the method in the audit line of a lookup.
const lookupMethod = "LOOKUP"

// lookUp tells a sandbox's name server whether a name is allowed and exists. The response has no address of the host.
func (p *Proxy) lookUp(w http.ResponseWriter, r *http.Request, e *entry) error {
	e.method = lookupMethod
	e.path = ""
	e.host = r.URL.Query().Get(trust.NameParameter)
	target, err := rules.ParseTarget(e.host, 0)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.Context(), handshakeTimeout)
	defer cancel()
	err = p.lookUpForTLS(ctx, target, e)
	if err != nil && p.allowsTCP(target) {
		err = p.lookUpForTCP(ctx, target, e)
	}
	if err != nil {
		return err
	}
	for _, listener := range p.Listeners {
		if listener.Target.Host == target.Host {
			w.Header().Set(rules.ServiceHeader, listener.Service.String())
		}
	}
	e.status = http.StatusNoContent
	w.WriteHeader(e.status)
	return nil
}

func (p *Proxy) lookUpForTLS(ctx context.Context, target rules.Target, e *entry) error {
	connection, err := p.connectionFor(target, e)
	if err != nil {
		return err
	}
	if connection.AllPublicHosts {
		return hideAddress(lookUpRooted(ctx, p.LookupPublic, target.Host, e), target.Host)
	}
	return lookUpRooted(ctx, p.Lookup, target.Host, e)
}

func (p *Proxy) allowsTCP(target rules.Target) bool {
	_, err := p.rules.get().TCPConnection(target)
	return err == nil
}

func (p *Proxy) lookUpForTCP(ctx context.Context, target rules.Target, e *entry) error {
	if _, err := p.decide((*rules.Set).TCPConnection, target, e); err != nil {
		return err
	}
	return lookUpRooted(ctx, p.LookupTCP, target.Host, e)
}

// lookUpRooted adds a trailing dot to the name, which keeps the cluster's search domains out.
func lookUpRooted(ctx context.Context, lookUp LookupFunc, host string, e *entry) error {
	e.forwarded.Store(true)
	err := lookUp(ctx, host+".")
	if failure, is := errors.AsType[*net.DNSError](err); is && failure.IsNotFound {
		return rules.HostNotFound.Refuse("%s does not exist: check its spelling", host)
	}
	return err
}

// lookUpWith accepts a name if one of its addresses may be dialled.
func lookUpWith(check func(network, address string, _ syscall.RawConn) error) LookupFunc {
	return func(ctx context.Context, name string) error {
		addresses, err := net.DefaultResolver.LookupNetIP(ctx, "ip", name)
		for _, address := range addresses {
			address = address.Unmap()
			network := "tcp6"
			if address.Is4() {
				network = "tcp4"
			}
			err = check(network, netip.AddrPortFrom(address, httpsPort).String(), nil)
			if err == nil {
				break
			}
		}
		return err
	}
}
