package front

import (
	"context"

	"connectrpc.com/connect"
)

// explainTooLarge is an interceptor for Start. Connect refuses a message above maxMessage as resource_exhausted, which
// E2B's SDKs report as a rate limit, with the advice to try again.
type explainTooLarge struct {
	connect.Interceptor // its other methods are not called for a streaming handler
}

func (explainTooLarge) WrapStreamingHandler(next connect.StreamingHandlerFunc) connect.StreamingHandlerFunc {
	return func(ctx context.Context, conn connect.StreamingHandlerConn) error {
		return next(ctx, explainingConn{conn})
	}
}

type explainingConn struct{ connect.StreamingHandlerConn }

func (c explainingConn) Receive(message any) error {
	err := c.StreamingHandlerConn.Receive(message)
	if connect.CodeOf(err) != connect.CodeResourceExhausted {
		return err
	}
	const remedy = "pass long text through stdin or a file"
	return rpcError(invalid("the command and its variables have more than %d MiB: %s", maxMessage>>20, remedy))
}
