package snapshotstore

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
)

// metrics name no namespace, because anybody may read them.
type metrics struct {
	registry  *prometheus.Registry
	orders    *prometheus.CounterVec
	bytes     *prometheus.CounterVec
	transfers prometheus.Gauge
}

func newMetrics() *metrics {
	m := &metrics{
		registry: prometheus.NewRegistry(),
		orders: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "sandbox_snapshot_store_orders_total",
			Help: "Orders that have ended, by order (take, restore or delete) and result (Done, or why it failed).",
		}, []string{"order", "result"}),
		bytes: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "sandbox_snapshot_store_transferred_bytes_total",
			Help: "Bytes that were moved by the orders that have ended, by order (take or restore).",
		}, []string{"order"}),
		transfers: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "sandbox_snapshot_store_transfers",
			Help: "Takes and restores that are running.",
		}),
	}
	m.registry.MustRegister(m.orders, m.bytes, m.transfers,
		collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return m
}
