package nameserver

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"sync"
	"time"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/canary"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/trust"
)

// The connections to the proxy count against the sandbox's limit there.
const (
	maxProxyConnections  = 32
	idleProxyConnections = 4
	proxyIdleTimeout     = 30 * time.Second
	dialTimeout          = 2 * time.Second
)

// proxyClient asks the egress proxy about names.
type proxyClient struct {
	address   netip.AddrPort
	transport *http.Transport
	// reached has the Services that have accepted a connection as keys.
	reached sync.Map
}

func newProxyClient(address netip.AddrPort) *proxyClient {
	return &proxyClient{address: address, transport: &http.Transport{
		DialContext:     (&net.Dialer{Timeout: dialTimeout}).DialContext,
		MaxConnsPerHost: maxProxyConnections, MaxIdleConnsPerHost: idleProxyConnections,
		IdleConnTimeout: proxyIdleTimeout,
	}}
}

// lookUp returns the address of a name, or why it has none. An error means that the answer is not known.
func (p *proxyClient) lookUp(ctx context.Context, name string) (none netip.Addr, _ rules.Reason, _ error) {
	query := url.Values{trust.NameParameter: {name}}.Encode()
	to := url.URL{Scheme: "http", Host: p.address.String(), Path: trust.LookupPath, RawQuery: query}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, to.String(), nil)
	if err != nil {
		return none, "", err
	}
	request.Host = trust.Host
	response, err := p.transport.RoundTrip(request)
	if err != nil {
		return none, "", err
	}
	defer func() { _ = response.Body.Close() }()
	_, _ = io.Copy(io.Discard, response.Body) // so that the connection is used again
	reason := rules.Reason(response.Header.Get(rules.ReasonHeader))
	service := response.Header.Get(rules.ServiceHeader)
	switch {
	case reason == rules.HostNotFound, explanations[reason] != "":
		return none, reason, nil
	case response.StatusCode != http.StatusNoContent:
		return none, "", fmt.Errorf("the egress proxy has answered with %s", response.Status)
	case service == "":
		return p.address.Addr(), "", nil
	}
	address, err := p.await(ctx, service)
	return address, "", err
}

// await returns the address of a host's own Service once that leads to the proxy. A node may learn of a new proxy's
// Services one after another, and the sandbox has waited for only the first.
func (p *proxyClient) await(ctx context.Context, service string) (none netip.Addr, _ error) {
	address, err := netip.ParseAddrPort(service)
	if err != nil {
		return none, err
	}
	var port canary.Port = func(attempt context.Context) bool {
		accepts := canary.At(service)(attempt)
		if accepts {
			p.reached.Store(address, nil)
		}
		return accepts
	}
	for ctx.Err() == nil {
		if _, reached := p.reached.Load(address); reached {
			return address.Addr(), nil
		}
		port.AwaitOpen()
	}
	return none, ctx.Err()
}
