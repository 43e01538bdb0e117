package front

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"syscall"
	"time"

	"connectrpc.com/connect"
	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/processapi"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
)

func sizeOf(t *processapi.Terminal) *process.Size {
	if t == nil {
		return nil
	}
	return &process.Size{Columns: cmp.Or(t.Size.Cols, 80), Rows: cmp.Or(t.Size.Rows, 24)}
}

func endOf(exit process.Exit, outOfMemory bool) *processapi.EndEvent {
	end := &processapi.EndEvent{ExitCode: exit.Code, Exited: true, TimedOut: exit.TimedOut, OutOfMemory: outOfMemory}
	end.OutputMayBeMissing = exit.OutputOpen
	end.Status = fmt.Sprintf("exit status %d", exit.Code)
	if outOfMemory {
		end.Status += ": a process was killed at the sandbox's memory limit"
	}
	if exit.Code != 0 {
		end.Error = end.Status
	}
	return end
}

func dataOf(stream process.Stream, data []byte) processapi.Event {
	return processapi.Event{Data: map[string][]byte{streamNames[stream]: data}}
}

var streamNames = map[process.Stream]string{
	process.Stdout: processapi.Stdout, process.Stderr: processapi.Stderr, process.Terminal: processapi.PTY,
}

func (f *Front) start(ctx context.Context, request *connect.Request[processapi.StartRequest], stream *connect.ServerStream[processapi.Response]) error {
	in := request.Msg
	asked := process.Description{Program: in.Process.Cmd, Args: in.Process.Args, Env: in.Process.Envs, Dir: in.Process.Cwd, Tag: in.Tag}
	asked.Awaited = isE2B(ctx) && in.PTY == nil
	asked.LargeBuffer = in.LargeBuffer
	spec, err := e2bCommand(ctx, in.Process)
	if err != nil {
		return err
	}
	spec.Terminal = sizeOf(in.PTY)
	spec.Timeout = timeoutOf(in.TimeoutMs)
	spec.NotLeader = isE2B(ctx)
	spec.OpenInput = in.Stdin == nil || *in.Stdin
	// E2B's SDKs send Connect-Timeout-Ms by default, also for a server in the background. Programs written for E2B rely
	// on it ending only the process itself.
	spec.Deadline, _ = ctx.Deadline()
	p, reader, err := f.Processes.Start(spec, asked)
	if err != nil {
		return startError(spec.Cmd, filesOf(ctx).WithRemedy(err))
	}
	defer reader.Close()
	return f.follow(ctx, request.Header(), stream, p, reader, processapi.Event{Start: &processapi.StartEvent{PID: p.PID}})
}

// maxTimeoutMs is a year. It keeps a duration from overflowing.
const maxTimeoutMs = 365 * 24 * 3600 * 1000

func timeoutOf(milliseconds int64) time.Duration {
	return time.Duration(min(milliseconds, maxTimeoutMs)) * time.Millisecond
}

func (f *Front) attach(ctx context.Context, request *connect.Request[processapi.Request], stream *connect.ServerStream[processapi.Response]) error {
	p, err := f.find(request.Msg.Process)
	if err != nil {
		return err
	}
	offset := process.Unread
	if request.Msg.Offset != nil {
		offset = max(*request.Msg.Offset, 0)
	}
	reader := p.Attach(offset)
	defer reader.Close()
	first := []processapi.Event{{Start: &processapi.StartEvent{PID: p.PID}}}
	switch {
	case offset != process.Unread:
		first[0].Start = &processapi.StartEvent{PID: p.PID, Offset: reader.Start, Missed: reader.Missed, Backlog: reader.Backlog}
	case reader.Missed > 0: // E2B's events have no field for it
		notice := fmt.Appendf(nil, "[%d bytes of earlier output were dropped]\n", reader.Missed)
		first = append(first, dataOf(process.Stderr, notice))
	}
	return f.follow(ctx, request.Header(), stream, p, reader, first...)
}

const filterCutNotice = "Output may be missing, because a process that the command started was still running. " +
	"End the command with wait, or redirect that process's output."

// follow sends the first events, then a process's output, and then its end. Once the tool server shuts down it ends
// with an error instead, because an exit code would look like the command's own failure.
func (f *Front) follow(ctx context.Context, header http.Header, stream *connect.ServerStream[processapi.Response],
	p *process.Job, reader *process.Reader, first ...processapi.Event) error {
	ctx, cancel := f.whileServing(ctx)
	defer cancel(nil)
	send := func(event processapi.Event) error { return stream.Send(&processapi.Response{Event: event}) }
	for _, event := range first {
		if err := send(event); err != nil {
			return err
		}
	}
	sendChunk := func(chunk process.Chunk) error { return send(dataOf(chunk.Stream, chunk.Data)) }
	err := relay(ctx, header, reader.Next, sendChunk, func() error { return send(processapi.Event{KeepAlive: &struct{}{}}) })
	if f.Serving.Err() != nil && fromE2B(header) { // its older SDKs blame a timeout
		return fmt.Errorf("%w: the sandbox was killed, paused or restarted", ErrEnding)
	}
	if f.Serving.Err() != nil {
		return ErrEnding
	}
	if !errors.Is(err, io.EOF) {
		return err
	}
	if deadline, limited := ctx.Deadline(); limited && !time.Now().Before(deadline) { // the caller expects an error, and not the kill
		return context.DeadlineExceeded
	}
	exit := p.Exit()
	if fromE2B(header) && !p.HasTerminal() { // E2B's events have no field for a notice
		var notice string
		if exit.FilterCut {
			notice = filterCutNotice
		}
		if notice = f.addNotices(f.Template.AddFailure(notice)); notice != "" {
			_ = send(dataOf(process.Stderr, []byte(notice+"\n"))) // the next send fails too
		}
	}
	end := endOf(exit, exit.OutOfMemory())
	if !fromE2B(header) {
		end.Notice = f.addNotices("")
	}
	return send(processapi.Event{End: end})
}

func (f *Front) find(which processapi.Selector) (*process.Job, error) {
	if which.Tag != "" {
		return f.Processes.FindTag(which.Tag)
	}
	return f.Processes.Find(which.PID)
}

type processInfo struct {
	Config processapi.Config `json:"config"`
	PID    int               `json:"pid"`
	Tag    string            `json:"tag,omitempty"`
}

type processList struct {
	Processes []processInfo `json:"processes,omitempty"`
}

func (f *Front) listProcesses(context.Context, *empty) (*processList, error) {
	list := &processList{}
	for _, p := range f.Processes.Running() {
		config := processapi.Config{Cmd: p.Asked.Program, Args: p.Asked.Args, Envs: p.Asked.Env, Cwd: p.Asked.Dir}
		list.Processes = append(list.Processes, processInfo{Config: config, PID: p.PID, Tag: p.Asked.Tag})
	}
	return list, nil
}

func (f *Front) sendInput(ctx context.Context, in *processapi.Request) (*empty, error) {
	p, err := f.find(in.Process)
	if err != nil {
		return nil, err
	}
	return &empty{}, p.Write(ctx, slices.Concat(in.Input.Stdin, in.Input.PTY))
}

// streamedInput is a start, data or keep-alive message.
type streamedInput struct{ Start, Data *processapi.Request }

func (f *Front) streamInput(ctx context.Context, stream *connect.ClientStream[streamedInput]) (*empty, error) {
	var p *process.Job
	for stream.Receive() {
		var err error
		switch in := stream.Msg(); {
		case in.Start != nil:
			p, err = f.find(in.Start.Process)
		case in.Data != nil && p == nil:
			err = invalid("the first message must name the process")
		case in.Data != nil:
			err = p.Write(ctx, slices.Concat(in.Data.Input.Stdin, in.Data.Input.PTY))
		}
		if err != nil {
			return nil, rpcError(err)
		}
	}
	return &empty{}, stream.Err()
}

func (f *Front) closeInput(ctx context.Context, in *processapi.Request) (*empty, error) {
	p, err := f.find(in.Process)
	if err != nil {
		return nil, err
	}
	return &empty{}, p.CloseInput(ctx)
}

func (f *Front) resize(_ context.Context, in *processapi.Request) (*empty, error) {
	p, err := f.find(in.Process)
	if err != nil || in.PTY == nil {
		return &empty{}, err
	}
	return &empty{}, p.Resize(*sizeOf(in.PTY))
}

func (f *Front) sendSignal(_ context.Context, in *processapi.Request) (*empty, error) {
	var signal syscall.Signal
	switch given := in.Signal.(type) {
	case string:
		signal = unix.SignalNum(strings.TrimPrefix(given, "SIGNAL_"))
	case float64:
		signal = syscall.Signal(given)
	}
	if unix.SignalName(signal) == "" {
		return nil, invalid("the signal %.40q is not known: give a name such as SIGTERM", fmt.Sprint(in.Signal))
	}
	if signal == syscall.SIGKILL && process.KillOffender(in.Process.PID) {
		return &empty{}, nil
	}
	p, err := f.find(in.Process)
	if err != nil {
		return nil, err
	}
	err = p.Signal(signal)
	// A command that its deadline cut short has not finished, so a kill is meant for the rest of it.
	if errors.Is(err, process.ErrNotFound) && (in.Descendants || p.Expired()) {
		err = p.SignalDescendants(signal)
	}
	return &empty{}, err
}
