package toolserver

import (
	"context"
	"net"
	"net/http"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/peers"
)

// withRoster adds the route at which a member of a group gets its peers. The guard alone protects it, because an API
// server with hostNetwork may call from the pod's own node.
func (o Options) withRoster(ctx context.Context, network *network, next http.Handler) (http.Handler, error) {
	if !o.Group {
		return next, nil
	}
	member, err := peers.Listen(ctx, &net.UDPAddr{Port: peers.ProbePort}, network.publishMembers)
	if err != nil {
		return nil, err
	}
	mux := http.NewServeMux()
	mux.Handle("PUT "+peers.Path, member)
	mux.Handle("/", next)
	return mux, nil
}

// publishMembers leaves /etc/hosts to the task if the name server is enough, as in Docker. With the cluster's search
// list it is not, because a resolver would find a Service before a member of the same name.
func (n *network) publishMembers(roster peers.Roster) error {
	if n.names != nil {
		if err := n.names.SetMembers(roster); err != nil {
			return err
		}
	}
	if n.names == nil || n.hasSearchList {
		return peers.WriteHosts("/etc/hosts", roster)
	}
	return nil
}
