// Package tenants has the leader measure what each namespace uses, for the metrics. It writes no object.
package tenants

import (
	"context"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/types"
	toolscache "k8s.io/client-go/tools/cache"
	"k8s.io/component-base/metrics"
	"k8s.io/klog/v2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/manager"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/accounting"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	servermetrics "github.com/altairalabs/omnia-sandboxes/internal/server/metrics"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

// interval is how far the counters lag behind a sandbox that does not change.
const interval = 10 * time.Second

var (
	sandboxesDesc  = describe("sandboxes", "Sandboxes by phase, including those of pools and agent sessions.", "phase")
	queueDepthDesc = describe("queue_depth", "Claims that are Queued.")
	queueAgeDesc   = describe("queue_oldest_age_seconds", "The age of the oldest Queued claim; 0 if there is none.")

	gauges = setup.NewGauges(sandboxesDesc, queueDepthDesc, queueAgeDesc)

	// fromCache lists objects that belong to the cache, without waiting for the controllers' own writes.
	fromCache = []client.ListOption{client.UnsafeDisableDeepCopy, client.DisableReadYourWritesConsistency}
)

func describe(name, help string, labels ...string) *metrics.Desc {
	labels = append([]string{servermetrics.TenantLabel}, labels...)
	return servermetrics.Desc("namespace_"+name, help, labels...)
}

type meter struct{ setup.Clusters }

// Add adds the measurements to the manager.
func Add(to setup.Clusters) error {
	m := meter{to}
	if err := to.Manager.Add(manager.RunnableFunc(m.countUse)); err != nil {
		return err
	}
	return to.Manager.Add(gauges.CountedBy(m.collect))
}

// countUse advances the counters for as long as this replica leads.
func (m meter) countUse(ctx context.Context) error {
	l := &ledger{clock: m.Clock, charge: charge, open: map[types.UID]*reservation{}}
	informer, err := m.Own.Cache.GetInformer(ctx, &v1alpha1.Sandbox{})
	if err != nil {
		return fmt.Errorf("following Sandboxes for the metrics: %w", err)
	}
	observe := func(object any, exists bool) {
		if lost, ok := object.(toolscache.DeletedFinalStateUnknown); ok {
			object = lost.Obj
		}
		if s, ok := object.(*v1alpha1.Sandbox); ok {
			l.observe(s, exists)
		}
	}
	// The informer ends with this replica's term, and so does the handler.
	_, err = informer.AddEventHandler(toolscache.ResourceEventHandlerFuncs{
		AddFunc:    func(object any) { observe(object, true) },
		UpdateFunc: func(_, object any) { observe(object, true) },
		DeleteFunc: func(object any) { observe(object, false) },
	})
	if err != nil {
		return fmt.Errorf("following Sandboxes for the metrics: %w", err)
	}
	defer l.settleAll()
	ticker := time.NewTicker(interval) // only the ledger's clock affects the amounts
	defer ticker.Stop()
	for {
		m.startSeries(ctx)
		select {
		case <-ticker.C:
			l.settleAll()
		case <-ctx.Done():
			return nil
		}
	}
}

func charge(namespace string, size accounting.Size, period time.Duration) {
	label, seconds := servermetrics.ForTenant(namespace), period.Seconds()
	servermetrics.SandboxSeconds.WithLabelValues(label).Add(seconds)
	servermetrics.CPUSeconds.WithLabelValues(label).Add(seconds * size.CPU)
	servermetrics.MemorySeconds.WithLabelValues(label).Add(seconds * float64(size.MemoryBytes))
}

// startSeries gives each namespace with an AgentRuntime its counters, because Prometheus does not see an increase from
// no series to the first value.
func (m meter) startSeries(ctx context.Context) {
	var runtimes omniav1alpha1.AgentRuntimeList
	if err := m.Host.List(ctx, &runtimes, fromCache...); err != nil {
		return // the cluster may lack the CRD, which others report
	}
	for i := range runtimes.Items {
		namespace := runtimes.Items[i].Namespace
		charge(namespace, accounting.Size{}, 0)
		servermetrics.QueueTimeouts.WithLabelValues(servermetrics.ForTenant(namespace))
	}
}

func (m meter) collect(set setup.SetGauge) {
	for _, count := range []func(setup.SetGauge) error{m.countSandboxes, m.countQueues} {
		if err := count(set); err != nil {
			klog.Background().Error(err, "Listing objects for the metrics of namespaces")
		}
	}
}

func (m meter) countSandboxes(set setup.SetGauge) error {
	var all v1alpha1.SandboxList
	err := m.Own.List(context.Background(), &all, fromCache...)
	counts := map[[2]string]float64{}
	for _, s := range setup.Pointers(all.Items) {
		counts[[2]string{servermetrics.ForTenant(s.Namespace), string(s.Status.Phase)}]++
	}
	for labels, count := range counts {
		set(sandboxesDesc, count, labels[:]...)
	}
	return err
}

func (m meter) countQueues(set setup.SetGauge) error {
	var all v1alpha1.SandboxClaimList
	err := m.Own.List(context.Background(), &all, fromCache...)
	type queue struct {
		depth  float64
		oldest time.Duration
	}
	queues := map[string]queue{}
	for _, claim := range setup.Pointers(all.Items) {
		label := servermetrics.ForTenant(claim.Namespace)
		q := queues[label]
		if claim.Status.Phase == v1alpha1.PhaseQueued {
			q.depth++
			if asked := lifecycle.AskedAt(claim); !asked.IsZero() {
				q.oldest = max(q.oldest, m.Clock.Since(asked))
			}
		}
		queues[label] = q
	}
	for label, q := range queues {
		set(queueDepthDesc, q.depth, label)
		set(queueAgeDesc, q.oldest.Seconds(), label)
	}
	return err
}
