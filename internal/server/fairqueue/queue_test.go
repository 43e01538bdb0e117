package fairqueue

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/utils/clock"
	clocktesting "k8s.io/utils/clock/testing"
	"sigs.k8s.io/controller-runtime/pkg/controller/priorityqueue"
	"sigs.k8s.io/controller-runtime/pkg/metrics"
)

const high, normal, low = 100, 0, -100

// testQueue has items such as "a/1", where "a" is the namespace.
type testQueue struct {
	*Queue[string]
	t *testing.T
}

func backoff() workqueue.TypedRateLimiter[string] {
	return workqueue.NewTypedItemExponentialFailureRateLimiter[string](time.Second, time.Minute)
}

func newQueueOn(t *testing.T, c clock.WithTicker, name string) testQueue {
	namespaceOf := func(item string) string { return strings.Split(item, "/")[0] }
	q := New(Config[string]{Name: name, NamespaceOf: namespaceOf, Backoff: backoff(), Clock: c})
	t.Cleanup(q.ShutDown)
	return testQueue{q, t}
}

func newQueue(t *testing.T) testQueue { return newQueueOn(t, clock.RealClock{}, "") }

func (q testQueue) put(priority int, items ...string) {
	q.AddWithOpts(priorityqueue.AddOpts{Priority: &priority}, items...)
}

func backlog(namespace string, size int) (items []string) {
	for i := range size {
		items = append(items, fmt.Sprintf("%s/%d", namespace, i))
	}
	return items
}

// take gives an item to each of so many workers, which keep them.
func (q testQueue) take(workers int) (items []string) {
	q.t.Helper()
	for range workers {
		require.Positive(q.t, q.Len(), "after %v", items)
		item, _, _ := q.GetWithPriority()
		items = append(items, item)
	}
	return items
}

// work lets one worker finish so many items.
func (q testQueue) work(count int) (items []string) {
	q.t.Helper()
	for range count {
		item := q.take(1)[0]
		q.Done(item)
		items = append(items, item)
	}
	return items
}

func TestNamespaces_TakeTurns_AndKeepTheirOwnOrder(t *testing.T) {
	q := newQueue(t)
	q.put(normal, backlog("a", 5000)...)
	q.put(normal, backlog("b", 2)...)
	q.put(normal, "c/0")

	assert.Equal(t, []string{"a/0", "b/0", "c/0", "a/1", "b/1", "a/2", "a/3"}, q.work(7))
	assert.Equal(t, 4996, q.LenOf("a"))
	assert.Zero(t, q.LenOf("b"))
}

func TestANamespaceThatIsAlone_GetsAllWorkers(t *testing.T) {
	q := newQueue(t)
	q.put(normal, backlog("a", 100)...)
	assert.Equal(t, backlog("a", 32), q.take(32))
}

func TestBesideABacklog_OfAnyPriority_AnotherNamespaceGetsTheNextFreeWorker(t *testing.T) {
	for _, ofBacklog := range []int{high, normal, low} {
		for _, ofOther := range []int{high, normal, low} {
			q := newQueue(t)
			q.put(ofBacklog, backlog("a", 5000)...)
			running := q.take(8)
			q.put(ofOther, "b/0")

			q.Done(running[0])

			assert.Equal(t, []string{"b/0"}, q.take(1), "priority %d beside a backlog of %d", ofOther, ofBacklog)
		}
	}
}

func TestANamespaceWhoseWorkHangs_GetsNoWorkerBack_WhileAnotherNeedsIt(t *testing.T) {
	q := newQueue(t)
	q.put(normal, backlog("slow", 100)...)
	running := q.take(2)
	q.put(normal, backlog("quick", 50)...)

	q.Done(running[0])

	assert.Equal(t, backlog("quick", 50), q.work(50))
	assert.Equal(t, []string{"slow/2"}, q.take(1))
}

func TestTwoBacklogs_ShareTheWorkersEqually(t *testing.T) {
	q := newQueue(t)
	q.put(normal, backlog("a", 100)...)
	running := q.take(8)
	q.put(normal, backlog("b", 100)...)

	for _, item := range running {
		q.Done(item)
		running = append(running[1:], q.take(1)...)
	}

	assert.ElementsMatch(t, append(backlog("b", 4), "a/8", "a/9", "a/10", "a/11"), running)
}

func TestAHigherPriority_DoesNotWaitForATurnOfEveryNamespace(t *testing.T) {
	q := newQueue(t)
	for i := range 1000 {
		q.put(low, fmt.Sprintf("listed-%d/0", i))
	}
	q.put(normal, "new/0")
	q.put(high, "revoked/0")

	assert.Equal(t, []string{"revoked/0", "new/0", "listed-0/0"}, q.take(3))
}

// controller-runtime's queue is the oracle.
func TestWithinANamespace_TheOrderIsThatOfControllerRuntime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newQueue(t)
		oracle := priorityqueue.New("", func(o *priorityqueue.Opts[string]) { o.RateLimiter = backoff() })
		defer oracle.ShutDown()
		random := rand.New(rand.NewPCG(1, 2))
		items := backlog("a", 30)
		for step := range 5000 {
			if random.IntN(3) > 0 {
				opts := priorityqueue.AddOpts{Priority: &[]int{high, normal, low}[random.IntN(3)]}
				item := items[random.IntN(len(items))]
				q.AddWithOpts(opts, item)
				oracle.AddWithOpts(opts, item)
			}
			require.Equal(t, oracle.Len(), q.Len(), "step %d", step)
			if q.Len() == 0 || random.IntN(2) == 0 {
				continue
			}
			want, wantPriority, _ := oracle.GetWithPriority()
			got, priority, _ := q.GetWithPriority()
			require.Equal(t, want, got, "step %d", step)
			require.Equal(t, wantPriority, priority, "step %d", step)
			oracle.Done(want)
			q.Done(got)
		}
	})
}

func TestAnItemThatIsAddedWhileItRuns_ComesAgainAfterwards_WithItsHighestPriority(t *testing.T) {
	q := newQueue(t)
	q.put(normal, "a/0")
	q.take(1)
	q.put(high, "a/0")
	q.put(low, "a/0")
	require.Zero(t, q.Len())
	q.put(normal, "a/1")

	q.Done("a/0")

	item, priority, _ := q.GetWithPriority()
	assert.Equal(t, "a/0", item)
	assert.Equal(t, high, priority)
	assert.Equal(t, 1, q.Len())
}

// withClocks runs a test with the machine's clock and with a fake one. pass lets time pass.
func withClocks(t *testing.T, test func(t *testing.T, q testQueue, pass func(time.Duration))) {
	run := func(t *testing.T, c clock.WithTicker) {
		test(t, newQueueOn(t, c, ""), func(d time.Duration) {
			c.Sleep(d)
			synctest.Wait()
		})
	}
	synctest.Test(t, func(t *testing.T) { run(t, clock.RealClock{}) })
	synctest.Test(t, func(t *testing.T) { run(t, clocktesting.NewFakeClock(time.Now())) })
}

func TestDelays_TheShortestCounts_WithTheHighestPriority(t *testing.T) {
	withClocks(t, func(t *testing.T, q testQueue, pass func(time.Duration)) {
		q.AddWithOpts(priorityqueue.AddOpts{After: time.Hour, Priority: new(high)}, "a/0")
		q.AddAfter("a/0", time.Minute)
		q.AddAfter("a/0", 2*time.Minute)

		pass(time.Minute - time.Millisecond)
		require.Zero(t, q.Len())
		pass(time.Millisecond)
		require.Equal(t, 1, q.Len())
		item, priority, _ := q.GetWithPriority()
		q.Done(item)
		pass(time.Hour)

		assert.Equal(t, high, priority)
		assert.Zero(t, q.Len())
	})
}

func TestAnItemThatIsDone_LeavesNothingBehind_AlthoughItHadADelay(t *testing.T) {
	withClocks(t, func(t *testing.T, q testQueue, pass func(time.Duration)) {
		q.AddAfter("a/delayed-first", time.Hour)
		q.Add("a/delayed-first")
		q.Add("b/delayed-last")
		q.AddAfter("b/delayed-last", time.Hour)

		q.work(2)

		for _, kept := range []any{q.delayed, q.order.requested, q.order.running, q.order.waiting} {
			assert.Empty(t, kept)
		}
		pass(time.Hour)
		assert.Zero(t, q.Len())
	})
}

func TestBackoff_Grows_UntilItIsForgotten(t *testing.T) {
	withClocks(t, func(t *testing.T, q testQueue, pass func(time.Duration)) {
		for _, want := range []time.Duration{time.Second, 2 * time.Second, 4 * time.Second} {
			q.AddRateLimited("a/0")
			pass(want - time.Millisecond)
			require.Zero(t, q.Len())
			pass(time.Millisecond)
			q.work(1)
		}
		assert.Equal(t, 3, q.NumRequeues("a/0"))
		q.Forget("a/0")
		assert.Zero(t, q.NumRequeues("a/0"))
	})
}

func TestShutDown_GetReturnsWhatWasReady_ButAControllerGetsNothing(t *testing.T) {
	withClocks(t, func(t *testing.T, q testQueue, _ func(time.Duration)) {
		q.put(normal, backlog("a", 3)...)
		q.AddAfter("a/delayed", time.Hour)

		q.ShutDown()
		q.AddAfter("a/late", time.Hour)

		item, shutdown := q.Get()
		assert.Equal(t, "a/0", item)
		assert.False(t, shutdown)
		_, _, shutdown = q.GetWithPriority()
		assert.True(t, shutdown)
		assert.Zero(t, q.Len(), "or its depth would stay in the metrics")
		assert.Empty(t, q.delayed)
	})
}

func TestManyWorkers_NeverShareAnItem_AndMissNoChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		type object struct{ workers, version, seen atomic.Int32 }
		q := newQueue(t)
		items := append(backlog("a", 20), backlog("b", 3)...)
		objects := map[string]*object{}
		for _, item := range items {
			objects[item] = &object{}
		}
		var producers sync.WaitGroup
		for range 8 {
			go func() {
				for item, _, down := q.GetWithPriority(); !down; item, _, down = q.GetWithPriority() {
					o := objects[item]
					assert.EqualValues(t, 1, o.workers.Add(1))
					o.seen.Store(o.version.Load())
					q.AddAfter(item, time.Hour)
					o.workers.Add(-1)
					q.Done(item)
				}
			}()
			producers.Go(func() {
				for range 5000 {
					item := items[rand.IntN(len(items))]
					objects[item].version.Add(1)
					q.put(rand.IntN(3), item)
				}
			})
		}
		producers.Wait()
		synctest.Wait()
		for item, o := range objects {
			assert.Equal(t, o.version.Load(), o.seen.Load(), item)
		}
	})
}

func TestMetrics_AreThoseOfTheControllers(t *testing.T) {
	name := fmt.Sprint("test-", rand.Int())
	q := newQueueOn(t, clock.RealClock{}, name)
	q.put(normal, backlog("a", 3)...)
	q.work(1)
	q.AddAfter("b/0", time.Hour)

	families, err := metrics.Registry.Gather()
	require.NoError(t, err)
	got := map[string]float64{}
	for _, family := range families {
		for _, m := range family.GetMetric() {
			labels := m.GetLabel()
			if len(labels) > 0 && labels[0].GetName() == "controller" && labels[0].GetValue() == name {
				got[family.GetName()] = m.GetGauge().GetValue() + m.GetCounter().GetValue()
			}
		}
	}
	assert.Subset(t, got, map[string]float64{
		"workqueue_depth": 2, "workqueue_adds_total": 3, "workqueue_retries_total": 1,
		"workqueue_queue_duration_seconds": 0, "workqueue_longest_running_processor_seconds": 0,
	})
}
