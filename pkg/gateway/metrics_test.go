package gateway

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/core"
)

const metricsURL = "/api/metrics/team/agent/s"

func metricsWorld(t *testing.T, status int, body string) *world {
	w := streamsWorld(t, func(out http.ResponseWriter, r *http.Request) {
		assert.Equal(t, "/metrics", r.URL.Path)
		out.WriteHeader(status)
		fmt.Fprint(out, body)
	})
	w.found.State = v1alpha1.StateRunning
	w.found.ToolPort = "mcp"
	return w
}

func TestMetrics_DoNotCountAsUse_AlsoAfterADisruption(t *testing.T) {
	w := metricsWorld(t, http.StatusOK, `[{"time": "2026-01-02T03:04:05Z", "memoryUsed": 7, "forged": 1}]`)
	w.disrupt(v1alpha1.ReasonEvicted)
	said := w.send(http.MethodPost, metricsURL, "{}")
	assert.Regexp(t, `^200 .* {"time":"2026-01-02T03:04:05Z","memoryUsed":7}\n$`, said)
	assert.Regexp(t, `^search .*\n(touch\?dryRun .*\n)+$`, w.heard())
	assert.False(t, w.disruption.Reported)
}

func TestMetrics_LeaveOutTheTimeInAPool(t *testing.T) {
	w := metricsWorld(t, http.StatusOK,
		`[{"time": "2026-01-02T03:04:00Z"}, {"time": "2026-01-02T03:04:05Z"}, {"time": "2026-01-02T03:04:07Z"}]`)
	runtime := core.Runtime{Gateway: w.Gateway.Gateway, Route: core.Route{Namespace: "team", Runtime: "agent"}}
	for second, want := range map[int][]int{5: {5, 7}, 9: {7}} { // the node's clock may be behind
		info := w.found
		info.CreatedAt = metav1.NewMicroTime(time.Date(2026, 1, 2, 3, 4, second, 0, time.UTC))
		samples, err := runtime.Metrics(core.WithToken(t.Context(), goodToken), &info, true)
		require.NoError(t, err)
		var got []int
		for _, s := range samples {
			got = append(got, s.Time.Second())
		}
		assert.Equal(t, want, got)
	}
}

func TestMetrics_ThatAreNotAvailable_SayWhy(t *testing.T) {
	for want, change := range map[string]func(*world){
		`^409 .*Reason:.Suspended.`:    func(w *world) { w.found.State = v1alpha1.StateSuspended },
		`^503 .*Reason:.NotReady.`:     func(w *world) { w.found.State = v1alpha1.StateStarting },
		`^409 .*Reason:.NoToolServer.`: func(w *world) { w.found.ToolPort = "" },
		`^503 .*Reason:.Unreachable.`: func(w *world) {
			w.refusals["touch"] = apierrors.NewNotFound(schema.GroupResource{Resource: "sandboxclaims"}, "claim")
		},
	} {
		w := metricsWorld(t, http.StatusNotFound, "404 page not found")
		change(w)
		assert.Regexp(t, want, w.send(http.MethodPost, metricsURL, "{}"))
		assert.NotContains(t, w.heard(), "acquire")
	}
	busy := metricsWorld(t, http.StatusTooManyRequests, "")
	assert.Regexp(t, "^429 .*close some", busy.send(http.MethodPost, metricsURL, ""))
	hostile := metricsWorld(t, http.StatusOK, "<html>")
	assert.Regexp(t, "^502 .*valid metrics", hostile.send(http.MethodPost, metricsURL, ""))
}
