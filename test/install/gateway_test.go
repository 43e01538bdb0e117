package install

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"testing"

	"github.com/modelcontextprotocol/go-sdk/mcp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/transport"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

const (
	ofGateway  = "app.kubernetes.io/name=sandbox-gateway"
	newSandbox = "This is a new sandbox"

	// deleteClaims waits for the pods, because a gateway may reach one until it has ended.
	deleteClaims  = "kubectl delete sbclaim -n $NS --all --cascade=foreground"
	pythonExample = `PYTHONPATH="$ROOT/bin/python" python3 -B "$ROOT/examples/agent/agent.py"`
)

// agent is a person with the address of the installed gateway, and a token of my-agent for it.
type agent struct {
	person
	ip, token string
}

func (p person) installsNPMClient() {
	p.does(`"$ROOT/hack/install-interpreters.sh"
		cp -r "$ROOT/test/install/testdata/npm" .; cd npm; npm ci --ignore-scripts --prefer-offline --no-audit
		ln -s "$ROOT/clients/typescript" node_modules/omnia-sandboxes; cp "$ROOT/examples/agent/agent.ts" agent.mjs`)
}

func (p person) usesGateway() {
	p.installsNPMClient()
	for name, test := range map[string]func(agent){
		"examples":   agent.runsExamples,
		"Go client":  agent.usesGoClient,
		"npm client": agent.usesNPMClient,
		"plugin":     agent.usesPlugin,
		"egress":     agent.probesEgress,
	} {
		p.t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(p.in(t).inits().withToken())
		})
	}
}

func (a agent) url() string { return "http://" + a.ip + ":8080/mcp/" + a.namespace + "/my-agent/s" }

// exports begins a script that uses the gateway.
func (a agent) exports() string {
	return fmt.Sprintf("export no_proxy='*' OMNIA_SANDBOX_GATEWAY=http://%s:8080 OMNIA_SANDBOX_TOKEN=%s OMNIA_SANDBOX_NAMESPACE=$NS\n", a.ip, a.token)
}

func (a agent) runsExamples() {
	pod := a.example("gateway.yaml")
	assert.Empty(a.t, pod.Labels)
	pod.Spec.HostAliases = []corev1.HostAlias{{IP: a.ip, Hostnames: []string{"sandbox-gateway.sandbox-system"}}}
	a.completes(pod)
	for _, example := range []string{pythonExample, "node npm/agent.mjs"} {
		assert.Contains(a.t, a.does(a.exports()+example), "Linux", example)
	}
	a.seesAllReleased()
}

// seesAllReleased waits for the release grace, which is far shorter than the idle timeout.
func (a agent) seesAllReleased() { a.sees("No resources found", "kubectl get sbclaim -n $NS") }

// answers are what an MCP client got. Its claim was deleted between the two calls.
type answers struct {
	Tools         []string
	First, Second string
}

func (got answers) check(t *testing.T) {
	assert.Contains(t, got.Tools, "run_command")
	assert.Contains(t, got.First, "Linux")
	assert.NotContains(t, got.First, newSandbox)
	assert.Contains(t, got.Second, "Linux")
	assert.Contains(t, got.Second, newSandbox)
}

// converses does with the Go SDK what testdata/npm/client.mjs does.
func (a agent) converses(over mcp.Transport) (got answers) {
	session, err := mcp.NewClient(&mcp.Implementation{Name: "test"}, nil).Connect(a.t.Context(), over, nil)
	require.NoError(a.t, err)
	defer func() { assert.NoError(a.t, session.Close()) }()
	uname := func() string {
		result, err := session.CallTool(a.t.Context(), &mcp.CallToolParams{Name: "run_command", Arguments: map[string]any{"command": "uname -s"}})
		require.NoError(a.t, err)
		content, err := json.Marshal(result.Content)
		require.NoError(a.t, err)
		return string(content)
	}
	for tool, err := range session.Tools(a.t.Context(), nil) {
		require.NoError(a.t, err)
		got.Tools = append(got.Tools, tool.Name)
	}
	got.First = uname()
	a.does(deleteClaims)
	got.Second = uname()
	return got
}

func (a agent) usesGoClient() {
	client := &http.Client{Transport: transport.NewBearerAuthRoundTripper(a.token, &http.Transport{})}
	a.converses(&mcp.StreamableClientTransport{Endpoint: a.url(), HTTPClient: client}).check(a.t)

	// Only the replica that served these calls has all metrics.
	metrics := a.does(`for ip in $(kubectl get pods -n sandbox-system -l $1 -o 'jsonpath={..podIP}'); do curl -sS --noproxy '*' $ip:8081/metrics; done |
		sed -n 's/^# TYPE \(sandbox_omnia_gateway\w*\).*/\1/p' | sort -u`, ofGateway)
	documented := a.does(`grep -o 'sandbox_omnia_gateway\w*' "$ROOT/docs/operate/monitoring.md" | sort -u`)
	assert.Equal(a.t, documented, metrics, "the documented metrics")
}

func (a agent) usesNPMClient() {
	out := a.does(a.exports()+`node --no-warnings npm/client.mjs "$@"`, a.url(), deleteClaims)
	var got answers
	require.NoError(a.t, json.Unmarshal([]byte(out), &got), out)
	got.check(a.t)
}

// usesPlugin serves an editor and the Python package, as somebody who has no rights on pods.
func (a agent) usesPlugin() {
	helper := a.as("helper", operator)
	require.Equal(a.t, "no\nno", helper.does("kubectl auth can-i get pods || kubectl auth can-i create pods --subresource=exec || true"))

	stdio := helper.command(a.t.Context(), "exec kubectl sandbox mcp my-agent")
	stdio.Stderr = a.t.Output()
	// The transport sends a signal only after this time, so it is the end of the input that releases.
	a.converses(&mcp.CommandTransport{Command: stdio, TerminateDuration: installTimeout}).check(a.t)

	assert.Contains(a.t, helper.does(`coproc { exec kubectl sandbox mcp --listen 127.0.0.1:0; }; trap "kill $!" EXIT
		for name in GATEWAY TOKEN NAMESPACE; do read -r line <&$COPROC; [[ $line == "export OMNIA_SANDBOX_$name="* ]]; eval "$line"; done
		no_proxy='*' `+pythonExample), "Linux")
	a.seesAllReleased()
}

// probesEgress shows that the gateway cannot reach a pod that is no sandbox, although the server can.
func (a agent) probesEgress() {
	pod := framework.AgentPod(a.namespace, "ordinary", "my-agent-facade", nil)
	pod.Spec.Containers[0].Image, pod.Spec.Containers[0].Command = framework.BusyboxImage, []string{"httpd", "-f", "-p", "8080"}
	address := net.JoinHostPort(a.StartPod(a.t, pod).Status.PodIP, "8080")
	dial := func(ctx context.Context, from framework.Network) error {
		conn, err := from.Dial(ctx, "tcp", address)
		if err != nil {
			return err
		}
		return conn.Close()
	}
	server, gateway := a.networkOf(framework.ServerName), a.networkOf("sandbox-gateway")
	framework.Eventually(a.t, framework.PodTimeout, "the server reaches the pod", func(ctx context.Context) (bool, error) {
		return true, dial(ctx, server)
	}, func(reached bool) bool { return reached })
	assert.Error(a.t, dial(a.t.Context(), gateway))
}

// networkOf is the network of a pod of the installation that runs this program.
func (a agent) networkOf(program string) framework.Network {
	pods, err := a.Kube.CoreV1().Pods(framework.SystemNamespace).List(a.t.Context(), metav1.ListOptions{LabelSelector: "app.kubernetes.io/name=" + program})
	require.NoError(a.t, err)
	require.NotEmpty(a.t, pods.Items)
	network, err := framework.NetworkOf(&pods.Items[0], program)
	require.NoError(a.t, err)
	return network
}
