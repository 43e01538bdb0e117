package storeguard

import "github.com/altairalabs/omnia-sandboxes/internal/server/metrics"

var (
	confirmed = metrics.Gauge("store_confirmed_timestamp_seconds",
		"When this replica last found that etcd and the host's ConfigMap agree on which store this is, in seconds since the epoch.").WithLabelValues()
	failures = metrics.Counter("store_failures_total",
		"Failed requests for the store's mark, by party: etcd, or host for the host cluster.", "party")
)

func init() {
	// Each series exists from the start: otherwise rate() misses its first increase.
	for _, party := range []string{"etcd", "host"} {
		failures.WithLabelValues(party)
	}
}

func failed(party string) { failures.WithLabelValues(party).Inc() }
