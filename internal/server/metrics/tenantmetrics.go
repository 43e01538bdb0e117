package metrics

import (
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/component-base/metrics"
)

// This file has the metrics for each namespace, and bounds the number of namespaces in the labels of all such metrics.

const (
	// TenantLabel is not "namespace", which Prometheus sets to that of the server's pod.
	TenantLabel = "sandbox_namespace"

	// MaxNamespaces is how many namespaces have their own series. The others share those of OtherTenants.
	MaxNamespaces = 1000
	OtherTenants  = "(other)"
	// retention is for how long a namespace keeps its series after the last call of ForTenant.
	retention = time.Hour
)

var (
	Refusals = counter("refusals_total", "Acquires that were refused, by reason.", "reason")
	// QueueTimeouts, and the counters after it, have no other label.
	QueueTimeouts  = counter("queue_timeouts_total", "Claims that failed because they were Queued for too long.")
	SandboxSeconds = counter("sandbox_seconds_total", "Seconds for which sandboxes had a pod that had been ready.")
	CPUSeconds     = counter("reserved_cpu_seconds_total", "Those seconds, multiplied by each pod's CPU request.")
	MemorySeconds  = counter("reserved_memory_byte_seconds_total", "Those seconds, multiplied by each pod's memory request.")

	Waiters = Gauge("namespace_waiting_acquires", "Acquires that wait in this replica.", TenantLabel)

	counters = []*metrics.CounterVec{Refusals, QueueTimeouts, SandboxSeconds, CPUSeconds, MemorySeconds}
	known    = labels{lastSeen: map[string]time.Time{}, forget: deleteSeries}
)

func counter(name, help string, labels ...string) *metrics.CounterVec {
	return Counter("namespace_"+name, help, append([]string{TenantLabel}, labels...)...)
}

func deleteSeries(namespace string) {
	Waiters.DeletePartialMatch(prometheus.Labels{TenantLabel: namespace})
	for _, c := range counters {
		c.DeletePartialMatch(prometheus.Labels{TenantLabel: namespace})
	}
}

// ForTenant returns the value of TenantLabel for a namespace.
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
