package canary

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
)

func TestControl_APodsResponseWithManyFields_IsNotRead(t *testing.T) {
	pod := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header()["A"] = make([]string, 1000)
	}))
	waittest.CloseAtEnd(t, pod)
	assert.Error(t, Control{CanaryPort: "0"}.ask(waittest.Context(t), pod.Listener.Addr().String(), secret))
}
