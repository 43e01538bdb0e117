package process

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"
)

const (
	// stopWait bounds the wait for the processes of one generation to stop, and freezeWait that for all. A process that
	// is stuck in the kernel has the signal pending, and so runs none of its own code either.
	stopWait   = time.Second
	freezeWait = 5 * time.Second
	// maxFreezeRounds bounds the chase of processes that fork as fast as they are stopped.
	maxFreezeRounds = 100
)

// starting is held for reading while a command is started, and for writing while the processes are frozen.
var starting sync.RWMutex

// Frozen is the processes that Freeze has stopped.
type Frozen struct {
	// order has parents before their children.
	order     []int
	signalled map[int]bool
	deadline  time.Time
	// stuck has those that have the signal pending, and did not stop in time.
	stuck map[int]bool
}

// Freeze stops all other processes of the sandbox, and makes new commands wait, until Thaw. A process that is not PID 1
// stops only its descendants.
//
// A parent is stopped before its children and continues after them. Otherwise an interactive shell would see its job
// stop, and move it to the background.
func Freeze() (*Frozen, error) {
	starting.Lock()
	f := &Frozen{}
	if err := f.Renew(); err != nil {
		f.Thaw()
		return nil, err
	}
	return f, nil
}

// Renew stops the processes that have appeared or continued since Freeze, as kubectl exec can make them.
func (f *Frozen) Renew() error {
	f.signalled = map[int]bool{}
	f.deadline = time.Now().Add(freezeWait)
	if err := f.stopAll(); err != nil {
		return err
	}
	f.stuck = map[int]bool{}
	for pid := range f.signalled {
		f.stuck[pid] = !isStopped(pid)
	}
	return nil
}

// Continued reports whether there is a process that Renew would have to stop.
func (f *Frozen) Continued() bool {
	runs := func(e entry) bool { return !f.stuck[e.pid] && !isStopped(e.pid) }
	return slices.ContainsFunc(slices.Concat(generations()...), runs)
}

// Thaw lets the processes continue, except those that were stopped before. It must be called once.
func (f *Frozen) Thaw() {
	for _, pid := range slices.Backward(f.order) {
		_ = syscall.Kill(pid, syscall.SIGCONT) // it may have been killed
	}
	starting.Unlock()
}

// PauseSwarm stops all other processes in one step if there are very many, because a command could start more of them
// faster than they are listed. Unlike Thaw, resume also continues those that were stopped before.
func PauseSwarm() (resume func()) {
	if os.Getpid() != 1 || Count() <= swarm || !starting.TryRLock() { // they may be frozen already
		return func() {}
	}
	_ = syscall.Kill(-1, syscall.SIGSTOP) // all may have ended
	return func() {
		_ = syscall.Kill(-1, syscall.SIGCONT)
		starting.RUnlock()
	}
}

// KillAll kills all other processes of the sandbox in one step, so that none escapes by forking. It does nothing unless
// this process is PID 1.
func KillAll() {
	if os.Getpid() == 1 {
		_ = syscall.Kill(-1, syscall.SIGKILL) // there may be none
	}
}

func (f *Frozen) stopAll() error {
	for range maxFreezeRounds {
		before := len(f.order)
		for _, generation := range generations() {
			if err := f.stop(generation); err != nil {
				return err
			}
		}
		if len(f.order) == before {
			return nil
		}
	}
	return errors.New("new processes appear as fast as they are stopped: end the command that starts them")
}

// stop signals the processes that run, and waits for those that it has not signalled before.
func (f *Frozen) stop(generation []entry) error {
	var awaited []int
	for _, e := range generation {
		if isStopped(e.pid) {
			continue
		}
		if err := syscall.Kill(e.pid, syscall.SIGSTOP); errors.Is(err, syscall.EPERM) {
			return fmt.Errorf("process %d (%+q) belongs to another user and cannot be stopped: end it", e.pid, e.name)
		}
		if !f.signalled[e.pid] {
			f.signalled[e.pid] = true
			awaited = append(awaited, e.pid)
		}
	}
	f.order = append(f.order, awaited...)
	awaitAll(awaited, isStopped, min(stopWait, time.Until(f.deadline)))
	return nil
}

// generations returns the processes that Freeze may stop: first those without a parent among them, then their
// children, and so on.
func generations() (all [][]entry) {
	processes := otherProcesses()
	listed := map[int]bool{}
	for _, e := range processes {
		listed[e.pid] = true
	}
	var generation []entry
	byParent := map[int][]entry{}
	for _, e := range processes {
		if e.parent == os.Getpid() || os.Getpid() == 1 && !listed[e.parent] {
			generation = append(generation, e)
		} else {
			byParent[e.parent] = append(byParent[e.parent], e)
		}
	}
	for len(generation) > 0 {
		all = append(all, generation)
		var next []entry
		for _, e := range generation {
			next = append(next, byParent[e.pid]...)
		}
		generation = next
	}
	return all
}

// isStopped reports whether all threads of a process have stopped or ended.
func isStopped(pid int) bool {
	threads, _ := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid)) // it may have ended
	for _, thread := range threads {
		stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/task/%s/stat", pid, thread.Name()))
		afterName := bytes.TrimSpace(stat[bytes.LastIndexByte(stat, ')')+1:])
		if len(afterName) > 0 && !bytes.ContainsAny(afterName[:1], "TtZX") {
			return false
		}
	}
	return true
}
