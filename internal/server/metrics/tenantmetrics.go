package metrics

import (
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/component-base/metrics"
	"k8s.io/component-base/metrics/legacyregistry"
)

// This file has the metrics for each namespace, and bounds the number of namespaces in the labels of all such metrics.

const (
	// TenantPrefix begins the name of each metric.
	TenantPrefix = "sandbox_omnia_namespace_"
	// TenantLabel is not "namespace", which Prometheus sets to that of the server's pod.
	TenantLabel = "sandbox_namespace"

	// MaxNamespaces is how many namespaces have their own series. The others share those of Others.
	MaxNamespaces = 1000
	OtherTenants  = "(other)"
	// retention is for how long a namespace keeps its series after the last call of For.
	retention = time.Hour
)

var (
	Refusals = counter("refusals_total", "Acquires that were refused, by reason.", "reason")
	// QueueTimeouts, and the counters after it, have no other label.
	QueueTimeouts  = counter("queue_timeouts_total", "Claims that failed because they were Queued for too long.")
	SandboxSeconds = counter("sandbox_seconds_total", "Seconds for which sandboxes had a pod that had been ready.")
	CPUSeconds     = counter("reserved_cpu_seconds_total", "Those seconds, multiplied by each pod's CPU request.")
	MemorySeconds  = counter("reserved_memory_byte_seconds_total", "Those seconds, multiplied by each pod's memory request.")

	Waiters = metrics.NewGaugeVec(&metrics.GaugeOpts{
		Name: TenantPrefix + "waiting_acquires", Help: "Acquires that wait in this replica.", StabilityLevel: metrics.ALPHA,
	}, []string{TenantLabel})

	counters = []*metrics.CounterVec{Refusals, QueueTimeouts, SandboxSeconds, CPUSeconds, MemorySeconds}
	known    = labels{lastSeen: map[string]time.Time{}, forget: deleteSeries}
)

func counter(name, help string, labels ...string) *metrics.CounterVec {
	options := &metrics.CounterOpts{Name: TenantPrefix + name, Help: help, StabilityLevel: metrics.ALPHA}
	return metrics.NewCounterVec(options, append([]string{TenantLabel}, labels...))
}

func init() {
	legacyregistry.MustRegister(Waiters)
	for _, c := range counters {
		legacyregistry.MustRegister(c)
	}
}

func deleteSeries(namespace string) {
	Waiters.DeletePartialMatch(prometheus.Labels{TenantLabel: namespace})
	for _, c := range counters {
		c.DeletePartialMatch(prometheus.Labels{TenantLabel: namespace})
	}
}

// ForTenant returns the value of Label for a namespace.
func ForTenant(namespace string) string { return known.of(namespace, time.Now()) }

// labels knows the namespaces that have their own series.
type labels struct {
	mu       sync.Mutex
	lastSeen map[string]time.Time
	sweptAt  time.Time
	forget   func(namespace string)
}

func (l *labels) of(namespace string, now time.Time) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Sub(l.sweptAt) > time.Minute {
		l.sweep(now)
	}
	if _, has := l.lastSeen[namespace]; !has && len(l.lastSeen) >= MaxNamespaces {
		return OtherTenants
	}
	l.lastSeen[namespace] = now
	return namespace
}

func (l *labels) sweep(now time.Time) {
	l.sweptAt = now
	for namespace, at := range l.lastSeen {
		if now.Sub(at) > retention {
			delete(l.lastSeen, namespace)
			l.forget(namespace)
		}
	}
}
