package process

import (
	"context"
	"errors"
	"fmt"
	"io"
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
	// Cmd comes from Runner.Command.
	Cmd *exec.Cmd
	// Terminal is nil for a process with pipes.
	Terminal *Size
	// Stdin is the whole input of a process with pipes. Without it, OpenInput keeps the input open for Write.
	Stdin     io.Reader
	OpenInput bool
	// NotLeader gives a process with pipes a group that it does not lead, and no session of its own. The program setsid
	// forks and exits at once if it leads its group, and otherwise becomes its command.
	NotLeader bool
	// BashStartup is a script of at most 2 KiB that bash runs before its command line, instead of the file in BASH_ENV.
	BashStartup string
	// Timeout is when the process is killed with its descendants; zero means never.
	Timeout time.Duration
	// Deadline is when the process alone is killed; zero means never.
	Deadline time.Time
	// Output receives what the process writes, one call at a time, and must not keep the data. The process waits for it.
	Output func(Stream, []byte)
}

// Exit says how a process has ended.
type Exit struct {
	// Code is 128 plus the signal's number if a signal ended the process.
	Code int
	// TimedOut is true if Wait killed the process, at its timeout or deadline, or because the context ended.
	TimedOut bool
	// KilledByGuard is true if Family.KillForMemory killed the process, or another of its command.
	KilledByGuard bool
	// KernelKill is true if the kernel killed any process of the sandbox for lack of memory while this one ran.
	KernelKill bool
	// OutputOpen is true if a descendant still had the output open. What it writes later is discarded.
	OutputOpen bool
	// FilterCut is true if such a descendant was still working through its input after FilterWait.
	FilterCut bool
}

// OutOfMemory reports whether the process probably failed because of the memory limit.
func (e Exit) OutOfMemory() bool { return e.KilledByGuard || e.KernelKill && e.Code != 0 }

// Process is a command that was started. It has a process group of its own.
type Process struct {
	PID int

	group   int
	mark    mark
	reaped  chan struct{}
	status  syscall.WaitStatus // set when reaped is closed
	timeout time.Duration

	deadline time.Time
	expired  atomic.Bool

	kernelKills       func() int
	kernelKillsBefore atomic.Int64
	killedByGuard     atomic.Bool

	terminal  bool
	stdin     io.Reader
	inputName string        // of the input's pipe, as /proc shows it
	input     *os.File      // nil if it has none
	writing   chan struct{} // full during a write, so that the inputs of two callers are not mixed

	line *os.File // the pipe of a long command line; nil if it has none

	filterWait time.Duration
	outputOpen atomic.Bool

	outputs []outputPipe
	reading sync.Mutex // held while output is read and delivered
	deliver func(Stream, []byte)
}

// Start starts a process, for which Wait must be called. At the limit on processes, the error is an ErrProcessLimit.
func (r *Runner) Start(spec Spec) (*Process, error) {
	p := &Process{
		reaped:      make(chan struct{}),
		timeout:     spec.Timeout,
		deadline:    spec.Deadline,
		kernelKills: r.KernelKills,
		terminal:    spec.Terminal != nil,
		stdin:       spec.Stdin,
		writing:     make(chan struct{}, 1),
		filterWait:  FilterWait,
		deliver:     spec.Output,
	}
	p.IgnoreEarlierKills()
	open := p.openPipes
	if p.terminal {
		open = p.openTerminal
	}
	childEnds, err := open(spec)
	if err == nil {
		err = p.start(spec)
	}
	for _, file := range childEnds {
		_ = file.Close()
	}
	if err != nil {
		for _, pipe := range p.outputs {
			_ = pipe.file.Close()
		}
		_ = p.input.Close() // it may be nil
		return nil, err
	}
	return p, nil
}

// Wait feeds the process and delivers its output until it ends. At its timeout, or if ctx ends, Wait kills it with all
// its descendants. After a normal end or its deadline they keep running.
func (p *Process) Wait(ctx context.Context) Exit {
	if p.timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, p.timeout)
		defer cancel()
	}
	if !p.deadline.IsZero() {
		timer := time.AfterFunc(time.Until(p.deadline), p.expire)
		defer timer.Stop()
	}
	if p.stdin != nil {
		go p.feed()
	}
	collected := p.collectAll()
	var exit Exit
	select {
	case <-p.reaped:
		exit.TimedOut = p.Expired()
	case <-ctx.Done():
		exit.TimedOut = true
		p.Kill()
		<-p.reaped
	}
	p.releaseInput()
	grace := OutputGrace
	if !p.terminal && !exit.TimedOut {
		exit.FilterCut = !p.awaitFilters(ctx, collected)
		grace = 0
	}
	p.releaseOutput(grace)
	<-collected
	exit.OutputOpen = p.outputOpen.Load()
	exit.FilterCut = exit.FilterCut && exit.OutputOpen
	exit.Code = p.status.ExitStatus()
	if p.status.Signaled() {
		exit.Code = 128 + int(p.status.Signal())
	}
	exit.KilledByGuard = p.killedByGuard.Load()
	exit.KernelKill = int64(p.kernelKills()) > p.kernelKillsBefore.Load()
	return exit
}

// IgnoreEarlierKills leaves the kernel's kills so far out of the Exit, for a process that has just proven to be alive.
func (p *Process) IgnoreEarlierKills() { p.kernelKillsBefore.Store(int64(p.kernelKills())) }

// HasTerminal reports whether the process was started with a terminal.
func (p *Process) HasTerminal() bool { return p.terminal }

func (p *Process) checkAlive() error {
	select {
	case <-p.reaped:
		return fmt.Errorf("%w: %d has ended", ErrNotFound, p.PID)
	default:
		return nil
	}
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
