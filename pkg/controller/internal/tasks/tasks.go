// Package tasks runs a controller's calls to other programs in the background, because they outlast a reconcile. Tasks
// end with the leader's term, and nothing about them is stored.
package tasks

import (
	"context"
	"errors"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/await"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

// progressDelay is how long progress may go unreported. Most tasks end sooner, and cost no write for it.
const progressDelay = time.Second

var retryBackoff = wait.Backoff{Duration: 50 * time.Millisecond, Factor: 2, Jitter: 0.5, Steps: 6, Cap: 2 * time.Second}

// Failure is an error after which a task is not tried again.
type Failure = lifecycle.TransferFailure

// Attempt tries a task once. It is called again unless it succeeds or returns a *Failure. Tenants read the text of its
// error.
type Attempt[Result any] func(ctx context.Context, progress func(Result)) (Result, error)

// None is the result of a task that only succeeds or fails.
type None struct{}

// Call returns the Attempt of a task without a result.
func Call(call func(context.Context) error) Attempt[None] {
	return func(ctx context.Context, _ func(None)) (None, error) { return None{}, call(ctx) }
}

// State is how far a task has got.
type State[Result any] struct {
	// Result is the progress of the current attempt until the task is done.
	Result Result
	// Waiting is the error of the last attempt, if another attempt follows.
	Waiting string
	// Done means that the task has succeeded, and Failure that it never will.
	Done    bool
	Failure *Failure
}

// Table has at most one task for each object of a controller, and queues the object when its task changes. A task's
// Input identifies what it was started for. The zero value is ready once the controller has called Start.
type Table[Input comparable, Result any] struct {
	ctx   context.Context
	queue workqueue.TypedRateLimitingInterface[reconcile.Request]

	mu    sync.Mutex
	tasks map[types.NamespacedName]*task[Input, Result]
}

type task[Input comparable, Result any] struct {
	input  Input
	cancel context.CancelFunc
	state  State[Result]
}

// Start makes the Table a source of the controller.
func (t *Table[I, R]) Start(ctx context.Context, queue workqueue.TypedRateLimitingInterface[reconcile.Request]) error {
	t.ctx = ctx
	t.queue = queue
	t.tasks = map[types.NamespacedName]*task[I, R]{}
	return nil
}

// Get returns the state of an object's task, or nil unless it has one that was started for this input.
func (t *Table[I, R]) Get(object types.NamespacedName, input I) *State[R] {
	t.mu.Lock()
	defer t.mu.Unlock()
	if found := t.tasks[object]; found != nil && found.input == input {
		return new(found.state)
	}
	return nil
}

// Run starts a task in place of any that the object has.
func (t *Table[I, R]) Run(object types.NamespacedName, input I, attempt Attempt[R]) {
	t.Forget(object)
	ctx, cancel := context.WithCancel(t.ctx)
	started := &task[I, R]{input: input, cancel: cancel}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.tasks[object] = started
	go retry(ctx, attempt, func(state State[R]) { t.report(object, started, state) })
}

// Forget cancels an object's task, if it has one.
func (t *Table[I, R]) Forget(object types.NamespacedName) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if found := t.tasks[object]; found != nil {
		found.cancel()
		delete(t.tasks, object)
	}
}

func (t *Table[I, R]) report(object types.NamespacedName, of *task[I, R], state State[R]) {
	t.mu.Lock()
	of.state = state
	t.mu.Unlock()
	request := reconcile.Request{NamespacedName: object}
	if state.Done || state.Failure != nil {
		setup.Enqueue(t.queue, setup.HighPriority, request)
		return
	}
	t.queue.AddAfter(request, progressDelay)
}

func retry[R any](ctx context.Context, attempt Attempt[R], report func(State[R])) {
	for backoff := retryBackoff; ; {
		result, err := attempt(ctx, func(progress R) { report(State[R]{Result: progress}) })
		failure, isFinal := errors.AsType[*Failure](err)
		switch {
		case ctx.Err() != nil:
			return
		case err == nil:
			report(State[R]{Result: result, Done: true})
			return
		case isFinal:
			report(State[R]{Failure: failure})
			return
		}
		report(State[R]{Waiting: err.Error()})
		if await.Timer(ctx, time.After(backoff.Step())) != nil { // the machine's clock, as for the connections
			return
		}
	}
}
