package toolserver

import (
	"context"
	"net"
	"net/http"

	"github.com/altairalabs/omnia-sandboxes/internal/peers"
)

// withRoster adds the route at which a member of a group gets its peers. The guard alone protects it, because an API
// server with hostNetwork may call from the pod's own node.
func (o Options) withRoster(ctx context.Context, next http.Handler) (http.Handler, error) {
	if !o.Group {
		return next, nil
	}
	member, err := peers.Listen(ctx, &net.UDPAddr{Port: peers.ProbePort}, "/etc/hosts")
	if err != nil {
		return nil, err
	}
	mux := http.NewServeMux()
	mux.Handle("PUT "+peers.Path, member)
	mux.Handle("/", next)
	return mux, nil
}
