package clients

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apiserver/pkg/authentication/serviceaccount"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/test/clients/harness"
)

// TestRevocation tries the table in docs/reference/permissions.md. The tests of pkg/gateway check how long it takes.
func TestRevocation(t *testing.T) {
	t.Parallel()
	ns := harness.NewNamespace(t, "--snapshots")
	ns.Run(startEndlessServer)
	api, valid := ns.API(), time.Now().Add(time.Hour)
	account := func(name string, expiry time.Time) string {
		ns.Run(createAccount, name)
		return api.GatewayToken(serviceaccount.MakeUsername(ns.Name, name), expiry)
	}
	ns.Run(bindOperator, "person", "User")
	expired, unreviewed := account("expired", time.Now()), account("unreviewed", valid)
	revoked := map[string]openConnections{
		"a person whose RoleBinding is deleted":         openAll(t, ns, api.GatewayToken("person", valid)),
		"a ServiceAccount whose RoleBinding is deleted": openAll(t, ns, account("unbound", valid)),
		"a ServiceAccount that is deleted":              openAll(t, ns, account("deleted", valid)),
		"a key that is revoked":                         openAll(t, ns, ns.Key),
	}
	lasting := map[string]openConnections{
		"a token that has expired":        openAll(t, ns, expired),
		"a token that cannot be reviewed": openAll(t, ns, unreviewed),
	}

	ns.Run(`until [ $(kubectl get sbsnap -n $NS -o name | wc -l) = 6 ]; do sleep 0.1; done`) // the uploads for builds

	api.Refuse(expired)
	api.FailReviews(unreviewed)
	search := harness.GatewayURL + "/api/search/" + ns.Name + "/my-agent"
	require.Eventually(t, func() bool {
		return statusOf(t, http.MethodPost, search, expired) == http.StatusUnauthorized
	}, harness.Patience, 100*time.Millisecond)
	ns.Run(`kubectl delete -n $NS rolebinding/person rolebinding/unbound serviceaccount/deleted
		kubectl delete -n $NS sandboxkeys --all`)
	awaitEnds(t, revoked)

	for credential, connections := range lasting {
		for kind, ended := range connections {
			assert.Empty(t, ended, "%s of %s", kind, credential)
		}
	}
	ns.Run("kubectl delete -n $NS serviceaccount/expired")
	awaitEnds(t, map[string]openConnections{
		"a ServiceAccount that is deleted after its token has expired": lasting["a token that has expired"],
	})
	ns.Run(awaitOneCommand) // that of the token that cannot be reviewed
}

const (
	startEndlessServer = `python3 - <<'END'
from pathlib import Path
from omnia_sandboxes import Sandbox
sandbox = Sandbox.create("my-agent", session="shared")
code = Path("test/clients/testdata/endless.py").read_text()
next(sandbox.commands.run(["python3", "-c", code], background=True).output())
END`
	awaitOneCommand = `python3 - <<'END'
from omnia_sandboxes import Sandbox
wait = "until [ $(grep -lxz '360[1]' /proc/[0-9]*/cmdline | wc -l) = 1 ]; do sleep 0.1; done"
assert Sandbox.connect("my-agent", "shared").commands.run(wait).exit_code == 0
END`
	// bindOperator takes a name and its kind.
	bindOperator = `kubectl create -n $NS --validate=false -f - <<END
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: $1}
roleRef: {kind: ClusterRole, name: "omnia-sandboxes:operator"}
subjects: [{kind: ${2:-ServiceAccount}, name: $1, namespace: $NS}]
END`
	createAccount = "kubectl create -n $NS serviceaccount $1 --validate=false\n" + bindOperator
)

// openConnections has a channel for each kind of connection, which gets the rest of its response when it ends.
type openConnections map[string]chan string

func awaitEnds(t *testing.T, byCredential map[string]openConnections) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), waittest.Patience)
	defer cancel()
	for credential, connections := range byCredential {
		for kind, ended := range connections {
			select {
			case rest := <-ended:
				if kind == "a tool call" {
					assert.Contains(t, rest, `"sandbox.omnia/reason":"Interrupted"`, credential)
				}
			case <-ctx.Done():
				assert.NotEmpty(t, ended, "%s of %s is still open", kind, credential)
			}
		}
	}
}

// openAll opens every kind of connection that a credential, its sandbox's token and its link allow.
func openAll(t *testing.T, ns *harness.Namespace, credential string) openConnections {
	t.Helper()
	route, bearer := "/"+ns.Name+"/my-agent/shared", "Bearer "+credential
	var granted, link, files struct{ Token, URL string }
	decode(t, request(t, "POST /api/acquire"+route, `{"issueToken": true}`, "Authorization", bearer), &granted)
	decode(t, request(t, "POST /api/link"+route, `{"port": 3000}`, "Authorization", bearer), &link)
	hash := `{"hash": "` + strings.Repeat("a", 64) + `"}`
	decode(t, request(t, "POST /api/find-upload/"+ns.Name+"/my-agent", hash, "Authorization", bearer), &files)
	address, err := url.Parse(link.URL)
	require.NoError(t, err)
	visit := func(token string, headers ...string) *http.Request {
		r := request(t, "GET /", "", append(headers, "Omnia-Preview-Token", token)...)
		r.Host = address.Host
		return r
	}
	upgrade := []string{"Connection", "Upgrade", "Upgrade", "websocket"}
	const call = `{"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": {"name": "run_command",
		"arguments": {"command": "echo begun; sleep 3601", "timeout_seconds": 3600}, "_meta": {"progressToken": 1}}}`
	const terminal = `{"process": {"cmd": "sleep", "args": ["3600"]}, "pty": {"size": {"rows": 24, "cols": 80}}}`
	framed := string(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(terminal)))) + terminal
	return openConnections{
		"a tool call": follow(t, request(t, "POST /mcp"+route, call, "Authorization", bearer), "begun"),
		"a terminal": follow(t, request(t, "POST /process.Process/Start", framed,
			"X-Access-Token", granted.Token, "Content-Type", "application/connect+json"), "pid"),
		"an upload":                          upload(t, request(t, "POST /files?path=upload", "", "X-Access-Token", granted.Token)),
		"an upload for a build":              upload(t, request(t, "PUT /api/upload?token="+files.Token, "")),
		"a preview by the sandbox's token":   follow(t, visit(granted.Token), "begun"),
		"a WebSocket by the sandbox's token": follow(t, visit(granted.Token, upgrade...), "begun"),
		"a preview by link":                  follow(t, visit(link.Token), "begun"),
		"a WebSocket by link":                follow(t, visit(link.Token, upgrade...), "begun"),
	}
}

// request returns a request to the gateway, such as "GET /files". headers are pairs of a name and a value.
func request(t *testing.T, route, body string, headers ...string) *http.Request {
	t.Helper()
	method, target, _ := strings.Cut(route, " ")
	r, err := http.NewRequestWithContext(t.Context(), method, harness.GatewayURL+target, strings.NewReader(body))
	require.NoError(t, err)
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	return r
}

func decode(t *testing.T, r *http.Request, into any) {
	t.Helper()
	response, err := http.DefaultClient.Do(r)
	require.NoError(t, err)
	body, err := io.ReadAll(response.Body)
	require.NoError(t, cmp.Or(err, response.Body.Close()))
	require.Equal(t, http.StatusOK, response.StatusCode, "%s", body)
	require.NoError(t, json.Unmarshal(body, into))
}

// follow returns once a response has shown a text.
func follow(t *testing.T, r *http.Request, text string) chan string {
	t.Helper()
	response, err := http.DefaultClient.Do(r)
	require.NoError(t, err)
	t.Cleanup(func() { _ = response.Body.Close() })
	var begun bytes.Buffer
	for !strings.Contains(begun.String(), text) {
		_, err := io.CopyN(&begun, response.Body, 1)
		require.NoError(t, err, begun.String())
	}
	ended := make(chan string, 1)
	go func() {
		rest, _ := io.ReadAll(response.Body) // most end by breaking off
		ended <- string(rest)
	}()
	return ended
}

// upload gives a request a body that never ends, and returns once the gateway passes that on.
func upload(t *testing.T, r *http.Request) chan string {
	t.Helper()
	body, writer := io.Pipe()
	t.Cleanup(func() { _ = writer.Close() })
	begun, ended := make(chan struct{}), make(chan string, 1)
	r = r.WithContext(httptrace.WithClientTrace(r.Context(), &httptrace.ClientTrace{Got100Continue: func() { close(begun) }}))
	r.Body, r.GetBody, r.ContentLength = body, nil, -1
	r.Header.Set("Expect", "100-continue")
	r.Header.Set("Content-Type", "application/octet-stream")
	go func() {
		if response, err := http.DefaultClient.Do(r); err == nil {
			_ = response.Body.Close()
		}
		ended <- ""
	}()
	waittest.Receive(t, begun)
	return ended
}
