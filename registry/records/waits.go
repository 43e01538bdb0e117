package records

import (
	"context"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/pkg/fairshare"
	"github.com/altairalabs/omnia-sandboxes/registry/watching"
)

// maxWaiting is how many calls may wait for records of one kind in one replica. Further ones are answered at once.
const maxWaiting = 40

// waits is the state of the calls that wait for records of one kind.
type waits struct {
	clock   clock.Clock
	waiting *fairshare.Limit[string] // by namespace
	closing chan struct{}
}

func newWaits(clock clock.Clock) waits {
	return waits{clock: clock, waiting: fairshare.New[string](maxWaiting), closing: make(chan struct{})}
}

// Close ends every wait, so that its caller asks another replica. It is called once.
func (w waits) Close() { close(w.closing) }

// await is watchUntil for a call that counts against maxWaiting.
func await[T metav1.Object](ctx context.Context, in *REST, w waits, record T, longest time.Duration, wanted func(T) bool) T {
	if wanted(record) || longest == 0 || !w.waiting.Take(record.GetNamespace()) {
		return record
	}
	defer w.waiting.Return(record.GetNamespace())
	return watchUntil(ctx, in, w, record, longest, wanted)
}

// watchUntil returns the record once it is as wanted, or as it was last seen. It never fails, because the caller must
// learn the name of what it has started.
func watchUntil[T metav1.Object](ctx context.Context, in *REST, w waits, record T, longest time.Duration, wanted func(T) bool) T {
	named := watching.Objects(in, fields.OneTermEqualSelector("metadata.name", record.GetName()))
	events, err := named.WatchWithContext(in.own(ctx), metav1.ListOptions{ResourceVersion: "0"})
	if err != nil {
		return record
	}
	defer watching.Stop(events)
	timer := w.clock.NewTimer(longest)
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
		case <-w.closing:
			return record
		}
	}
	return record
}
