package nameserver

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"time"

	"github.com/altairalabs/omnia-sandboxes/pkg/egress/rules"
	"github.com/altairalabs/omnia-sandboxes/pkg/egress/trust"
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
	url       string
	transport *http.Transport
}

func newProxyClient(address netip.AddrPort) proxyClient {
	return proxyClient{url: "http://" + address.String() + trust.LookupPath, transport: &http.Transport{
		DialContext:     (&net.Dialer{Timeout: dialTimeout}).DialContext,
		MaxConnsPerHost: maxProxyConnections, MaxIdleConnsPerHost: idleProxyConnections,
		IdleConnTimeout: proxyIdleTimeout,
	}}
}

// lookUp returns why a name does not resolve; empty if it does. An error means that the answer is not known.
func (p proxyClient) lookUp(ctx context.Context, name string) (rules.Reason, error) {
	query := url.Values{trust.NameParameter: {name}}.Encode()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, p.url+"?"+query, nil)
	if err != nil {
		return "", err
	}
	request.Host = trust.Host
	response, err := p.transport.RoundTrip(request)
	if err != nil {
		return "", err
	}
	defer func() { _ = response.Body.Close() }()
	_, _ = io.Copy(io.Discard, response.Body) // so that the connection is used again
	reason := rules.Reason(response.Header.Get(rules.ReasonHeader))
	if response.StatusCode == http.StatusNoContent || reason == rules.HostNotFound || explanations[reason] != "" {
		return reason, nil
	}
	return "", fmt.Errorf("the egress proxy has answered with %s", response.Status)
}
