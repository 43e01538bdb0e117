package process

import (
	"os/exec"
	"syscall"
)

// newGroup creates a process group for a command that must not lead it. Only a new process can create a group, so this
// program is started again and killed at once. Its zombie keeps the group in existence for as long as the caller holds
// the lock of children.
func newGroup() (int, error) {
	leader := &exec.Cmd{
		Path: "/proc/self/exe", Args: []string{"group-leader", "-h"}, Env: []string{},
		SysProcAttr: &syscall.SysProcAttr{Setpgid: true},
	}
	if err := leader.Start(); err != nil {
		return 0, err
	}
	pid := leader.Process.Pid
	_ = leader.Process.Kill()    // it may have ended
	_ = leader.Process.Release() // it only closes a file descriptor
	children.byPID[pid] = &Process{reaped: make(chan struct{})}
	return pid, nil
}

// currentGroup returns the group that the process was started in, or its own ID if it has left that group. The ID of a
// group that it has left may be another's by now.
func (p *Process) currentGroup() int {
	if group, err := syscall.Getpgid(p.PID); err == nil && group == p.group {
		return group
	}
	return p.PID
}

// signalGroup also reaches a process that joins another group.
func (p *Process) signalGroup(signal syscall.Signal) {
	group := p.currentGroup()
	_ = syscall.Kill(-group, signal) // it may have ended just now
	if now, err := syscall.Getpgid(p.PID); err == nil && now != group {
		_ = syscall.Kill(p.PID, signal)
	}
}
