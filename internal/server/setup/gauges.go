package setup

import (
	"context"
	"sync/atomic"

	"k8s.io/component-base/metrics"
	"k8s.io/component-base/metrics/legacyregistry"
	"sigs.k8s.io/controller-runtime/pkg/manager"
)

// Gauges are counted whenever the metrics are scraped. Only the leader has them, so that a sum over all replicas is right.
type Gauges struct {
	metrics.BaseStableCollector
	descs []*metrics.Desc
	count atomic.Pointer[func(SetGauge)] // nil on the other replicas
}

// SetGauge gives the value of one series.
type SetGauge func(desc *metrics.Desc, value float64, labels ...string)

// NewGauges registers gauges. It is called once, although a process may build its controllers several times.
func NewGauges(descs ...*metrics.Desc) *Gauges {
	g := &Gauges{descs: descs}
	legacyregistry.CustomMustRegister(g)
	return g
}

// CountedBy has the gauges counted by this function for as long as it runs. A manager runs it while its replica is the leader.
func (g *Gauges) CountedBy(count func(SetGauge)) manager.RunnableFunc {
	return func(ctx context.Context) error {
		g.count.Store(&count)
		<-ctx.Done()
		g.count.CompareAndSwap(&count, nil)
		return nil
	}
}

// DescribeWithStability describes the metrics.
func (g *Gauges) DescribeWithStability(ch chan<- *metrics.Desc) {
	for _, desc := range g.descs {
		ch <- desc
	}
}

// CollectWithStability counts them.
func (g *Gauges) CollectWithStability(ch chan<- metrics.Metric) {
	if count := g.count.Load(); count != nil {
		(*count)(func(desc *metrics.Desc, value float64, labels ...string) {
			ch <- metrics.NewLazyConstMetric(desc, metrics.GaugeValue, value, labels...)
		})
	}
}
