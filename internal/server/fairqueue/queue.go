// Package fairqueue has a work queue in which namespaces take turns, so that the backlog of one does not hold up the
// others. A namespace that is alone gets all workers, in the order of controller-runtime's priority queue.
//
// The queue never takes a worker back. Whoever uses it must keep the work on one item short.
package fairqueue

import (
	"sync"
	"time"

	"k8s.io/client-go/util/workqueue"
	"k8s.io/utils/clock"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/controller/priorityqueue"
)

// Config configures a Queue.
type Config[T comparable] struct {
	// Name is the queue's name in the metrics of the controllers. Without a name, it has no metrics.
	Name        string
	NamespaceOf func(T) string
	Backoff     workqueue.TypedRateLimiter[T]
	Clock       clock.WithTicker
}

// Queue holds each item once, with the highest priority and the shortest delay that it was added with.
type Queue[T comparable] struct {
	config  Config[T]
	order   *order[T]
	ready   *workqueue.Typed[T]
	retries workqueue.CounterMetric // nil without a name

	mu      sync.Mutex
	delayed map[T]*delay
}

var _ priorityqueue.PriorityQueue[string] = &Queue[string]{}

type delay struct {
	until    time.Time
	priority int
	cancel   func()
}

// New returns an empty queue.
func New[T comparable](config Config[T]) *Queue[T] {
	q := &Queue[T]{config: config, order: newOrder(config.NamespaceOf), delayed: map[T]*delay{}}
	metrics := controllerMetrics()
	q.ready = workqueue.NewTypedWithConfig(workqueue.TypedQueueConfig[T]{
		Name: config.Name, MetricsProvider: metrics, Clock: config.Clock, Queue: q.order,
	})
	if config.Name != "" {
		q.retries = metrics.NewRetriesMetric(config.Name)
	}
	return q
}

// controllerMetrics returns the metrics of controller-runtime's queues, which it exposes only as a default option.
// client-go's default would be the registry of the API server.
var controllerMetrics = sync.OnceValue(func() workqueue.MetricsProvider {
	var defaults *priorityqueue.Opts[string]
	priorityqueue.New("", func(opts *priorityqueue.Opts[string]) { defaults = opts }).ShutDown()
	return defaults.MetricProvider
})

// AddWithOpts adds items.
func (q *Queue[T]) AddWithOpts(opts priorityqueue.AddOpts, items ...T) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.ready.ShuttingDown() {
		return
	}
	for _, item := range items {
		after := opts.After
		if opts.RateLimited {
			if backoff := q.config.Backoff.When(item); after == 0 || backoff < after {
				after = backoff
			}
		}
		if after > 0 && q.retries != nil {
			q.retries.Inc()
		}
		q.add(item, ptr.Deref(opts.Priority, 0), after)
	}
}

// add replaces the item's delay, if it has one. client-go's delaying queue would keep that, and so remember each
// deleted claim until its idle timeout.
func (q *Queue[T]) add(item T, priority int, after time.Duration) {
	now := q.config.Clock.Now()
	if earlier := q.delayed[item]; earlier != nil {
		earlier.cancel()
		delete(q.delayed, item)
		priority = max(priority, earlier.priority)
		after = min(after, earlier.until.Sub(now))
	}
	if after <= 0 || q.order.isRequested(item) {
		q.order.request(item, priority)
		q.ready.Add(item)
		return
	}
	d := &delay{until: now.Add(after), priority: priority}
	d.cancel = afterFunc(q.config.Clock, after, func() { q.expire(item, d) })
	q.delayed[item] = d
}

func (q *Queue[T]) expire(item T, d *delay) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.delayed[item] == d {
		q.add(item, d.priority, 0)
	}
}

// afterFunc is time.AfterFunc for any clock.
func afterFunc(c clock.Clock, after time.Duration, f func()) (cancel func()) {
	if _, isReal := c.(clock.RealClock); isReal { // it needs no goroutine for each of thousands of claims
		timer := time.AfterFunc(after, f)
		return func() { timer.Stop() }
	}
	timer := c.NewTimer(after)
	cancelled := make(chan struct{})
	go func() {
		select {
		case <-timer.C():
			f()
		case <-cancelled:
			timer.Stop()
		}
	}()
	return func() { close(cancelled) }
}

// Add adds an item with the priority 0.
func (q *Queue[T]) Add(item T) { q.AddWithOpts(priorityqueue.AddOpts{}, item) }

// AddAfter adds an item after a delay.
func (q *Queue[T]) AddAfter(item T, after time.Duration) {
	q.AddWithOpts(priorityqueue.AddOpts{After: after}, item)
}

// AddRateLimited adds an item after its backoff.
func (q *Queue[T]) AddRateLimited(item T) {
	q.AddWithOpts(priorityqueue.AddOpts{RateLimited: true}, item)
}

// Get waits for the next item. After ShutDown, it still returns the items that were ready.
func (q *Queue[T]) Get() (item T, shutdown bool) { return q.ready.Get() }

// GetWithPriority is Get for a controller. After ShutDown it drops the remaining items, because the next leader lists
// them again.
func (q *Queue[T]) GetWithPriority() (item T, priority int, shutdown bool) {
	for {
		item, shutdown = q.Get()
		if shutdown {
			return item, 0, true
		}
		if !q.ShuttingDown() {
			return item, q.order.runsWith(item), false
		}
		q.Done(item)
	}
}

// Done ends the work on an item. Until then, no other worker gets it.
func (q *Queue[T]) Done(item T) {
	q.order.finish(item)
	q.ready.Done(item)
}

// Len returns how many items a worker could get now.
func (q *Queue[T]) Len() int { return q.ready.Len() }

// LenOf is Len for one namespace.
func (q *Queue[T]) LenOf(namespace string) int { return q.order.lenOf(namespace) }

// Forget resets an item's backoff.
func (q *Queue[T]) Forget(item T) { q.config.Backoff.Forget(item) }

// NumRequeues returns how often an item was added with a backoff since Forget.
func (q *Queue[T]) NumRequeues(item T) int { return q.config.Backoff.NumRequeues(item) }

// ShutDown drops the delayed items, and ignores all that are added later.
func (q *Queue[T]) ShutDown() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.ready.ShutDown()
	for _, d := range q.delayed {
		d.cancel()
	}
	clear(q.delayed)
}

// ShutDownWithDrain is ShutDown, and then waits until no worker has an item.
func (q *Queue[T]) ShutDownWithDrain() {
	q.ShutDown()
	q.ready.ShutDownWithDrain()
}

// ShuttingDown reports whether ShutDown was called.
func (q *Queue[T]) ShuttingDown() bool { return q.ready.ShuttingDown() }
