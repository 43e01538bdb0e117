package release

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
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
)

const (
	tickerImage = "sandbox.omnia/ticker:dev"
	// ticks is for how many seconds streams are read. Both API servers end other requests after 60.
	ticks = 90
)

// readsStreams reads a stream and a WebSocket through kube-apiserver, the server's pod and the sandbox's
// NetworkPolicy, for twice the runtime's idle timeout.
func readsStreams(p actor.Person) {
	t := p.T
	require.NoError(t, p.LoadImages(t.Context(), map[string]image.Spec{"./test/images/ticker": {Reference: tickerImage}}))
	p.As("helper", operator)
	p.As("reader")
	p.Create(t, framework.MakeClass("ticker").Image(tickerImage).In(p.NS),
		framework.MakeToolRegistry("tools", p.NS).SandboxOf("shell", "SandboxClass", "ticker").Obj(),
		framework.MakeRuntime("my-agent", p.NS).ToolRegistry("tools").IdleTimeout(ticks*time.Second/2).Obj(),
		&rbacv1.Role{ObjectMeta: metav1.ObjectMeta{Namespace: p.NS, Name: "reader"},
			Rules: []rbacv1.PolicyRule{{APIGroups: []string{"*"}, Resources: []string{"sandboxclaims/proxy", "agentruntimes"}, Verbs: []string{"get", "acquire"}}}},
		framework.Binding(p.NS, "reader", rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "Role", Name: "reader"}))
	port := strings.Replace(actor.ClaimsPath, "$NS", p.NS, 1) + "/" + p.Asks("s") + "/proxy/mcp"
	p.Sees("", "kubectl get --raw $1/healthz", port)

	for _, header := range []http.Header{{}, {"Connection": {"Upgrade"}, "Upgrade": {"websocket"}}} {
		refused := gets(p, "reader", port+"/socket", header)
		require.Equal(t, http.StatusForbidden, refused.StatusCode)
		said, _ := io.ReadAll(refused.Body)
		assert.Contains(t, string(said), "needs the verb create on sandboxclaims/proxy")
	}

	stream, socket := gets(p, "helper", port+"/stream", http.Header{}), dials(p, "helper", port+"/socket")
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

func configOf(p actor.Person, account string) *rest.Config {
	config, err := p.AsServiceAccount(p.T.Context(), p.NS, account)
	require.NoError(p.T, err)
	config.NextProtos = []string{"http/1.1"} // HTTP/2 has no upgrades
	return config
}

func gets(p actor.Person, account, path string, header http.Header) *http.Response {
	client, err := rest.HTTPClientFor(configOf(p, account))
	require.NoError(p.T, err)
	request, err := http.NewRequestWithContext(p.T.Context(), http.MethodGet, p.Config.Host+path, nil)
	require.NoError(p.T, err)
	request.Header = header
	answer, err := client.Do(request)
	require.NoError(p.T, err)
	p.T.Cleanup(func() { _ = answer.Body.Close() })
	return answer
}

func dials(p actor.Person, account, path string) *websocket.Conn {
	caller := configOf(p, account)
	config, err := websocket.NewConfig(strings.Replace(caller.Host, "https", "wss", 1)+path, caller.Host)
	require.NoError(p.T, err)
	config.TlsConfig, err = rest.TLSConfigFor(caller)
	require.NoError(p.T, err)
	config.Header.Set("Authorization", "Bearer "+caller.BearerToken)
	socket, err := config.DialContext(p.T.Context())
	require.NoError(p.T, err)
	p.T.Cleanup(func() { _ = socket.Close() })
	return socket
}
