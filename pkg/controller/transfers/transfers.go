// Package transfers runs a controller's orders to the snapshot store, and its calls to a tool server, in the background,
// because they outlast a reconcile. They end with the leader's term, and nothing of them is stored.
package transfers

import (
	"context"
	"errors"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/altairalabs/omnia-sandboxes/pkg/controller/setup"
	"github.com/altairalabs/omnia-sandboxes/pkg/lifecycle"
)

// progressDelay is how long progress may go unreported. Most transfers end sooner, and cost no write for it.
const progressDelay = time.Second

var retryBackoff = wait.Backoff{Duration: 50 * time.Millisecond, Factor: 2, Jitter: 0.5, Steps: 6, Cap: 2 * time.Second}

// Attempt gives an order once. It is called again unless it succeeds or returns a *lifecycle.TransferFailure. Tenants
// read the text of its error.
type Attempt func(ctx context.Context, progress func(bytes int64)) (lifecycle.Transfer, error)

// Table has at most one transfer for each object of a controller, and queues the object when its transfer changes. The
// zero value is ready once the controller has called Start.
type Table struct {
	ctx   context.Context
	queue workqueue.TypedRateLimitingInterface[reconcile.Request]

	mu   sync.Mutex
	jobs map[types.NamespacedName]*job
}

type job struct {
	purpose any
	cancel  context.CancelFunc
	state   lifecycle.Transfer
}

// Start is a source of the controller.
func (t *Table) Start(ctx context.Context, queue workqueue.TypedRateLimitingInterface[reconcile.Request]) error {
	t.ctx = ctx
	t.queue = queue
	t.jobs = map[types.NamespacedName]*job{}
	return nil
}

// Get returns the state of an object's transfer; nil unless it has one that was started with an equal purpose.
func (t *Table) Get(object types.NamespacedName, purpose any) *lifecycle.Transfer {
	t.mu.Lock()
	defer t.mu.Unlock()
	if j := t.jobs[object]; j != nil && j.purpose == purpose {
		return new(j.state)
	}
	return nil
}

// Run starts a transfer in place of any that the object has.
func (t *Table) Run(object types.NamespacedName, purpose any, attempt Attempt) {
	t.Forget(object)
	ctx, cancel := context.WithCancel(t.ctx)
	j := &job{purpose: purpose, cancel: cancel}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.jobs[object] = j
	go t.run(ctx, reconcile.Request{NamespacedName: object}, j, attempt)
}

// Forget cancels an object's transfer, if it has one.
func (t *Table) Forget(object types.NamespacedName) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if j := t.jobs[object]; j != nil {
		j.cancel()
		delete(t.jobs, object)
	}
}

func (t *Table) run(ctx context.Context, request reconcile.Request, j *job, attempt Attempt) {
	report := func(state lifecycle.Transfer) {
		t.mu.Lock()
		j.state = state
		t.mu.Unlock()
		if state.Done || state.Failure != nil {
			setup.Enqueue(t.queue, setup.HighPriority, request)
			return
		}
		t.queue.AddAfter(request, progressDelay)
	}
	for backoff := retryBackoff; ; {
		state, err := attempt(ctx, func(bytes int64) { report(lifecycle.Transfer{Bytes: bytes}) })
		failure, isFinal := errors.AsType[*lifecycle.TransferFailure](err)
		switch {
		case ctx.Err() != nil:
			return
		case err == nil:
			state.Done = true
			report(state)
			return
		case isFinal:
			report(lifecycle.Transfer{Failure: failure})
			return
		}
		report(lifecycle.Transfer{Waiting: err.Error()})
		select {
		case <-time.After(backoff.Step()): // the machine's clock, as for the connections
		case <-ctx.Done():
			return
		}
	}
}
