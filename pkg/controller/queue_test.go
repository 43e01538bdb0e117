package controller

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/utils/clock"
	clocktesting "k8s.io/utils/clock/testing"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
)

func TestQueueOn_DelaysCountByTheClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		assert.Nil(t, queueOn(clock.RealClock{}), "controller-runtime makes its own queue")

		c := clocktesting.NewFakeClock(time.Now())
		queue := queueOn(c)("test", workqueue.DefaultTypedControllerRateLimiter[reconcile.Request]())
		t.Cleanup(queue.ShutDown)
		named := func(name string) reconcile.Request {
			return reconcile.Request{NamespacedName: types.NamespacedName{Name: name}}
		}
		queue.AddAfter(named("in an hour"), time.Hour)
		queue.AddAfter(named("just before"), time.Hour-1500*time.Millisecond)
		synctest.Wait()
		require.Equal(t, 3, c.Waiters(), "the queue waits by this clock, with one timer beside its two tickers")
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
