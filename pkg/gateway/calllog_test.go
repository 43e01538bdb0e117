package gateway

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/modelcontextprotocol/go-sdk/mcp"
	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/core"
)

// lines receives each line of the log of calls.
type lines chan string

func (l lines) Write(line []byte) (int, error) {
	l <- string(line)
	return len(line), nil
}

func logsTo(log lines) func(*core.Config) { return func(c *core.Config) { c.CallLog = log } }

func gzipped(text string) string {
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	_, _ = io.WriteString(w, text) // a buffer cannot fail
	_ = w.Close()
	return out.String()
}

func TestCallLog_HoweverARequestIsSpelled_ShowsWhatTheToolServerReads_AndPassesItOnWhole(t *testing.T) {
	const remove, form = "/filesystem.Filesystem/Remove", "multipart/form-data; boundary=b"
	large := strings.Repeat(" ", 3<<20)
	part := func(name, content string) string {
		return "--b\r\nContent-Disposition: form-data; name=\"file\"; filename=\"" + name + "\"\r\n\r\n" + content + "\r\n"
	}
	for name, tt := range map[string]struct {
		path, body string
		headers    []string
		want       string
	}{
		"a repeated key in another case": {run, envelope(`{"process":{"cmd":"ls","CMD":"rm"}}`), nil, `"command":"rm"`},
		"after megabytes of padding":     {run, envelope(large+`{"process":{"cmd":"rm"}}`) + large, nil, `"command":"rm"`},
		"compressed":                     {remove, gzipped(`{"path":"/a"}`), []string{"Content-Encoding", "gzip"}, `"paths":["/a"]`},
		"in an envelope, as for gRPC":    {remove, envelope(`{"path":"/a"}`), nil, `"paths":["/a"]`},
		"too large":                      {remove, large + large + `{"path":"/a"}`, nil, `"unreadable":true`},
		"a query":                        {"/files?path=/a&token=s3cret", "s3cret", nil, `"paths":["/a"]`},
		"a large form": {"/files", part("/a", large) + part("/b", "s3cret") + "--b--",
			[]string{"Content-Type", form}, `"paths":["/a","/b"],"result"`},
		"a compressed form of many files": {"/files", gzipped(strings.Repeat(part("/a", ""), 40) + "--b--"),
			[]string{"Content-Type", form, "Content-Encoding", "gzip"}, `"/a","[cut: 8 more paths]"],"result"`},
	} {
		t.Run(name, func(t *testing.T) {
			log := make(lines, 1)
			w := newWorld(t, func(*mcp.Server) http.Handler {
				return http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
					body, _ := io.ReadAll(r.Body) // the hash shows an error
					fmt.Fprintf(out, "%x", sha256.Sum256(body))
				})
			}, logsTo(log))

			said := w.send(http.MethodPost, tt.path, tt.body, append(tt.headers, "X-Access-Token", sandboxToken)...)

			assert.Contains(t, said, fmt.Sprintf("%x", sha256.Sum256([]byte(tt.body))))
			line := waittest.Receive(t, log)
			assert.Contains(t, line, tt.want)
			assert.NotContains(t, line, "s3cret")
		})
	}
}

func TestCallLog_OfOtherTools_HasNoArguments_AndOfABrowserNoQuery(t *testing.T) {
	log := make(lines, 1)
	w := newWorld(t, streamable(mcp.StreamableHTTPOptions{}), logsTo(log))
	calls := func(tool, arguments string) string {
		w.post("", fmt.Sprintf(`{"jsonrpc":"2.0","id":1,"method":"tools/call","params":{"name":%q,"arguments":%s}}`, tool, arguments))
		return waittest.Receive(t, log)
	}

	assert.Contains(t, calls("count", `{"command":"s3cret","path":"s3cret"}`), `"kind":"tool","operation":"count","result":"Succeeded"`)
	assert.Contains(t, calls("navigate", `{"url":"https://ann:s3cret@example.com/a?key=s3cret#s3cret"}`),
		`"operation":"navigate","url":"https://example.com/a","result":"Failed"`)
}
