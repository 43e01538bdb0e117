// Package process starts the commands of a sandbox, kills them with their descendants, and keeps a table of those that run in the background,
// with their latest output. It knows neither HTTP nor MCP.
package process

import (
	"errors"
	"fmt"
	"slices"
	"sync"
)

const (
	// MaxRunning is how many processes of the table may run at once.
	MaxRunning = 64
	// MaxFinished is how many that have ended are remembered.
	MaxFinished = 32
)

var (
	// ErrNotFound means that a process does not exist, or has ended where it would have to run.
	ErrNotFound = errors.New("no such process")
	// ErrTooMany means that MaxRunning processes run.
	ErrTooMany = fmt.Errorf("%d processes are running in this sandbox, which is the limit: kill one, or wait for one to end", MaxRunning)
)

// Table has the processes that outlive their requests.
type Table struct {
	// MemoryKills returns how many processes the kernel has killed for lack of memory so far.
	MemoryKills func() int

	mu  sync.Mutex
	all []*Process // oldest first
}

// Start starts a process. The reader is attached before any output can be dropped, and must be closed.
func (t *Table) Start(spec Spec) (*Process, *Reader, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.running()) >= MaxRunning {
		return nil, nil, ErrTooMany
	}
	killsBefore := t.MemoryKills()
	p, follow, err := start(spec)
	if err != nil {
		return nil, nil, err
	}
	t.all = append(slices.DeleteFunc(t.all, func(earlier *Process) bool { return earlier.PID == p.PID }), p)
	t.forget()
	reader := p.Attach(0)
	go func() {
		p.exit = follow()
		if p.exit.Code != 0 && t.MemoryKills() > killsBefore {
			p.exit.OutOfMemory = true
		}
		close(p.done)
		p.output.close()
	}()
	return p, reader, nil
}

func (t *Table) running() []*Process {
	return slices.DeleteFunc(slices.Clone(t.all), func(p *Process) bool { return !p.Running() })
}

// forget keeps MaxFinished processes that have ended. Those whose exit code somebody has got go first, so that a series of short commands does
// not cost a job its result.
func (t *Table) forget() {
	for len(t.all)-len(t.running()) > MaxFinished {
		i := slices.IndexFunc(t.all, func(p *Process) bool { return p.collected.Load() })
		if i < 0 {
			i = slices.IndexFunc(t.all, func(p *Process) bool { return !p.Running() })
		}
		t.all = slices.Delete(t.all, i, i+1)
	}
}

// Running returns the processes that have not ended, oldest first.
func (t *Table) Running() []*Process {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.running()
}

// Find returns a process that runs or is remembered.
func (t *Table) Find(pid int) (*Process, error) {
	if p := t.newest(func(p *Process) bool { return p.PID == pid }); p != nil {
		return p, nil
	}
	return nil, fmt.Errorf("%w: %d was not started in the background, is older than the last %d finished processes, "+
		"or was lost when the sandbox restarted or was suspended",
		ErrNotFound, pid, MaxFinished)
}

// FindTag returns the newest process with a tag.
func (t *Table) FindTag(tag string) (*Process, error) {
	if p := t.newest(func(p *Process) bool { return p.Asked.Tag == tag }); p != nil {
		return p, nil
	}
	return nil, fmt.Errorf("%w: none has the tag %.100q", ErrNotFound, tag)
}

func (t *Table) newest(matches func(*Process) bool) *Process {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, p := range slices.Backward(t.all) {
		if matches(p) {
			return p
		}
	}
	return nil
}
