package process

import (
	"fmt"
	"slices"
	"syscall"
	"time"
)

const (
	// killWait bounds the wait for killed processes. One that is stuck in the kernel may never end.
	killWait = 5 * time.Second
	// maxPollInterval is the longest pause between two looks at processes that should end.
	maxPollInterval = 20 * time.Millisecond
)

// Kill kills the process and all its descendants, also those in another process group or session. It returns when they
// have ended, so that their ports and locks are free.
func (p *Process) Kill() { killAndWait(p.currentGroup(), p.mark) }

// Signal sends a signal to the process's group. SIGKILL works like Kill.
func (p *Process) Signal(signal syscall.Signal) error {
	if err := p.checkAlive(); err != nil {
		return err
	}
	if signal == syscall.SIGKILL {
		p.Kill()
	} else {
		p.signalGroup(signal)
	}
	return nil
}

// expire kills the process alone. The lock keeps it from being reaped, after which its PID could be another's.
func (p *Process) expire() {
	children.Lock()
	defer children.Unlock()
	if p.checkAlive() == nil {
		p.expired.Store(true)
		_ = syscall.Kill(p.PID, syscall.SIGKILL)
	}
}

// Expired reports whether the process was killed at its Spec's Deadline.
func (p *Process) Expired() bool { return p.expired.Load() }

// HasDescendants reports whether a process that has ended has left others running.
func (p *Process) HasDescendants() bool { return liveMarks()[p.mark] }

// SignalDescendants sends a signal to all that a process has left running after its end. SIGKILL works like Kill.
func (p *Process) SignalDescendants(signal syscall.Signal) error {
	if !p.HasDescendants() {
		return fmt.Errorf("%w: %d and its descendants have ended", ErrNotFound, p.PID)
	}
	if signal == syscall.SIGKILL {
		killAndWait(noLeader, p.mark)
	} else {
		signalFamily(noLeader, p.mark, signal)
	}
	return nil
}

// Stop asks the process and its descendants to end, and kills those that remain after the grace. The process itself
// may have ended long ago. Stop returns when all have ended.
func (p *Process) Stop(grace time.Duration) {
	awaitEnd(signalFamily(p.leader(), p.mark, syscall.SIGTERM), grace)
	killAndWait(p.leader(), p.mark)
}

// leader returns the process's group until it has ended.
func (p *Process) leader() int {
	if p.checkAlive() != nil && p.mark != 0 { // without a mark, only its session leads to its descendants
		return noLeader
	}
	return p.currentGroup()
}

// signalFamily sends a signal once to each process of a command, and returns them.
func signalFamily(leader int, m mark, signal syscall.Signal) []int {
	family := findFamily(leader, m)
	if leader != noLeader {
		_ = syscall.Kill(-leader, signal) // all at once, or a shell could run its next command
	}
	for _, pid := range family {
		if group, err := syscall.Getpgid(pid); err == nil && group != leader {
			_ = syscall.Kill(pid, signal) // it may have ended
		}
	}
	return family
}

func killAndWait(leader int, m mark) { awaitEnd(killFamily(leader, m), killWait) }

func awaitEnd(pids []int, timeout time.Duration) { awaitAll(pids, hasEnded, timeout) }

// awaitAll waits until these processes are done, or for the timeout. It polls, because they need not be children.
func awaitAll(pids []int, done func(pid int) bool, timeout time.Duration) {
	deadline := time.Now().Add(timeout)
	for pause := time.Millisecond; time.Now().Before(deadline); pause = min(2*pause, maxPollInterval) {
		listing.Lock()
		pids = slices.DeleteFunc(pids, done)
		listing.Unlock()
		if len(pids) == 0 {
			return
		}
		time.Sleep(pause)
	}
}
