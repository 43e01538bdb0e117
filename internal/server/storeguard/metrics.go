package storeguard

import (
	"k8s.io/component-base/metrics"
	"k8s.io/component-base/metrics/legacyregistry"
)

var (
	confirmed = metrics.NewGauge(&metrics.GaugeOpts{
		Namespace: "sandbox_omnia", Subsystem: "store", Name: "confirmed_timestamp_seconds",
		Help:           "When this replica last found that etcd and the host's ConfigMap agree on which store this is, in seconds since the epoch.",
		StabilityLevel: metrics.ALPHA,
	})
	failures = metrics.NewCounterVec(&metrics.CounterOpts{
		Namespace: "sandbox_omnia", Subsystem: "store", Name: "failures_total",
		Help:           "Failed requests for the store's mark, by party: etcd, or host for the host cluster.",
		StabilityLevel: metrics.ALPHA,
	}, []string{"party"})
)

func init() {
	legacyregistry.MustRegister(confirmed, failures)
	// Each series exists from the start: otherwise rate() misses its first increase.
	for _, party := range []string{"etcd", "host"} {
		failures.WithLabelValues(party)
	}
}

func failed(party string) { failures.WithLabelValues(party).Inc() }
