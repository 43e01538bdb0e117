package metrics

import (
	"k8s.io/component-base/metrics"
	"k8s.io/component-base/metrics/legacyregistry"
)

// prefix begins the name of each of the server's own metrics.
const prefix = "sandbox_omnia_"

func register[T metrics.Registerable](metric T) T {
	legacyregistry.MustRegister(metric)
	return metric
}

// Counter returns a counter that is already registered. Its name gets the server's prefix.
func Counter(name, help string, labels ...string) *metrics.CounterVec {
	return register(metrics.NewCounterVec(&metrics.CounterOpts{Name: prefix + name, Help: help}, labels))
}

// Gauge is like Counter.
func Gauge(name, help string, labels ...string) *metrics.GaugeVec {
	return register(metrics.NewGaugeVec(&metrics.GaugeOpts{Name: prefix + name, Help: help}, labels))
}

// Histogram is like Counter.
func Histogram(name, help string, buckets []float64, labels ...string) *metrics.HistogramVec {
	options := &metrics.HistogramOpts{Name: prefix + name, Help: help, Buckets: buckets}
	return register(metrics.NewHistogramVec(options, labels))
}

// Desc describes a metric that a collector computes for each scrape. Its name gets the server's prefix.
func Desc(name, help string, labels ...string) *metrics.Desc {
	return metrics.NewDesc(prefix+name, help, labels, nil, metrics.ALPHA, "")
}
