package snapshotstore

import (
	"context"
	"errors"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
)

// explain returns what the server, and so a tenant, is told about a failed order. The text of an error that is not a
// snapshotapi.Error may name an address, a bucket or a credential, so only the log gets it.
func (s *store) explain(ctx context.Context, err error) *snapshotapi.Error {
	failure, ok := errors.AsType[*snapshotapi.Error](err)
	if ok && failure.Cause != snapshotapi.Interrupted {
		return failure
	}
	if ctx.Err() != nil {
		return cancellation(ctx)
	}
	if ok {
		return failure
	}
	switch cause := s.storage.cause(err); cause {
	case snapshotapi.Full:
		return snapshotapi.Errorf(cause, "the snapshot store is full: delete snapshots, or ask for more storage")
	case snapshotapi.Interrupted:
		return snapshotapi.Errorf(cause, "the storage of the snapshot store is unavailable: try again later")
	default:
		return snapshotapi.Errorf(cause,
			"the snapshot store cannot use its storage: check the log of Deployment %s", snapshotapi.StoreName)
	}
}

// cancellation returns why an order's context has ended.
func cancellation(ctx context.Context) *snapshotapi.Error {
	if reason, ok := errors.AsType[*snapshotapi.Error](context.Cause(ctx)); ok {
		return reason
	}
	return snapshotapi.Errorf(snapshotapi.Interrupted, "the order was cancelled")
}
