package e2b

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/sandboxmetrics"
)

const metricsRoute = "GET " + sandboxURL + "/metrics"

// Metrics returns a complete sample, one above the limit of CPU, and one of which nothing is known.
func (f *fixture) Metrics(_ context.Context, info *v1alpha1.SandboxInfo, history bool) ([]sandboxmetrics.Sample, error) {
	assert.Equal(f.t, v1alpha1.StateRunning, info.State)
	assert.True(f.t, history)
	return []sandboxmetrics.Sample{
		{
			Time: began, CPUUsed: new(0.5), CPULimit: 1.5, MemoryUsed: new(int64(1)), MemoryCached: new(int64(2)),
			MemoryLimit: 3, DiskUsed: new(int64(4)), DiskLimit: 5,
		},
		{Time: began.Add(5 * time.Second), CPUUsed: new(0.6), CPULimit: 0.5},
		{Time: began.Add(10 * time.Second)},
	}, nil
}

func TestMetrics_HaveEveryFieldThatTheSDKsRequire(t *testing.T) {
	const zeros = `"memUsed": 0, "memCache": 0, "memTotal": 0, "diskUsed": 0, "diskTotal": 0`
	assert.JSONEq(t, `[
		{"timestamp": "2026-01-02T03:04:05Z", "timestampUnix": 1767323045, "cpuCount": 2, "cpuUsedPct": 33.33,
			"memUsed": 1, "memCache": 2, "memTotal": 3, "diskUsed": 4, "diskTotal": 5},
		{"timestamp": "2026-01-02T03:04:10Z", "timestampUnix": 1767323050, "cpuCount": 1, "cpuUsedPct": 100, `+zeros+`},
		{"timestamp": "2026-01-02T03:04:15Z", "timestampUnix": 1767323055, "cpuCount": 0, "cpuUsedPct": 0, `+zeros+`}
	]`, newFixture(t, sandboxIn(v1alpha1.StateRunning)).send(metricsRoute, "").Body.String())
}

func TestMetrics_StartAndEndAreIncluded(t *testing.T) {
	f := newFixture(t, sandboxIn(v1alpha1.StateRunning))
	second := began.Unix() + 5
	for query, want := range map[string]int{
		fmt.Sprint("start=", second):                  2,
		fmt.Sprint("end=", second):                    2,
		fmt.Sprint("start=", second, "&end=", second): 1,
		"end=1": 0,
	} {
		var got []metric
		require.NoError(t, json.Unmarshal(f.send(metricsRoute+"?"+query, "").Body.Bytes(), &got), query)
		assert.Len(t, got, want, query)
	}
}

func TestMetrics_BadInput_IsNamed(t *testing.T) {
	f := newFixture(t, sandboxIn(v1alpha1.StateRunning))
	for query, message := range map[string]string{
		"start=today": `start is "today"`, "end=-1": `end is "-1"`, "start=2&end=1": "start is after end",
		"end=%": "escape its values",
	} {
		assertRefused(t, f.send(metricsRoute+"?"+query, ""), http.StatusBadRequest, message)
	}
	assertRefused(t, newFixture(t).send(metricsRoute, ""), http.StatusNotFound, "was not found")
}

func TestMetrics_OfAPausedSandbox_AreEmpty_AndItStaysPaused(t *testing.T) {
	f := newFixture(t, sandboxIn(v1alpha1.StateSuspended))
	assert.JSONEq(t, "[]", f.send(metricsRoute, "").Body.String())
	assert.Empty(t, f.acquires)
	assert.Empty(t, f.touches)
}
