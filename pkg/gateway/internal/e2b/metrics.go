package e2b

import (
	"cmp"
	"math"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/sandboxmetrics"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/internal/edge"
)

// metric has zero for what is not known, because the Python SDK requires every field.
type metric struct {
	Timestamp     time.Time `json:"timestamp"`
	TimestampUnix int64     `json:"timestampUnix"`
	CPUCount      int64     `json:"cpuCount"`
	CPUUsedPct    float64   `json:"cpuUsedPct"`
	MemUsed       int64     `json:"memUsed"`
	MemTotal      int64     `json:"memTotal"`
	MemCache      int64     `json:"memCache"`
	DiskUsed      int64     `json:"diskUsed"`
	DiskTotal     int64     `json:"diskTotal"`
}

func metricOf(s sandboxmetrics.Sample) metric {
	out := metric{
		Timestamp: s.Time, TimestampUnix: s.Time.Unix(), CPUCount: int64(math.Ceil(s.CPULimit)),
		MemUsed: ptr.Deref(s.MemoryUsed, 0), MemTotal: s.MemoryLimit, MemCache: ptr.Deref(s.MemoryCached, 0),
		DiskUsed: ptr.Deref(s.DiskUsed, 0), DiskTotal: s.DiskLimit,
	}
	if s.CPUUsed != nil && s.CPULimit > 0 {
		share := min(*s.CPUUsed/s.CPULimit, 1) // the kernel lets short bursts exceed the limit
		out.CPUUsedPct = math.Round(share*10_000) / 100
	}
	return out
}

func (x exchange) metrics() error {
	query, err := url.ParseQuery(x.r.URL.RawQuery)
	if err != nil {
		return refuse(http.StatusBadRequest, "reading the query: %v: escape its values", err)
	}
	start, startErr := unixTime("start", query.Get("start"), 0)
	end, endErr := unixTime("end", query.Get("end"), math.MaxInt64)
	if err := cmp.Or(startErr, endErr); err != nil {
		return err
	}
	if start > end {
		return refuse(http.StatusBadRequest, "start is after end: swap them, or leave one out")
	}
	info, err := x.find()
	if err != nil {
		return err
	}
	var samples []sandboxmetrics.Sample
	if info.State == v1alpha1.StateRunning { // The samples are kept in the pod, so any other has none.
		if samples, err = x.runtime.Metrics(x.r.Context(), info, true); err != nil {
			return err
		}
	}
	out := []metric{}
	for _, s := range samples {
		if at := s.Time.Unix(); start <= at && at <= end {
			out = append(out, metricOf(s))
		}
	}
	edge.WriteJSON(x.w, http.StatusOK, out)
	return nil
}

// unixTime reads the value of a parameter, and returns unset if it is empty.
func unixTime(name, value string, unset int64) (int64, error) {
	if value == "" {
		return unset, nil
	}
	seconds, err := strconv.ParseInt(value, 10, 64)
	if err != nil || seconds < 0 {
		return 0, refuse(http.StatusBadRequest, "%s is %.40q: give a Unix time in whole seconds", name, value)
	}
	return seconds, nil
}
