package install

import (
	"bufio"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/net/websocket"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/altairalabs/omnia-sandboxes/hack/image"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

const (
	tickerImage = "sandbox.omnia/ticker:dev"
	// ticks is for how many seconds streams are read. Both API servers end other requests after 60.
	ticks = 90
)

// streams reads a stream and a WebSocket through kube-apiserver, the server's pod and the sandbox's NetworkPolicy, for twice the runtime's idle timeout.
func (p person) streams() {
	t := p.t
	require.NoError(t, p.LoadImages(t.Context(), map[string]image.Spec{"./test/images/ticker": {Reference: tickerImage}}))
	p.as("helper", operator)
	p.as("reader")
	p.Create(t, framework.MakeClass("ticker").Image(tickerImage).In(p.namespace),
		framework.MakeToolRegistry("tools", p.namespace).SandboxOf("shell", "SandboxClass", "ticker").Obj(),
		framework.MakeRuntime("my-agent", p.namespace).ToolRegistry("tools").IdleTimeout(ticks*time.Second/2).Obj(),
		&rbacv1.Role{ObjectMeta: metav1.ObjectMeta{Namespace: p.namespace, Name: "reader"},
			Rules: []rbacv1.PolicyRule{{APIGroups: []string{"*"}, Resources: []string{"sandboxclaims/proxy", "agentruntimes"}, Verbs: []string{"get", "acquire"}}}},
		framework.Binding(p.namespace, "reader", rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "Role", Name: "reader"}))
	port := strings.Replace(claimsPath, "$NS", p.namespace, 1) + "/" + p.asks("s") + "/proxy/mcp"
	p.sees("", "kubectl get --raw $1/healthz", port)

	for _, header := range []http.Header{{}, {"Connection": {"Upgrade"}, "Upgrade": {"websocket"}}} {
		refused := p.gets("reader", port+"/socket", header)
		require.Equal(t, http.StatusForbidden, refused.StatusCode)
		said, _ := io.ReadAll(refused.Body)
		assert.Contains(t, string(said), "needs the verb create on sandboxclaims/proxy")
	}

	stream, socket := p.gets("helper", port+"/stream", http.Header{}), p.dials("helper", port+"/socket")
	assert.Equal(t, "sandbox", stream.Header.Get("Content-Security-Policy"))
	require.NoError(t, websocket.Message.Send(socket, "tock"))
	lines := map[string]*bufio.Scanner{"tick": bufio.NewScanner(stream.Body), "tock": bufio.NewScanner(socket)}
	for second := range ticks {
		for want, from := range lines {
			require.True(t, from.Scan(), "no %s after %d seconds: %v", want, second, from.Err())
			require.Equal(t, want, from.Text())
		}
	}
}

func (p person) configOf(account string) *rest.Config {
	config, err := p.AsServiceAccount(p.t.Context(), p.namespace, account)
	require.NoError(p.t, err)
	config.NextProtos = []string{"http/1.1"} // HTTP/2 has no upgrades
	return config
}

func (p person) gets(account, path string, header http.Header) *http.Response {
	client, err := rest.HTTPClientFor(p.configOf(account))
	require.NoError(p.t, err)
	request, err := http.NewRequestWithContext(p.t.Context(), http.MethodGet, p.Config.Host+path, nil)
	require.NoError(p.t, err)
	request.Header = header
	answer, err := client.Do(request)
	require.NoError(p.t, err)
	p.t.Cleanup(func() { _ = answer.Body.Close() })
	return answer
}

func (p person) dials(account, path string) *websocket.Conn {
	caller := p.configOf(account)
	config, err := websocket.NewConfig(strings.Replace(caller.Host, "https", "wss", 1)+path, caller.Host)
	require.NoError(p.t, err)
	config.TlsConfig, err = rest.TLSConfigFor(caller)
	require.NoError(p.t, err)
	config.Header.Set("Authorization", "Bearer "+caller.BearerToken)
	socket, err := config.DialContext(p.t.Context())
	require.NoError(p.t, err)
	p.t.Cleanup(func() { _ = socket.Close() })
	return socket
}
