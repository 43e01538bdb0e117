package program

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"

	"connectrpc.com/connect"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/await"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/processapi"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/poll"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/terminal"
)

// feed copies standard input to a program with pipes, unless an earlier process has, and then closes its input.
func (p *Program) feed(ctx context.Context, abort context.CancelCauseFunc) {
	if !p.Fed && p.InputSum == nil {
		sum, err := p.readInput(ctx, func(chunk []byte) error {
			if !p.Fed {
				p.Fed = true
				if err := p.Save(); err != nil {
					return err
				}
			}
			return p.send(ctx, chunk) // never twice, because the data of a failed call may have arrived
		})
		readsNoMore := isAnswer(err, connect.CodeNotFound) || isAnswer(err, connect.CodeFailedPrecondition)
		if err == nil || readsNoMore {
			p.InputSum = sum
			err = p.Save()
		}
		if err != nil {
			abort(fmt.Errorf("the program has only a part of its input, so run the command again: %w", err))
			return
		}
	}
	for p.call(ctx, "CloseStdin", processapi.Request{}) != nil && await.Timer(ctx, p.Clock.After(poll.Interval)) == nil {
	}
}

// CheckInput fails if the program has got other input than this process has, so that its result would be a wrong one.
func (p *Program) CheckInput(ctx context.Context) error {
	if p.InputSum == nil {
		return nil
	}
	sum, err := p.readInput(ctx, func([]byte) error { return nil })
	if err == nil && !bytes.Equal(sum, p.InputSum) {
		return errors.New("a run of this command waits, but has got other input: add --new to start another")
	}
	return err
}

// readInput returns the checksum of standard input. A terminal counts as empty, because a program that finds a pipe
// may wait for its end.
func (p *Program) readInput(ctx context.Context, use func([]byte) error) (sum []byte, err error) {
	hash := sha256.New()
	if terminal.Width(p.In) < 0 {
		err = p.eachInput(ctx, func(chunk []byte) error {
			hash.Write(chunk)
			return use(chunk)
		})
	}
	return hash.Sum(nil), err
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
	return p.call(ctx, "SendInput", processapi.Request{Input: processapi.Input{Stdin: data}})
}
