package apiserver

import (
	"context"
	"errors"
	"fmt"
	"net"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/canary"
	"github.com/altairalabs/omnia-sandboxes/pkg/apiserver/internal/handlerchain"
	"github.com/altairalabs/omnia-sandboxes/pkg/apiserver/internal/options"
	"github.com/altairalabs/omnia-sandboxes/pkg/apiserver/internal/podendpoint"
)

// podPorts are the ports that pods reach.
type podPorts struct{ endpoint, canary net.Listener }

// listenForPods opens the ports that pods call.
func listenForPods(o *options.Egress, address net.IP) (ports podPorts, err error) {
	if ports.endpoint, err = net.ListenTCP("tcp", &net.TCPAddr{IP: address, Port: o.PodPort}); err != nil {
		return ports, fmt.Errorf("listening at --pod-endpoint-port: %w", err)
	}
	if ports.canary, err = net.ListenTCP("tcp", &net.TCPAddr{IP: address, Port: o.CanaryPort}); err != nil {
		return ports, errors.Join(fmt.Errorf("listening at --canary-port: %w", err), ports.endpoint.Close())
	}
	return ports, nil
}

// serve serves both ports until ctx ends, and closes them.
func (p podPorts) serve(ctx context.Context, endpoint *podendpoint.Endpoint) error {
	defer func() { _, _ = p.canary.Close(), p.endpoint.Close() }()
	go func() { _ = canary.Serve(p.canary) }() // it ends only when it is closed
	return endpoint.Serve(ctx, handlerchain.LimitConnections(p.endpoint, maxPodConnections))
}

// maxPodConnections is how many authenticated connections the pod endpoint holds, and how many others.
// Each egress proxy has two, and each free pod of an Agent one.
const maxPodConnections = 2000
