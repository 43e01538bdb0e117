package program

import (
	"context"
	"fmt"

	"connectrpc.com/connect"

	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/poll"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/terminal"
)

// feed copies standard input to a program with pipes, and then closes its input. A terminal is not read, because a
// program that finds a pipe may wait for its end.
func (p *Program) feed(ctx context.Context, abort context.CancelCauseFunc) {
	var err error
	if terminal.Width(p.In) < 0 && !p.FedAll {
		err = p.eachInput(ctx, func(chunk []byte) error {
			if !p.Fed {
				p.Fed = true
				_ = p.Save() // it only decides about a warning
			}
			return p.send(ctx, chunk) // never twice, because the data of a failed call may have arrived
		})
	}
	readsNoMore := isAnswer(err, connect.CodeNotFound) || isAnswer(err, connect.CodeFailedPrecondition)
	if err != nil && !readsNoMore {
		abort(fmt.Errorf("the program has only a part of its input, so start it again with --new: %w", err))
		return
	}
	p.FedAll = true
	if err := p.Save(); err != nil {
		abort(err)
	}
	for p.call(ctx, "CloseStdin", message{}) != nil && poll.Sleep(ctx, p.Clock, poll.Interval) == nil {
	}
}

// forwardKeys drops the keys that cannot be sent. The user sees that they have had no effect.
func (p *Program) forwardKeys(ctx context.Context) {
	_ = p.eachInput(ctx, func(keys []byte) error {
		_ = p.send(ctx, keys)
		return nil
	})
}

// eachInput passes on standard input until it ends, or ctx does.
func (p *Program) eachInput(ctx context.Context, use func([]byte) error) error {
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case chunk, open := <-p.Input.Chunks():
			if !open {
				return p.Input.Err
			}
			if err := use(append(chunk, p.Input.Buffered()...)); err != nil {
				return err
			}
		}
	}
}

func (p *Program) send(ctx context.Context, data []byte) error {
	return p.call(ctx, "SendInput", message{"input": message{"stdin": data}})
}
