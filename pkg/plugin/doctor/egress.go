package doctor

import (
	"context"
	"net"

	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/canary"
)

func (t *trial) dns(ctx context.Context) (Check, error) {
	result, err := t.call(ctx, t.first, "read_file", fields{"path": "/etc/resolv.conf"})
	if err != nil {
		return Check{}, err
	}
	servers := hostobjects.NameServers(result.Content)
	if len(servers) == 0 {
		return skipped("the cluster gives its pods no name server"), nil
	}
	failure, err := t.reach(ctx, t.first, "--resolve="+canary.ClusterName)
	if failure != "" {
		return failed("a sandbox with egress.dns gets no answer from "+servers[0].String()+": "+failure,
			"If DNS works for other pods, name its pods or its address in the server's --dns-peer, through the chart's extraArgs."), nil
	}
	return passed("%s answers queries from a sandbox with egress.dns", servers[0]), err
}

// egressProxy starts a sandbox with a Connection, which takes a proxy that reaches the server and knows the sandbox.
func (t *trial) egressProxy(ctx context.Context) (Check, error) {
	sandbox, check, err := t.start(ctx, connected)
	if sandbox == nil {
		return check, err
	}
	return t.await(ctx, func() (Check, bool, error) {
		failure, err := t.reach(ctx, sandbox, "--dial="+net.JoinHostPort(sandbox.Status.EgressAddress, "443"))
		if failure != "" {
			return failed("a sandbox cannot reach port 443 of its proxy: "+failure,
				"Check the network plugin. Until then, only programs that honour HTTPS_PROXY can use Connections."), false, nil
		}
		return passed("an egress proxy got its rules from the server, and its sandbox can reach it"), true, err
	})
}
