package release

import (
	"context"
	"encoding/json"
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
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
)

const (
	newSandbox    = "This is a new sandbox"
	pythonExample = `PYTHONPATH="$ROOT/bin/python" python3 -B "$ROOT/examples/agent/agent.py"`
)

func usesGateway(p actor.Person) {
	p.InstallsNPMClient()
	for name, test := range map[string]func(actor.Agent){
		"examples":   runsExamples,
		"Go client":  usesGoClient,
		"npm client": usesNPMClient,
		"plugin":     usesPlugin,
		"egress":     probesEgress,
	} {
		p.T.Run(name, func(t *testing.T) {
			t.Parallel()
			test(p.In(t).Inits().WithToken())
		})
	}
}

func runsExamples(a actor.Agent) {
	pod := example(a.Person, "gateway.yaml")
	assert.Empty(a.T, pod.Labels)
	pod.Spec.HostAliases = []corev1.HostAlias{{IP: a.IP, Hostnames: []string{"sandbox-gateway.sandbox-system"}}}
	completes(a.Person, pod)
	for _, example := range []string{pythonExample, "node npm/agent.mjs"} {
		assert.Contains(a.T, a.Does(a.Exports()+example), "Linux", example)
	}
	seesAllReleased(a)
}

// seesAllReleased waits for the release grace, which is far shorter than the idle timeout.
func seesAllReleased(a actor.Agent) { a.Sees("No resources found", "kubectl get sbclaim -n $NS") }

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

// converses does with the Go SDK what ../testdata/npm/client.mjs does.
func converses(a actor.Agent, over mcp.Transport) (got answers) {
	session, err := mcp.NewClient(&mcp.Implementation{Name: "test"}, nil).Connect(a.T.Context(), over, nil)
	require.NoError(a.T, err)
	defer func() { assert.NoError(a.T, session.Close()) }()
	uname := func() string {
		result, err := session.CallTool(a.T.Context(), &mcp.CallToolParams{Name: "run_command", Arguments: map[string]any{"command": "uname -s"}})
		require.NoError(a.T, err)
		content, err := json.Marshal(result.Content)
		require.NoError(a.T, err)
		return string(content)
	}
	for tool, err := range session.Tools(a.T.Context(), nil) {
		require.NoError(a.T, err)
		got.Tools = append(got.Tools, tool.Name)
	}
	got.First = uname()
	a.Does(actor.DeleteClaims)
	got.Second = uname()
	return got
}

func usesGoClient(a actor.Agent) {
	client := &http.Client{Transport: transport.NewBearerAuthRoundTripper(a.Token, &http.Transport{})}
	converses(a, &mcp.StreamableClientTransport{Endpoint: a.URL(), HTTPClient: client}).check(a.T)

	// Only the replica that served these calls has all metrics.
	metrics := a.Does(`for ip in $(kubectl get pods -n sandbox-system -l $1 -o 'jsonpath={..podIP}'); do curl -sS --noproxy '*' $ip:8081/metrics; done |
		sed -n 's/^# TYPE \(sandbox_omnia_gateway\w*\).*/\1/p' | sort -u`, actor.OfGateway)
	documented := a.Does(`grep -o 'sandbox_omnia_gateway\w*' "$ROOT/docs/reference/telemetry.md" | sort -u`)
	assert.Equal(a.T, documented, metrics, "the documented metrics")
}

func usesNPMClient(a actor.Agent) {
	out := a.Does(a.Exports()+`node --no-warnings npm/client.mjs "$@"`, a.URL(), actor.DeleteClaims)
	var got answers
	require.NoError(a.T, json.Unmarshal([]byte(out), &got), out)
	got.check(a.T)
}

// usesPlugin serves an editor and the Python package, as somebody who has no rights on pods.
func usesPlugin(a actor.Agent) {
	helper := a.As("helper", operator)
	require.Equal(a.T, "no\nno", helper.Does("kubectl auth can-i get pods || kubectl auth can-i create pods --subresource=exec || true"))

	stdio := helper.Command(a.T.Context(), "exec kubectl sandbox mcp my-agent")
	stdio.Stderr = a.T.Output()
	// The transport sends a signal only after this time, so it is the end of the input that releases.
	converses(a, &mcp.CommandTransport{Command: stdio, TerminateDuration: actor.InstallTimeout}).check(a.T)

	assert.Contains(a.T, helper.Does(`coproc { exec kubectl sandbox mcp --listen 127.0.0.1:0; }; trap "kill $!" EXIT
		for name in GATEWAY TOKEN NAMESPACE; do read -r line <&$COPROC; [[ $line == "export OMNIA_SANDBOX_$name="* ]]; eval "$line"; done
		no_proxy='*' `+pythonExample), "Linux")
	seesAllReleased(a)
}

// probesEgress shows that the gateway cannot reach a pod that is no sandbox, although the server can.
func probesEgress(a actor.Agent) {
	pod := framework.AgentPod(a.NS, "ordinary", "my-agent-facade", nil)
	pod.Spec.Containers[0].Image, pod.Spec.Containers[0].Command = framework.BusyboxImage, []string{"httpd", "-f", "-p", "8080"}
	address := net.JoinHostPort(a.StartPod(a.T, pod).Status.PodIP, "8080")
	dial := func(ctx context.Context, from framework.Network) error {
		conn, err := from.Dial(ctx, "tcp", address)
		if err != nil {
			return err
		}
		return conn.Close()
	}
	server, gateway := networkOf(a, framework.ServerName), networkOf(a, "sandbox-gateway")
	framework.Eventually(a.T, framework.PodTimeout, "the server reaches the pod", func(ctx context.Context) (bool, error) {
		return true, dial(ctx, server)
	}, func(reached bool) bool { return reached })
	assert.Error(a.T, dial(a.T.Context(), gateway))
}

// networkOf is the network of a pod of the installation that runs this program.
func networkOf(a actor.Agent, program string) framework.Network {
	pods, err := a.Kube.CoreV1().Pods(framework.SystemNamespace).List(a.T.Context(), metav1.ListOptions{LabelSelector: "app.kubernetes.io/name=" + program})
	require.NoError(a.T, err)
	require.NotEmpty(a.T, pods.Items)
	network, err := framework.NetworkOf(&pods.Items[0], program)
	require.NoError(a.T, err)
	return network
}
