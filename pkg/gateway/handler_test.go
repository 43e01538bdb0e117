package gateway

import (
	"net/http"
	"strings"
	"testing"

	"github.com/modelcontextprotocol/go-sdk/mcp"
	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
)

func withArguments(size int) string {
	return `{"jsonrpc":"2.0","id":1,"method":"tools/call","params":{"name":"count","arguments":{"a":"` + strings.Repeat("<", size) + `"}}}`
}

func TestRefusalsBeforeMCP_SayWhatToDo_AndCostNoSandbox(t *testing.T) {
	w := newWorld(t, stateful)
	at := func(url string) string { return w.send(http.MethodPost, url, toolsList) }
	for want, said := range map[string]string{
		`^401 .*Www-Authenticate:\[Bearer\].*another audience`: w.post("", toolsList, "Authorization", "Bearer other"),
		`^401`:                           w.post("", toolsList, "Authorization", "Basic "+goodToken),
		`^503 .*Retry-After.*call again`: w.post("", toolsList, "Authorization", "Bearer away"),
		`^403 .*cross-origin`:            w.post("", toolsList, "Origin", "https://example.org"),
		`^404 .*write the URL as`:        at("/mcp/team"),
		`^405`:                           w.send(http.MethodGet, conversation, ""),
		`^400 .*"a b" is not a valid label value`:   at("/mcp/team/agent/a%20b/shell"),
		`^400 .*header Omnia-Session`:               at("/mcp/team/agent/-/shell"),
		`^400 .*not a valid namespace name`:         at("/mcp/a%2Fb/agent/s"),
		`^400 .*"mustexist" is not known`:           w.post("?mustexist=true", toolsList),
		`^400 .*write mustExist as`:                 w.post("?mustExist", toolsList),
		`^400 .*escape its values`:                  w.post("?path=%zz", toolsList),
		`^400 .*give sse`:                           w.post("?transport=ws", toolsList),
		`^400 .*must begin with /`:                  w.post("?path=mcp", toolsList),
		`^400 .*an id and no role`:                  w.post("?mountId=wiki", toolsList),
		`^400 .*one message in each request`:        w.post("", " ["+toolsList+"]"),
		`^413 .*4 MiB.*in pieces`:                   w.post("", withArguments(mcp.DefaultMaxRequestBodyBytes)),
		`^413 .*64 KiB, not counting the arguments`: w.post("", strings.Replace(withArguments(1<<17), "arguments", "_meta", 1)),
	} {
		assert.Regexp(t, want, said)
	}
	assert.Empty(t, w.heard())
	assert.Contains(t, w.post("", withArguments(mcp.DefaultMaxRequestBodyBytes-200)), `"Calls":1`)
}

func TestRoutes_BecomeAcquiresAndReleases(t *testing.T) {
	const declared = `"declaration":{"mounts":[{"role":"project","id":"wiki"}],"replacesSession":"old"}`
	for _, tt := range []struct {
		method, url, want string
		headers           []string
	}{
		{"POST", conversation, `{"agentRuntime":"agent","sessionID":"s","handle":"-/default","resumeSession":true,"waitSeconds":25}`, nil},
		{"POST", conversation + "/shell/?instance=b&mustExist=true", `"handle":"shell/b","mustExist":true`, nil},
		{"POST", "/mcp/team/agent/-/shell", `"sessionID":"t"`, []string{"Omnia-Session", "t"}},
		{"POST", conversation + "?mountRole=project&mountId=wiki&replacesSession=old", declared, nil},
		{"POST", conversation, declared, []string{"Omnia-Mount-Role", "project", "Omnia-Mount-Id", "wiki", "Omnia-Replaces-Session", "old"}},
		{"POST", conversation + "?mountRole=session", "acquire user ", []string{v1alpha1.DelegationHeader, "user"}},
		{"POST", conversation, "acquire user ", []string{v1alpha1.DelegationHeader, "user"}},
		{"DELETE", conversation, `{"agentRuntime":"agent","sessionID":"s"}`, nil},
		{"DELETE", conversation + "/shell", `"sessionID":"s","handle":"shell/default"}`, nil},
	} {
		w := newWorld(t, stateful)
		assert.Regexp(t, `^204|"tools"`, w.send(tt.method, tt.url, toolsList, tt.headers...))
		assert.Contains(t, w.heard(), tt.want)
	}
}

func TestOneCaller_GetsHalfOfTheCalls(t *testing.T) {
	w := newWorld(t, stateful)
	for range 4 {
		w.begin("", toolCall("hang"))
		waittest.Receive(t, w.running)
	}
	assert.Regexp(t, `^429 .*Retry-After:\[1\].*call again`, w.post("", toolsList))
	assert.Regexp(t, `^200`, w.post("", toolsList, "Authorization", "Bearer "+goodToken+"-too"))
}
