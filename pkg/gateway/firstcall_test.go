package gateway

import (
	"bytes"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"
	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/internal/mcpapi"
)

// toolServerWorld has a server that names the pod of a new sandbox. methods returns what the sandbox has been asked.
func toolServerWorld(t *testing.T) (w *world, methods func() string) {
	w = newWorld(t, streamable(mcp.StreamableHTTPOptions{Stateless: true}))
	var asked []string
	w.with(func() {
		w.namesPod = true
		w.reusableFor = 4
		tools := w.serves
		w.serves = http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			w.with(func() {
				asked = append(asked, regexp.MustCompile(`"method":"(.*?)"`).FindStringSubmatch(string(body))[1])
			})
			r.Body = io.NopCloser(bytes.NewReader(body))
			tools.ServeHTTP(out, r)
		})
	})
	return w, func() (all string) {
		w.with(func() { all = strings.Join(asked, " ") })
		return all
	}
}

func TestFirstCall_IsOneAcquireAndOneRequestToTheToolServer(t *testing.T) {
	w, methods := toolServerWorld(t)
	assert.Contains(t, w.post("", toolCall("count")), `"Calls":1`)
	assert.NotContains(t, w.heard(), "touch")
	assert.Equal(t, "tools/call", methods())

	for range 2 {
		assert.Contains(t, w.post("", toolsList), mcpapi.MetaInstructions+`":"Count first."`)
	}
	assert.Equal(t, "tools/call initialize tools/list tools/list", methods())
}

func TestFirstCall_ToAnotherPathOfTheToolPort_HasTheHandshake(t *testing.T) {
	w, methods := toolServerWorld(t)
	w.post("?path=/other", toolCall("count"))
	assert.Contains(t, methods(), "initialize notifications/initialized tools/call")
}

func TestLaterConnection_DoesNotUseTheAddressOfTheAcquire(t *testing.T) {
	w, _ := toolServerWorld(t)
	w.sandbox.Config.SetKeepAlivesEnabled(false)
	w.post("", toolCall("count"))
	w.clock.Step(250 * time.Millisecond)
	assert.Contains(t, w.post("", toolCall("count")), `"Calls":1`)
	assert.Equal(t, 1, w.acquires(), "the answer is reused")
	assert.Contains(t, w.heard(), `"findPod":true`)
}
