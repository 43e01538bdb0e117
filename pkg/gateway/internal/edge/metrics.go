package edge

import (
	"net/http"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

// The metrics of requests, for all gateways of this process.
var (
	Requests = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "sandbox_omnia_gateway_requests_total", Help: "HTTP requests, by their status.",
	}, []string{"code"})
	InFlight = prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "sandbox_omnia_gateway_requests_in_flight", Help: "HTTP requests that are not answered yet.",
	})
)

// Counted adds the requests of a handler to the metrics.
func Counted(serve http.HandlerFunc) http.Handler {
	return promhttp.InstrumentHandlerInFlight(InFlight, promhttp.InstrumentHandlerCounter(Requests, serve))
}
