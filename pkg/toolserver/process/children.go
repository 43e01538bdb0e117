package process

import (
	"os"
	"os/exec"
	"os/signal"
	"sync"
	"syscall"
)

// children are the commands that somebody waits for. The kernel has no way to wait for orphans alone, so the reaper may get a command's
// status first, and then hands it over. The lock keeps it from reaping a command that is not listed yet.
var children = struct {
	sync.Mutex
	reaped map[int]chan syscall.WaitStatus
}{reaped: map[int]chan syscall.WaitStatus{}}

// Child is a command that was started. It leads a session of its own.
type Child struct {
	PID int
	// Wait returns its exit code as a shell does: 128 plus the number of a signal that ended it. Call it once.
	Wait func() int
	mark mark
}

// Kill kills the command and all its descendants, also those in another process group or session.
func (c Child) Kill() { killFamily(c.PID, c.mark) }

// StartChild starts a command in a new session, which leaves it no terminal to wait at unless it is given one.
func StartChild(cmd *exec.Cmd) (Child, error) {
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{}
	}
	cmd.SysProcAttr.Setsid = true
	children.Lock()
	defer children.Unlock()
	mark := markNextChild()
	if err := cmd.Start(); err != nil {
		return Child{}, err
	}
	pid, reaped := cmd.Process.Pid, make(chan syscall.WaitStatus, 1)
	children.reaped[pid] = reaped
	wait := func() int {
		if _ = cmd.Wait(); cmd.ProcessState == nil {
			_ = cmd.Process.Release()
			return exitCode(<-reaped)
		}
		children.Lock()
		defer children.Unlock()
		delete(children.reaped, pid)
		return exitCode(cmd.ProcessState.Sys().(syscall.WaitStatus))
	}
	return Child{PID: pid, Wait: wait, mark: mark}, nil
}

func exitCode(status syscall.WaitStatus) int {
	if status.Signaled() {
		return 128 + int(status.Signal())
	}
	return status.ExitStatus()
}

// ReapOrphans does the duty of PID 1 for as long as the process lives.
func ReapOrphans() {
	ended := make(chan os.Signal, 1)
	signal.Notify(ended, syscall.SIGCHLD)
	for {
		if !reapOne() {
			<-ended
		}
	}
}

func reapOne() bool {
	children.Lock()
	defer children.Unlock()
	var status syscall.WaitStatus
	pid, _ := syscall.Wait4(-1, &status, syscall.WNOHANG, nil) // It fails only if there is no child.
	if reaped, ok := children.reaped[pid]; ok {
		reaped <- status
		delete(children.reaped, pid)
	}
	return pid > 0
}
