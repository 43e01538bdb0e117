package front

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/processapi"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/filesystem"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
)

const (
	// runProcedure is ours. Its request is one message followed by the raw input, so Connect's library cannot serve it.
	runProcedure = "/process.Process/Run"
	maxInput     = 256 << 20
	maxTail      = 16 << 20
	// tailPiece is how much of a tail one event has.
	tailPiece = 32 << 10
)

var errInputTooLarge = invalid("the standard input is larger than %d MiB: upload it as a file", maxInput>>20)

type runRequest struct {
	Process processapi.Config
	// TimeoutMs is nil for the class's default, and zero for none.
	TimeoutMs *int64
	// TailBytes, unless it is zero, withholds the output, and sends only this much of each stream at the end.
	TailBytes int64
}

func (in *runRequest) validate() error {
	switch {
	case in.Process.Cmd == "" && len(in.Process.Args) == 0:
		return invalid("process has neither cmd nor args: give a program, or arguments for the shell")
	case in.TimeoutMs != nil && *in.TimeoutMs < 0:
		return invalid("timeoutMs is negative: give 0 for no limit, or leave it out for the default")
	case in.TailBytes < 0 || in.TailBytes > maxTail:
		return invalid("tailBytes must be between 0 and %d: give 0 to get all output", maxTail)
	}
	return nil
}

// run runs a command in the foreground: it ends with its request, and is in no table.
func (f *Front) run(w http.ResponseWriter, r *http.Request) {
	events := newEventStream(w, keepAliveInterval(r.Header))
	events.end(f.serveRun(r, events))
}

func (f *Front) serveRun(r *http.Request, events *eventStream) error {
	var in runRequest
	messageSize, err := readMessage(r.Body, &in)
	if err != nil {
		return err
	}
	if r.ContentLength-messageSize > maxInput {
		return errInputTooLarge
	}
	// All input is read before any other refusal, because clients do not look for an answer while they send.
	var input filesystem.Buffer
	defer input.Close()
	inputSize, err := readInput(r.Body, &input)
	if err != nil {
		return err
	}
	if err := in.validate(); err != nil {
		return err
	}
	spec := process.Spec{Timeout: f.DefaultTimeout}
	if spec.Cmd, err = plainCommand(runnerOf(r.Context()), in.Process); err != nil {
		return err
	}
	if in.TimeoutMs != nil {
		spec.Timeout = timeoutOf(*in.TimeoutMs)
	}
	if inputSize > 0 {
		spec.Stdin = input.Section(0, inputSize)
	}
	return f.runCommand(r.Context(), spec, in.TailBytes, events)
}

func readInput(body io.Reader, to *filesystem.Buffer) (size int64, _ error) {
	if _, err := body.Read(nil); errors.Is(err, io.EOF) { // most commands have none, and need no buffer for the copy
		return 0, nil
	}
	size, err := io.Copy(io.NewOffsetWriter(to, 0), io.LimitReader(body, maxInput+1))
	if err != nil {
		return 0, fmt.Errorf("receiving the standard input: %w", err)
	}
	if size > maxInput {
		return 0, errInputTooLarge
	}
	return size, nil
}

func (f *Front) runCommand(ctx context.Context, spec process.Spec, tailBytes int64, events *eventStream) error {
	if f.Serving.Err() != nil {
		return ErrEnding
	}
	ctx, cancel := f.whileServing(ctx)
	defer cancel(nil)
	tails := [...]tail{process.Stdout: {size: tailBytes}, process.Stderr: {size: tailBytes}}
	defer tails[process.Stdout].buffer.Close()
	defer tails[process.Stderr].buffer.Close()
	spec.Output = func(stream process.Stream, data []byte) {
		if err := tails[stream].write(events, stream, data); err != nil {
			cancel(err)
		}
	}
	p, err := f.Runner.Start(spec)
	if err != nil {
		return startError(spec.Cmd, filesOf(ctx).WithRemedy(err))
	}
	events.start(p.PID)
	exit := p.Wait(ctx)
	if f.Serving.Err() != nil { // the command may have failed because another was killed first
		cancel(ErrEnding)
	}
	if ctx.Err() != nil {
		return fmt.Errorf("the command was killed and may have run in part: %w", context.Cause(ctx))
	}
	outOfMemory, notice := f.Memory.Report(exit)
	end := endOf(exit, outOfMemory)
	end.Notice = f.addNotices(f.Template.AddFailure(notice))
	for stream := range tails {
		if err := tails[stream].sendTo(events, process.Stream(stream)); err != nil {
			return err
		}
		end.Truncated = end.Truncated || tails[stream].written > tailBytes
	}
	events.send(processapi.Event{End: end})
	return nil
}

// tail keeps the last size bytes of a stream, in a ring. With the size zero, it sends all output at once.
type tail struct {
	buffer        filesystem.Buffer
	size, written int64
}

func (t *tail) write(events *eventStream, stream process.Stream, data []byte) error {
	for t.size > 0 && len(data) > 0 {
		offset := t.written % t.size
		n, full := t.buffer.WriteAt(data[:min(int64(len(data)), t.size-offset)], offset)
		t.written += int64(n)
		data = data[n:]
		if full != nil { // A full /tmp must not end the command, so the caller gets more than it has asked for.
			if err := t.sendTo(events, stream); err != nil {
				return err
			}
			t.size = 0
		}
	}
	if len(data) > 0 {
		events.send(dataOf(stream, data))
	}
	return nil
}

func (t *tail) sendTo(events *eventStream, stream process.Stream) error {
	piece := make([]byte, min(t.written, tailPiece))
	for next := max(t.written-t.size, 0); next < t.written; {
		offset := next % t.size
		length := min(t.written-next, t.size-offset, tailPiece)
		if _, err := io.ReadFull(t.buffer.Section(offset, offset+length), piece[:length]); err != nil {
			return fmt.Errorf("reading the command's output: %w", err)
		}
		events.send(dataOf(stream, piece[:length]))
		next += length
	}
	return nil
}
