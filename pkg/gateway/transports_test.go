package gateway

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestSandbox_RespondsWithTooManyFields_IsRefused(t *testing.T) {
	w := streamsWorld(t, func(out http.ResponseWriter, _ *http.Request) { out.Header()["A"] = make([]string, 1000) })
	response := w.send(http.MethodGet, "/files", "", "X-Access-Token", sandboxToken)
	assert.Regexp(t, "^502 .*more than 256 header fields", response)
}
