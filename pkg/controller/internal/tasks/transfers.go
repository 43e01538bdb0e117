package tasks

import (
	"context"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
)

// TransferAttempt gives an order once. It is called again unless it succeeds or returns a *lifecycle.TransferFailure. Tenants
// read the text of its error.
type TransferAttempt func(ctx context.Context, progress func(bytes int64)) (lifecycle.Transfer, error)

// Transfers has at most one transfer for each object of a controller, and queues the object when its transfer changes. The
// zero value is ready once the controller has called Start.
type Transfers struct {
	tasks Table[any, lifecycle.Transfer]
}

// Start is a source of the controller.
func (t *Transfers) Start(ctx context.Context, queue workqueue.TypedRateLimitingInterface[reconcile.Request]) error {
	return t.tasks.Start(ctx, queue)
}

// Get returns the state of an object's transfer; nil unless it has one that was started with an equal purpose.
func (t *Transfers) Get(object types.NamespacedName, purpose any) *lifecycle.Transfer {
	state := t.tasks.Get(object, purpose)
	if state == nil {
		return nil
	}
	transfer := state.Result
	transfer.Waiting = state.Waiting
	transfer.Done = state.Done
	transfer.Failure = state.Failure
	return &transfer
}

// Run starts a transfer in place of any that the object has.
func (t *Transfers) Run(object types.NamespacedName, purpose any, attempt TransferAttempt) {
	t.tasks.Run(object, purpose, func(ctx context.Context, report func(lifecycle.Transfer)) (lifecycle.Transfer, error) {
		return attempt(ctx, func(bytes int64) { report(lifecycle.Transfer{Bytes: bytes}) })
	})
}

// Forget cancels an object's transfer, if it has one.
func (t *Transfers) Forget(object types.NamespacedName) { t.tasks.Forget(object) }
