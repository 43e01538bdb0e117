package snapshotstore

import (
	"context"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/klog/v2"
	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
)

// The times between two checks of a bucket. Services charge for each request.
const (
	unreadyInterval = 5 * time.Second
	failingInterval = 30 * time.Second
	healthyInterval = 5 * time.Minute
)

// bucketMonitor decides when a store on S3 is ready, and reports whether its bucket accepts writes.
type bucketMonitor struct {
	bucket   *bucket
	clock    clock.Clock
	writable prometheus.Gauge
	wake     chan struct{}
	// ready is false until the store can serve some orders, so that a wrong setting stops a rollout. It stays true in a
	// later outage, because each order can then report what is wrong.
	ready atomic.Bool
	// problem holds a string, which is empty if the last check passed. Anybody may read it, so it does not quote S3.
	problem atomic.Value
}

func newBucketMonitor(b *bucket, clock clock.Clock) *bucketMonitor {
	m := &bucketMonitor{
		bucket: b,
		clock:  clock,
		writable: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "sandbox_snapshot_store_bucket_writable",
			Help: "1 if the S3 bucket accepted the last test write, and otherwise 0.",
		}),
		wake: make(chan struct{}, 1),
	}
	m.problem.Store("the bucket has not been reached yet")
	return m
}

// run checks the bucket until ctx ends.
func (m *bucketMonitor) run(ctx context.Context) {
	for ctx.Err() == nil {
		interval := m.check(ctx)
		select {
		case <-ctx.Done():
		case <-m.wake:
		case <-m.clock.After(wait.Jitter(interval, 0.1)): // replicas that check together abort each other's uploads
		}
	}
}

// checkSoon requests a check, unless the bucket is already known to fail.
func (m *bucketMonitor) checkSoon() {
	if m.problem.Load() != "" {
		return
	}
	select {
	case m.wake <- struct{}{}:
	default:
	}
}

// check returns the time until the next check.
func (m *bucketMonitor) check(ctx context.Context) time.Duration {
	if !m.ready.Load() {
		if err := m.bucket.tryReading(ctx); err != nil {
			m.recordFailure(ctx, err, "the bucket cannot be read")
			return unreadyInterval
		}
	}
	err := m.bucket.tryWriting(ctx)
	if err == nil {
		m.writable.Set(1)
		m.problem.Store("")
		m.ready.Store(true)
		return healthyInterval
	}
	switch m.bucket.cause(err) {
	case snapshotapi.Full:
		m.recordFailure(ctx, err, "the bucket is full")
	case snapshotapi.StoreFailed:
		m.recordFailure(ctx, err, "the bucket refuses writes")
	default:
		m.recordFailure(ctx, err, "the bucket is unavailable for writes")
	}
	if !m.ready.Load() && !m.bucket.hasObjects(ctx) {
		return unreadyInterval
	}
	// Suspended sandboxes must still resume, and only deletes can make space.
	m.ready.Store(true)
	return failingInterval
}

func (m *bucketMonitor) recordFailure(ctx context.Context, err error, problem string) {
	if ctx.Err() != nil {
		return
	}
	klog.FromContext(ctx).Error(err, "No snapshot can be taken; check the --s3 flags, the credentials, the bucket's "+
		"permissions and free space, and that the NetworkPolicy sandbox-snapshot-store allows its port",
		"problem", problem)
	m.writable.Set(0)
	m.problem.Store(problem)
}

// ServeHTTP serves snapshotapi.BucketPath. It does not call S3, because its callers are not authenticated.
func (m *bucketMonitor) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	if problem := m.problem.Load().(string); problem != "" {
		http.Error(w, problem, http.StatusServiceUnavailable)
	}
}
