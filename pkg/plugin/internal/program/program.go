// Package program connects the user's terminal or pipes to a program that a sandbox's tool server runs. The tool server
// keeps the program and its latest output, so the connection may break, and another process may take over.
package program

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"sync"
	"time"

	"connectrpc.com/connect"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/await"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/processapi"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/poll"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/terminal"
)

var (
	// ErrLost means that the sandbox no longer knows the program, because it has restarted.
	ErrLost = errors.New("the sandbox has restarted, and lost the program")
	// ErrNotStarted is part of the error for a command that the sandbox cannot run.
	ErrNotStarted = errors.New("the program did not start")
)

// State is what another process needs to take a program over.
type State struct {
	Command []string `json:"command"`
	// Terminal is true if the program has a terminal instead of pipes.
	Terminal bool `json:"terminal"`
	Started  bool `json:"started"`
	// Fed is true once the program may have got some of its standard input. InputSum is set once it has got all.
	Fed      bool   `json:"fed"`
	InputSum []byte `json:"inputSum"`
	// Interrupted is true if the user has pressed Ctrl-C, and the program has pipes.
	Interrupted bool `json:"interrupted"`
	// Modes maps each escape sequence by which the program has switched on a mode to the one that switches it off.
	Modes map[string]string `json:"modes"`
}

// IsCutShort reports whether the program was interrupted, or has got only a part of its input.
func (s *State) IsCutShort() bool { return s.Interrupted || s.Fed && s.InputSum == nil }

// Program is the one program of a sandbox.
type Program struct {
	genericiooptions.IOStreams
	*State
	// Save stores the State.
	Save       func() error
	Input      *terminal.Input
	ToolServer http.RoundTripper
	// HasEnded reports whether the sandbox is known to be gone.
	HasEnded func(context.Context) bool
	// Timeout is how long Run tries to connect again.
	Timeout time.Duration
	Clock   clock.Clock
	// Dropped is how many bytes of output Run has left out, because the sandbox no longer had them.
	Dropped int64

	offset    int64 // of the next output
	feeding   bool
	feeder    sync.WaitGroup
	failingAt time.Time // zero while there is a connection
}

// Run starts the program unless it has been started, and stays connected until it exits.
func (p *Program) Run(ctx context.Context) (exit *processapi.EndEvent, err error) {
	ctx, abort := context.WithCancelCause(ctx)
	wasFed := p.Fed
	defer func() {
		abort(nil)
		p.feeder.Wait()
		if exit != nil && p.InputSum == nil { // it has not waited for the rest of this process's input
			p.Fed = wasFed
		}
	}()
	if !p.Terminal && terminal.Width(p.ErrOut) >= 0 {
		defer fmt.Fprint(p.ErrOut, plainText)
	}
	progress := terminal.NewProgress(p.ErrOut)
	defer progress.Show("")
	for {
		exit, err = p.follow(ctx, abort, progress)
		switch {
		case exit != nil, errors.Is(err, ErrLost), errors.Is(err, ErrNotStarted):
			return exit, err
		case ctx.Err() != nil:
			return nil, context.Cause(ctx)
		case p.failingAt.IsZero():
			p.failingAt = p.Clock.Now()
		case p.HasEnded(ctx) || p.Clock.Since(p.failingAt) >= p.Timeout:
			return nil, fmt.Errorf("the sandbox cannot be reached: %w", err)
		default:
			progress.Show("Connecting again: " + err.Error())
		}
		_ = await.Timer(ctx, p.Clock.After(poll.Interval)) // the next attempt notices the end of ctx
	}
}

// Interrupt does what Ctrl-C does to a local program.
func (p *Program) Interrupt(ctx context.Context) error {
	p.Interrupted = true
	return errors.Join(p.Save(), p.call(ctx, "SendSignal", processapi.Request{Signal: "SIGINT"}))
}

// follow copies the program's output for as long as one connection lasts. abort ends Run.
func (p *Program) follow(run context.Context, abort context.CancelCauseFunc,
	progress *terminal.Progress) (*processapi.EndEvent, error) {
	ctx, cancel := context.WithCancel(run)
	defer cancel()
	stream, err := p.attach(ctx)
	if err != nil {
		return nil, err
	}
	progress.Show("")
	p.failingAt = time.Time{}
	start := stream.Msg().Event.Start
	p.offset = start.Offset
	out := p.Out
	if p.Terminal && terminal.IsInteractive(p.In, p.Out) {
		s, err := p.openScreen(ctx, start.Backlog)
		if err != nil {
			abort(err)
			return nil, err
		}
		defer s.close()
		out = s
	} else {
		p.Dropped += start.Missed
	}
	if !p.Terminal && !p.feeding {
		p.feeding = true
		p.feeder.Go(func() { p.feed(run, abort) })
	}
	for stream.Receive() {
		e := stream.Msg().Event
		if e.End != nil {
			return e.End, nil
		}
		for name, data := range e.Data { // an event has the data of one stream
			to := out
			if name == processapi.Stderr {
				to = p.ErrOut
			}
			if err := p.deliver(to, data); err != nil {
				abort(err)
			}
		}
	}
	return nil, brokenOff(stream)
}

func (p *Program) deliver(to io.Writer, data []byte) (err error) {
	if len(data) > 0 {
		p.offset += int64(len(data))
		_, err = to.Write(data)
	}
	return err
}

// attach returns the program's events.
func (p *Program) attach(ctx context.Context) (*events, error) {
	request := processapi.Request{Process: processapi.Selector{Tag: tag}, Offset: &p.offset}
	stream, err := p.open(ctx, "Connect", request)
	if isAnswer(err, connect.CodeNotFound) {
		if p.Started {
			return nil, ErrLost
		}
		stream, err = p.start(ctx)
	}
	if err != nil || p.Started {
		return stream, err
	}
	p.Started = true
	return stream, p.Save()
}

func (p *Program) start(ctx context.Context) (*events, error) {
	request := processapi.StartRequest{
		Process: processapi.Config{Cmd: p.Command[0], Args: p.Command[1:]}, Tag: tag, LargeBuffer: !p.Terminal,
	}
	if p.Terminal {
		request.PTY = ptyOf(sizeOf(p.Out))
		// Images seldom have the terminfo entry of the user's own terminal.
		request.Process.Envs = map[string]string{"TERM": "xterm-256color", "COLORTERM": os.Getenv("COLORTERM")}
	}
	stream, err := p.open(ctx, "Start", request)
	if refusal, ok := errors.AsType[*connect.Error](err); ok && isAnswer(err, connect.CodeInvalidArgument) {
		return nil, fmt.Errorf("%w: %s", ErrNotStarted, refusal.Message())
	}
	return stream, err
}

// isAnswer reports whether the tool server itself has answered with this code.
func isAnswer(err error, code connect.Code) bool {
	return connect.IsWireError(err) && connect.CodeOf(err) == code
}

func brokenOff(stream *events) error { return cmp.Or(stream.Err(), io.ErrUnexpectedEOF) }
