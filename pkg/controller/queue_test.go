package controller

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/utils/clock"
	clocktesting "k8s.io/utils/clock/testing"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

func TestQueueOn_DelaysCountByTheClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clocktesting.NewFakeClock(time.Now())
		queue := queueOn(c)("test", workqueue.DefaultTypedControllerRateLimiter[reconcile.Request]())
		t.Cleanup(queue.ShutDown)
		named := func(name string) reconcile.Request {
			return reconcile.Request{NamespacedName: types.NamespacedName{Name: name}}
		}
		queue.AddAfter(named("in an hour"), time.Hour)
		queue.AddAfter(named("just before"), time.Hour-1500*time.Millisecond)
		synctest.Wait()
		c.Step(time.Hour - time.Second)
		synctest.Wait()
		first, _ := queue.Get()
		assert.Equal(t, named("just before"), first)
		assert.Zero(t, queue.Len(), "a second too early")
		c.Step(time.Second)
		synctest.Wait()
		assert.Equal(t, 1, queue.Len())
	})
}

func TestController_BesideAnotherNamespacesBacklog_ARequestGetsTheNextFreeWorker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const workers, backlog = 8, 500
		started, finish := make(chan string, backlog+1), make(chan struct{})
		options := setup.Clusters{NewQueue: queueOn(clock.RealClock{})}.Options(workers)
		options.SkipNameValidation = new(true)
		options.Reconciler = reconcile.Func(func(ctx context.Context, r reconcile.Request) (reconcile.Result, error) {
			started <- r.String()
			select {
			case <-finish:
			case <-ctx.Done():
			}
			return reconcile.Result{}, nil
		})
		c, err := controller.NewUnmanaged("turns", options)
		require.NoError(t, err)
		queues := make(chan queue, 1)
		require.NoError(t, c.Watch(source.Func(func(_ context.Context, q queue) error {
			queues <- q
			return nil
		})))
		go func() { assert.NoError(t, c.Start(t.Context())) }()
		q := <-queues

		for i := range backlog {
			setup.Enqueue(q, setup.HighPriority, setup.Named("crowd", fmt.Sprint(i))...)
		}
		for range workers {
			require.Contains(t, <-started, "crowd/", "alone, it gets all workers")
		}
		setup.Enqueue(q, setup.NormalPriority, setup.Named("neighbour", "one")...)

		finish <- struct{}{}
		assert.Equal(t, "neighbour/one", <-started)
	})
}
