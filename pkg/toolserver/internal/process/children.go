package process

import (
	"cmp"
	"errors"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"sync"
	"syscall"
)

// children are the commands that have not been reaped. One goroutine reaps them all, because os/exec would block a
// thread for each, and threads count against the limit on processes. The lock keeps it from reaping a command that is
// not listed yet.
var children = struct {
	sync.Mutex
	byPID map[int]*Process
	// orphans is true if this process reaps other children too.
	orphans bool
	// observers are the channels of Starts.
	observers []chan struct{}
}{byPID: map[int]*Process{}}

// Starts returns a new channel, which has a value once a command has started since the last receive.
func Starts() <-chan struct{} {
	started := make(chan struct{}, 1)
	children.Lock()
	defer children.Unlock()
	children.observers = append(children.observers, started)
	return started
}

// start starts the command in a new session, which leaves it no terminal to wait at unless it is given one. With
// NotLeader or the Runner's SharesSession, it only gets a new group.
func (p *Process) start(spec Spec) error {
	cmd := spec.Cmd
	cmd.SysProcAttr.Setpgid = (spec.NotLeader || cmd.SysProcAttr.Setpgid) && !p.terminal
	cmd.SysProcAttr.Setsid = !cmd.SysProcAttr.Setpgid
	folder, err := pinFolder(cmd)
	if err != nil {
		return err
	}
	defer func() { _ = folder.Close() }() // it may be nil
	lineEnd, err := p.pipeLongLine(cmd)
	if err != nil {
		return err
	}
	defer func() { _ = lineEnd.Close() }() // it may be nil
	startupEnd, err := pipeStartup(cmd, spec.BashStartup)
	if err != nil {
		return err
	}
	defer func() { _ = startupEnd.Close() }() // it may be nil
	giveFilesToUser(cmd)
	err = p.startListed(cmd, spec.NotLeader && !p.terminal)
	switch {
	case errors.Is(err, syscall.EAGAIN):
		return processLimitError()
	case errors.Is(err, syscall.E2BIG):
		return explainTooLong(cmd, err)
	}
	return err
}

// giveFilesToUser makes a command's user the owner of its pipes or its terminal. Otherwise it could use them, but not
// open them again by a name such as /dev/stdout.
func giveFilesToUser(cmd *exec.Cmd) {
	user := cmd.SysProcAttr.Credential
	if user == nil || user.Uid == 0 {
		return
	}
	files := slices.Clone(cmd.ExtraFiles)
	for _, stream := range []any{cmd.Stdin, cmd.Stdout, cmd.Stderr} {
		if file, isFile := stream.(*os.File); isFile {
			files = append(files, file)
		}
	}
	for _, file := range files {
		_ = file.Chown(int(user.Uid), -1) // most commands work without it
	}
}

func (p *Process) startListed(cmd *exec.Cmd, notLeader bool) error {
	startReaper()
	starting.RLock()
	defer starting.RUnlock()
	children.Lock()
	defer children.Unlock()
	if notLeader {
		group, err := newGroup()
		if err != nil {
			return err
		}
		cmd.SysProcAttr.Pgid = group
	}
	p.mark = markNextChild()
	defer unmarkSelf()
	if err := cmd.Start(); err != nil {
		return err
	}
	p.PID = cmd.Process.Pid
	p.group = cmp.Or(cmd.SysProcAttr.Pgid, p.PID)
	children.byPID[p.PID] = p
	for _, observer := range children.observers {
		select {
		case observer <- struct{}{}:
		default:
		}
	}
	_ = cmd.Process.Release() // it only closes a file descriptor
	return nil
}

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
