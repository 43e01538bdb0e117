package gateway

import (
	"net/http"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

const metricsPrefix = "sandbox_omnia_gateway_"

var (
	calls = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: metricsPrefix + "calls_total", Help: "Calls that needed a sandbox, by why they ended: Answered, Cancelled, or the reason of a refusal.",
	}, []string{"method", "reason"})
	callDuration = prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name: metricsPrefix + "call_duration_seconds", Help: "How long a call took, with the wait for its sandbox and the tool's own time.",
		Buckets: prometheus.ExponentialBuckets(0.0025, 3, 13),
	}, []string{"method"})
	requests     = prometheus.NewCounterVec(prometheus.CounterOpts{Name: metricsPrefix + "requests_total", Help: "HTTP requests, by their status."}, []string{"code"})
	inFlight     = prometheus.NewGauge(prometheus.GaugeOpts{Name: metricsPrefix + "requests_in_flight", Help: "HTTP requests that are not answered yet."})
	openSessions = prometheus.NewGauge(prometheus.GaugeOpts{Name: metricsPrefix + "sessions", Help: "MCP sessions that are kept with sandboxes."})
)

// Metrics are those of all gateways of this process.
func Metrics() []prometheus.Collector {
	return []prometheus.Collector{calls, callDuration, requests, inFlight, openSessions}
}

// counted adds the requests of a handler to the metrics.
func counted(serve http.HandlerFunc) http.Handler {
	return promhttp.InstrumentHandlerInFlight(inFlight, promhttp.InstrumentHandlerCounter(requests, serve))
}
