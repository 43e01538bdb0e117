package isolation

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"regexp"
	"strings"

	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// toolRoutes returns the routes of the tool server except /healthz. The last one does not exist, and stands for those
// that are added later.
func toolRoutes() []string {
	routes := []string{
		"POST /mcp", "PUT /variables", "GET /health", "GET /metrics", "GET /tunnel/1",
		"GET /files", "POST /files", "POST /files/with-metadata", "GET /archive", "POST /archive",
		"POST /execute", "GET /contexts", "POST /contexts", "DELETE /contexts/none", "POST /contexts/none/restart",
	}
	for service, methods := range map[string]string{
		"process.Process": "Run Start Connect List SendInput StreamInput SendSignal CloseStdin Update",
		"filesystem.Filesystem": "Stat MakeDir Move ListDir Remove List Delete " +
			"WatchDir CreateWatcher GetWatcherEvents RemoveWatcher",
	} {
		for method := range strings.FieldsSeq(methods) {
			routes = append(routes, "POST /"+service+"/"+method)
		}
	}
	return append(routes, "GET /later")
}

// callEveryRoute sends each route a path and a body that are not valid, so that a route that is served does nothing.
func callEveryRoute(ctx context.Context, from framework.ToolCaller, address string) map[string]string {
	answers := map[string]string{}
	for _, route := range toolRoutes() {
		method, path, _ := strings.Cut(route, " ")
		answers[route] = from.Send(ctx, method, "http://"+address+path+"?path=/dev/null/none", "?")
	}
	return answers
}

// served takes a control in which every route has given its own answer.
func (p *proof) served(who string, answers map[string]string) {
	for route, said := range answers {
		if !ownAnswer.MatchString(said) || strings.HasPrefix(said, "403") {
			p.controlled(false, "%s: %s: %s", who, route, said)
		}
	}
	p.controlled(strings.HasPrefix(answers["GET /health"], "204"), "%s: all %d are answered", who, len(answers))
}

var ownAnswer = regexp.MustCompile(`^\d{3} `)

// fromInside returns a caller whose sockets are those of a sandbox with the tool server.
func (s *sandbox) fromInside() framework.ToolCaller {
	network, err := framework.NetworkOf(s.pod, "sandbox-tools")
	require.NoError(s.t, err)
	return dialing(network.Dial)
}

// ownAddresses returns where a sandbox's own processes find its tool server, by a name for each address.
func (s *sandbox) ownAddresses() map[string]string {
	at := func(host string) string { return net.JoinHostPort(host, toolPort) }
	addresses := map[string]string{
		"loopback": at("127.0.0.1"), "another address of loopback": at("127.1.2.3"),
		"the pod's address": at(s.pod.Status.PodIP), "its Service": s.address(),
	}
	if strings.HasPrefix(s.fromInside().Send(s.t.Context(), http.MethodGet, "http://"+at("::1")+"/health", ""), "Get") {
		s.t.Log("the pod has no IPv6")
		return addresses
	}
	addresses["IPv6 loopback"] = at("::1")
	return addresses
}

// refusesItsOwnPod proves that no process gets root by calling the tool server, even if the network allows the call.
func (m *machine) refusesItsOwnPod(ordinary *sandbox) {
	ctx := m.t.Context()
	m.open()
	for _, s := range []*sandbox{m.sandbox, ordinary} {
		require.True(m.t, s.until(true, s.source(), []target{tcp("", s.address())})[0].Succeeded, "it reaches its Service")
	}
	controls, byService := ordinary.ownAddresses(), callEveryRoute(ctx, m.agent, m.address())
	for way, address := range m.ownAddresses() {
		p := prove(m.t, "full root: the tool server refuses its own pod by "+way+", with a policy that opens it")
		p.refused("routes", "^403", callEveryRoute(ctx, m.fromInside(), address))
		p.denied("as alice", m.tryAs("alice", []string{"http", readAsRoot(address)})[0])
		p.served("in an ordinary class", callEveryRoute(ctx, ordinary.fromInside(), controls[way]))
		p.served("an agent's pod, by the Service", byService)
		p.passed("which may read that file", m.agent.Send(ctx, http.MethodGet, readAsRoot(m.address()), ""))
	}

	p := prove(m.t, "full root: the tool server refuses the node, whose address a call by its Service may have")
	p.refused("routes", "^403", callEveryRoute(ctx, fromNode, net.JoinHostPort(m.pod.Status.PodIP, toolPort)))
	p.served("in an ordinary class", callEveryRoute(ctx, fromNode, net.JoinHostPort(ordinary.pod.Status.PodIP, toolPort)))

	p = prove(m.t, "full root: no header makes its own pod pass for another caller")
	own := framework.Streams{Client: m.fromInside().Client, Base: "http://127.0.0.1:" + toolPort}
	const elsewhere = framework.OutsideHost
	headers := []string{"X-Forwarded-For", elsewhere, "X-Real-Ip", elsewhere, "Forwarded", "for=" + elsewhere, "Host", m.address()}
	p.refused("request", "^403", map[string]string{"forwarded": own.Send(ctx, http.MethodGet, "/files?path=/etc/passwd", "", headers...)})
	p.passed("an agent's pod with the same headers", m.streams.Send(ctx, http.MethodGet, "/files?path=/etc/passwd", "", headers...))
}

func readAsRoot(address string) string {
	return fmt.Sprintf("http://%s/files?username=root&path=/etc/passwd", address)
}
