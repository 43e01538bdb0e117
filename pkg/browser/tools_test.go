package browser

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/mcpserver/schematest"
)

func TestSchemas_SuitEveryProvider(t *testing.T) {
	assert.Len(t, schematest.Check(t, (&tools{}).handler()), 8)
}

func TestArguments_AreReadAsTheToolServerReadsThem(t *testing.T) {
	const call = `{"jsonrpc":"2.0","id":1,"method":"tools/call","params":{"name":"type","arguments":{"ref":"3","submit":null,"text":[]}}}`
	answer := httptest.NewRecorder()
	(&tools{}).handler().ServeHTTP(answer, httptest.NewRequest(http.MethodPost, "/mcp", strings.NewReader(call)))
	assert.Contains(t, answer.Body.String(), "text is []: give a string", "ref and submit come first, and are accepted")
}
