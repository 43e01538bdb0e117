package process

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

var (
	// ErrNoInput means that a process was started without an input, or that its input is closed.
	ErrNoInput = errors.New("its input is closed: start it with stdin set to true, and write before you close it")
	// ErrNoTerminal means that a process has no terminal to resize.
	ErrNoTerminal = errors.New("it has no terminal: start it with one")
)

// endOfInput is Ctrl-D.
const endOfInput = 4

// Spec says how to start a process.
type Spec struct {
	Cmd *exec.Cmd
	// Asked is how the caller described the command. It is only listed.
	Asked Description
	// Terminal is nil for a process with pipes. Input keeps the input of such a process open.
	Terminal *Size
	Input    bool
	// Timeout is when the process is killed; zero means never.
	Timeout time.Duration
}

// Description is a command as a caller gave it.
type Description struct {
	Program string
	Args    []string
	Env     map[string]string
	Dir     string
	Tag     string
}

// Exit says how a process has ended.
type Exit struct {
	// Code is 128 plus the signal's number if a signal ended the process.
	Code                  int
	TimedOut, OutOfMemory bool
}

// Process is a command that outlives the request that started it.
type Process struct {
	PID   int
	Asked Description

	child    *Child
	output   *output
	terminal bool
	input    *os.File      // nil if it has none
	writing  chan struct{} // full during a write, so that the inputs of two callers are not mixed

	exited    atomic.Bool // the process itself has gone, although its output may still arrive
	collected atomic.Bool // somebody has been told its exit code
	done      chan struct{}
	exit      Exit // set when done is closed
}

// ends are this server's ends of a process's pipes or terminal.
type ends struct {
	outputs map[Stream]*os.File
	input   *os.File
	// ofChild are the other ends, which are closed once the process has them.
	ofChild []*os.File
}

func openPipes(spec Spec) (e ends, err error) {
	e.outputs = map[Stream]*os.File{}
	for _, stream := range []Stream{Stdout, Stderr} {
		reader, writer, err := os.Pipe()
		if err != nil {
			return e, err
		}
		e.outputs[stream], e.ofChild = reader, append(e.ofChild, writer)
	}
	spec.Cmd.Stdout, spec.Cmd.Stderr = e.ofChild[0], e.ofChild[1]
	if spec.Input {
		reader, writer, err := os.Pipe()
		if err != nil {
			return e, err
		}
		spec.Cmd.Stdin = reader
		e.input, e.ofChild = writer, append(e.ofChild, reader)
	}
	return e, nil
}

// start starts a process. The returned function follows it to its end.
func start(spec Spec) (_ *Process, follow func() Exit, _ error) {
	open := openPipes
	if spec.Terminal != nil {
		open = openTerminal
	}
	e, err := open(spec)
	var child *Child
	if err == nil {
		child, err = StartChild(spec.Cmd)
	}
	for _, file := range e.ofChild {
		_ = file.Close()
	}
	if err != nil {
		for _, file := range e.outputs {
			_ = file.Close()
		}
		_ = e.input.Close() // it may be nil
		return nil, nil, err
	}
	p := &Process{
		PID: child.PID, Asked: spec.Asked, child: child, output: newOutput(), terminal: spec.Terminal != nil, input: e.input,
		writing: make(chan struct{}, 1), done: make(chan struct{}),
	}
	return p, func() Exit { return p.follow(e, spec.Timeout) }, nil
}

func (p *Process) follow(e ends, timeout time.Duration) Exit {
	var collecting sync.WaitGroup
	for stream, file := range e.outputs {
		collecting.Go(func() { Collect(streamWriter{p.output, stream}, file) })
	}
	stopTimer := func() bool { return true }
	if timeout > 0 {
		stopTimer = time.AfterFunc(timeout, p.child.Kill).Stop
	}
	code := p.child.Wait()
	p.exited.Store(true)
	timedOut := !stopTimer()
	if !p.terminal {
		_ = p.input.Close() // it may be nil, or closed
	}
	for _, file := range e.outputs {
		_ = file.SetReadDeadline(time.Now().Add(OutputGrace))
	}
	collecting.Wait()
	return Exit{Code: code, TimedOut: timedOut, OutOfMemory: p.child.KilledForMemory()}
}

// Attach returns a reader that begins at an offset, or at Unread.
func (p *Process) Attach(offset int64) *Reader { return p.output.attach(offset) }

// Done is closed when the process has ended, and all its output is in the buffer.
func (p *Process) Done() <-chan struct{} { return p.done }

// Running reports whether Done is still open.
func (p *Process) Running() bool {
	select {
	case <-p.done:
		return false
	default:
		return true
	}
}

// Exit waits for the end of the process. From then on it is among the first to be forgotten.
func (p *Process) Exit() Exit {
	<-p.done
	p.collected.Store(true)
	return p.exit
}

func (p *Process) checkAlive() error {
	if p.exited.Load() {
		return fmt.Errorf("%w: %d has ended", ErrNotFound, p.PID)
	}
	return nil
}

// Signal sends a signal to the process's group. SIGKILL reaches all its descendants.
func (p *Process) Signal(signal syscall.Signal) error {
	if err := p.checkAlive(); err != nil {
		return err
	}
	if signal == syscall.SIGKILL {
		p.child.Kill()
	} else {
		_ = syscall.Kill(-p.PID, signal) // it may have ended just now
	}
	return nil
}

// Stop asks the process to end, and after it has or after the grace, kills all that is left of it and its descendants.
func (p *Process) Stop(grace time.Duration) {
	if p.Signal(syscall.SIGTERM) != nil {
		killFamily(noLeader, p.child.mark)
		return
	}
	timer := time.NewTimer(grace)
	defer timer.Stop()
	select {
	case <-p.done:
	case <-timer.C:
	}
	p.child.Kill()
}

// Write writes to the process's input. It waits while the process does not read, until ctx ends.
func (p *Process) Write(ctx context.Context, data []byte) error {
	if err := p.checkAlive(); err != nil {
		return err
	}
	if p.input == nil {
		return fmt.Errorf("writing to process %d: %w", p.PID, ErrNoInput)
	}
	select {
	case p.writing <- struct{}{}:
		defer func() { <-p.writing }()
	case <-ctx.Done():
		return ctx.Err()
	}
	interrupted := make(chan struct{})
	spare := context.AfterFunc(ctx, func() {
		defer close(interrupted)
		_ = p.input.SetWriteDeadline(time.Unix(1, 0))
	})
	n, err := p.input.Write(data)
	if !spare() {
		<-interrupted
		_ = p.input.SetWriteDeadline(time.Time{})
	}
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded):
		return fmt.Errorf("process %d accepted only %d of %d bytes: %w", p.PID, n, len(data), ctx.Err())
	case err != nil:
		return fmt.Errorf("writing to process %d: %w", p.PID, ErrNoInput)
	}
	return nil
}

// CloseInput makes the process read the end of its input. A terminal gets Ctrl-D.
func (p *Process) CloseInput(ctx context.Context) error {
	if p.terminal {
		return p.Write(ctx, []byte{endOfInput})
	}
	_ = p.input.Close() // it may be nil, or closed
	return nil
}
