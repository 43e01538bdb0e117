package network

import (
	"io"
	"net"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
)

// reachesOtherProtocols runs the hosts' servers in the sandbox of the session servers, and forwards ports of the
// outside to them. The installation's proxies find git.example.com at the outside's own address.
func reachesOtherProtocols(e actor.Evaluator) {
	inits(e, internet+fullRoot+"--snapshots --images 'sandbox.omnia/*' --pool 1 "+
		"--tcp git.example.com:22,db.hosts.example.com:22,db.hosts.example.com:5432,down.hosts.example.com:5432 "+
		"--allow packages.example.com --port 8443 --ca-file "+e.CAFile)
	e.Creates("servers", "network=False")
	e.RunsPython("import test_protocols; test_protocols.start_servers()")
	servers, err := framework.NetworkOf(e.PodOfSession("servers"), "sandbox-tools")
	e.Needs(err)
	for outside, inside := range map[string]string{
		framework.OutsideHost + ":22":  "2201",
		framework.PublicHost + ":22":   "2202",
		framework.PublicHost + ":5432": "5433",
	} {
		forwards(e, outside, func() (net.Conn, error) { return servers.Dial(e.T.Context(), "tcp", "127.0.0.1:"+inside) })
	}
	forwards(e, framework.OutsideHost+":8443", func() (net.Conn, error) {
		return net.Dial("tcp", framework.OutsideHost+":443")
	})
	e.PassesUnittest("test_protocols")
}

func forwards(e actor.Evaluator, address string, dial func() (net.Conn, error)) {
	e.Tracker.ServeTCP(e.T, address, func(client *net.TCPConn) {
		defer func() { _ = client.Close() }()
		server, err := dial()
		if err != nil {
			return
		}
		go func() {
			_, _ = io.Copy(server, client)
			_ = server.Close()
		}()
		_, _ = io.Copy(client, server)
	})
}
