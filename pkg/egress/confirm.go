package egress

import (
	"net"
	"net/http"
	"net/netip"
)

// serveConfirmations serves rules.ConfirmPort until the listener is closed. Shutdown does not stop it, because the
// requests that a replica still finishes are subject to new lists too.
func (p *Proxy) serveConfirmations(listener net.Listener) error {
	server := &http.Server{
		Handler: http.HandlerFunc(p.confirm), ErrorLog: quiet, MaxHeaderBytes: 4 << 10,
		ReadHeaderTimeout: handshakeTimeout, IdleTimeout: handshakeTimeout,
	}
	return server.Serve(listener)
}

// confirm answers with 204 once the sandbox at the query's address has the list of hosts with the query's ID.
func (p *Proxy) confirm(w http.ResponseWriter, r *http.Request) {
	query := r.URL.Query()
	address, _ := netip.ParseAddr(query.Get("address")) // an invalid one is no sandbox's
	for {
		set, changed := p.rules.watch()
		if listed, found := set.Listed[address]; found && listed.ListID == query.Get("list") {
			w.WriteHeader(http.StatusNoContent)
			return
		}
		select {
		case <-changed:
		case <-r.Context().Done():
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
	}
}
