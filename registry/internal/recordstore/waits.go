package recordstore

import (
	"context"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/fairshare"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
)

// MaxWaiting is how many calls may wait for records of one kind in one replica. Further ones are answered at once.
const MaxWaiting = 40

// Waits is the state of the calls that wait for records of one kind.
type Waits struct {
	Clock   clock.Clock
	Waiting *fairshare.Limit[string] // by namespace
	Closing chan struct{}
}

func NewWaits(clock clock.Clock) Waits {
	return Waits{Clock: clock, Waiting: fairshare.New[string](MaxWaiting), Closing: make(chan struct{})}
}

// Close ends every wait, so that its caller asks another replica. It is called once.
func (w Waits) Close() { close(w.Closing) }

// Await is WatchUntil for a call that counts against MaxWaiting.
func Await[T metav1.Object](ctx context.Context, in *REST, w Waits, record T, longest time.Duration,
	wanted func(T) bool) T {
	if wanted(record) || longest == 0 || !w.Waiting.Take(record.GetNamespace()) {
		return record
	}
	defer w.Waiting.Return(record.GetNamespace())
	return WatchUntil(ctx, in, w, record, longest, wanted)
}

// WatchUntil returns the record once it is as wanted, or as it was last seen. It never fails, because the caller must
// learn the name of what it has started.
func WatchUntil[T metav1.Object](ctx context.Context, in *REST, w Waits, record T, longest time.Duration,
	wanted func(T) bool) T {
	named := restutil.ListWatch(in, fields.OneTermEqualSelector("metadata.name", record.GetName()))
	events, err := named.WatchWithContext(ByServer(ctx, in), metav1.ListOptions{ResourceVersion: "0"})
	if err != nil {
		return record
	}
	defer restutil.StopWatch(events)
	timer := w.Clock.NewTimer(longest)
	defer timer.Stop()
	for !wanted(record) {
		select {
		case event := <-events.ResultChan(): // it is closed when ctx ends
			changed, ok := event.Object.(T)
			if !ok || changed.GetUID() != record.GetUID() || event.Type == watch.Deleted {
				return record
			}
			record = changed
		case <-timer.C():
			return record
		case <-w.Closing:
			return record
		}
	}
	return record
}
