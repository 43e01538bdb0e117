package mcpapi

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestResponse_AStream_TellsNginxNotToBuffer(t *testing.T) {
	recorder := httptest.NewRecorder()
	out := newResponse(recorder)
	out.Header().Set("Content-Type", "text/event-stream")
	out.WriteHeader(http.StatusOK)
	assert.Equal(t, "no", recorder.Result().Header.Get("X-Accel-Buffering"))
}
