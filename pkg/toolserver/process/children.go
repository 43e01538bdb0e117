package process

import (
	"errors"
	"os"
	"os/exec"
	"os/signal"
	"sync"
	"sync/atomic"
	"syscall"
)

// children are the commands that have not been reaped. One goroutine reaps them all, because os/exec would block a
// thread for each, and threads count against the limit on processes. The lock keeps it from reaping a command that is
// not listed yet.
var children = struct {
	sync.Mutex
	byPID map[int]*Child
	// orphans is true if this process reaps other children too.
	orphans bool
}{byPID: map[int]*Child{}}

var started = make(chan struct{}, 1)

// Started delivers a value to one receiver after a command has started.
func Started() <-chan struct{} { return started }

// Child is a command that was started. It leads a session of its own.
type Child struct {
	PID int

	mark            mark
	killedForMemory atomic.Bool
	reaped          chan struct{}
	status          syscall.WaitStatus // set when reaped is closed
}

// StartChild starts a command in a new session, which leaves it no terminal to wait at unless it is given one. The
// command's input and outputs must be files. At the limit on processes, the error is an ErrProcessLimit.
func StartChild(cmd *exec.Cmd) (*Child, error) {
	child, err := startListed(cmd)
	if errors.Is(err, syscall.EAGAIN) {
		return nil, processLimitError()
	}
	if err != nil {
		return nil, err
	}
	select {
	case started <- struct{}{}:
	default:
	}
	return child, nil
}

func startListed(cmd *exec.Cmd) (*Child, error) {
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{}
	}
	cmd.SysProcAttr.Setsid = true
	startReaper()
	children.Lock()
	defer children.Unlock()
	mark := markNextChild()
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	child := &Child{PID: cmd.Process.Pid, mark: mark, reaped: make(chan struct{})}
	children.byPID[child.PID] = child
	_ = cmd.Process.Release() // it only closes a file descriptor
	return child, nil
}

// Wait returns the exit code as a shell does: 128 plus the number of a signal that ended the command.
func (c *Child) Wait() int {
	<-c.reaped
	if c.status.Signaled() {
		return 128 + int(c.status.Signal())
	}
	return c.status.ExitStatus()
}

// Kill kills the command and all its descendants, also those in another process group or session.
func (c *Child) Kill() { killFamily(c.PID, c.mark) }

// KilledForMemory reports whether Family.KillForMemory has killed the command.
func (c *Child) KilledForMemory() bool { return c.killedForMemory.Load() }

// ReapOrphans takes on the duty of PID 1 for as long as the process lives.
func ReapOrphans() {
	children.Lock()
	children.orphans = true
	children.Unlock()
	startReaper()
}

var startReaper = sync.OnceFunc(func() {
	ended := make(chan os.Signal, 1)
	signal.Notify(ended, syscall.SIGCHLD)
	go func() {
		for {
			if !reapOne() {
				<-ended
			}
		}
	}()
})

// reapOne reports whether a child had ended.
func reapOne() bool {
	children.Lock()
	defer children.Unlock()
	if children.orphans {
		return reap(-1)
	}
	for pid := range children.byPID {
		if reap(pid) {
			return true
		}
	}
	return false
}

func reap(which int) bool {
	var status syscall.WaitStatus
	pid, _ := syscall.Wait4(which, &status, syscall.WNOHANG, nil) // It fails only if there is no child.
	if child, listed := children.byPID[pid]; listed {
		child.status = status
		close(child.reaped)
		delete(children.byPID, pid)
	}
	return pid > 0
}
