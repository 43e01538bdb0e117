package egress

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/netip"

	"github.com/altairalabs/omnia-sandboxes/pkg/egress/rules"
	"github.com/altairalabs/omnia-sandboxes/pkg/egress/trust"
)

// lookupMethod is the method in the audit line of a lookup.
const lookupMethod = "LOOKUP"

// lookUp tells a sandbox's name server whether a name is allowed and exists. The response has no address.
func (p *Proxy) lookUp(w http.ResponseWriter, r *http.Request, e *entry) error {
	e.method = lookupMethod
	e.path = ""
	e.host = r.URL.Query().Get(trust.NameParameter)
	target, err := rules.ParseTarget(e.host, 0)
	if err != nil {
		return err
	}
	connection, err := p.connectionFor(target, e)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.Context(), handshakeTimeout)
	defer cancel()
	e.forwarded.Store(true)
	err = p.Lookup(ctx, target.Host+".", connection.AllPublicHosts) // the dot keeps the cluster's search domains out
	if failure, is := errors.AsType[*net.DNSError](err); is && failure.IsNotFound {
		return rules.HostNotFound.Refuse("%s does not exist: check its spelling", target.Host)
	}
	if err != nil {
		return hideAddress(err, target.Host, connection.AllPublicHosts)
	}
	e.status = http.StatusNoContent
	w.WriteHeader(e.status)
	return nil
}

// lookUpWithin returns a Config.Lookup that accepts a name if one of its addresses may be dialled.
func lookUpWithin(ranges rules.Ranges) func(context.Context, string, bool) error {
	named := ranges.Control()
	public := ranges.OnlyPublic().Control()
	return func(ctx context.Context, name string, onlyPublic bool) error {
		check := named
		if onlyPublic {
			check = public
		}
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
