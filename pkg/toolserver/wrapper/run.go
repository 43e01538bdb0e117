package wrapper

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/agentapi"
)

// The exit codes of a shell.
const (
	exitNotExecutable = 126
	exitNotFound      = 127
	exitSignaled      = 128
)

// Run waits for the session, runs the agent, and gives the code to exit with. It takes over the process' signals and children.
func (p *Pod) Run(command []string) int {
	signals := make(chan os.Signal, 64)
	for s := syscall.Signal(1); s <= 64; s++ {
		if s != syscall.SIGCHLD && s != syscall.SIGURG && s != syscall.SIGPIPE { // these are about this process; Go sends itself SIGURG
			signal.Notify(signals, s)
		}
	}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	var b agentapi.Bootstrap
	delivered := make(chan error, 1)
	go func() {
		// A refused attestation is not final here. An exit would count as the agent's, and the session would not end as AttestationFailed.
		var err error
		b, err = p.await(ctx, ended)
		delivered <- err
	}()
	for {
		select {
		case s := <-signals:
			if s == syscall.SIGTERM || s == syscall.SIGINT || s == syscall.SIGQUIT {
				return exitSignaled + int(s.(syscall.Signal))
			}
		case err := <-delivered:
			if err != nil {
				return p.fail(1, err)
			}
			return p.supervise(ctx, command, b, signals)
		}
	}
}

// fail also writes the termination message, which outlives the pod's log.
func (p *Pod) fail(code int, err error) int {
	p.log.Print(err)
	if file, openErr := os.OpenFile(p.root+"/dev/termination-log", os.O_WRONLY, 0); openErr == nil {
		_, _ = file.WriteString(err.Error())
		_ = file.Close()
	}
	return code
}

func (p *Pod) supervise(ctx context.Context, command []string, b agentapi.Bootstrap, signals <-chan os.Signal) int {
	_ = unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) // PID 1 gets the orphans without this
	var wrote atomic.Bool
	stdout, outErr := newRelay(os.Stdout, &wrote)
	stderr, err := newRelay(os.Stderr, &wrote)
	if err := errors.Join(outErr, err); err != nil {
		return p.fail(1, err)
	}
	defer stdout.drain()
	defer stderr.drain()
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr, cmd.Env = os.Stdin, stdout.in, stderr.in, os.Environ()
	for name, value := range b.Env {
		cmd.Env = append(cmd.Env, name+"="+value)
	}
	if err := cmd.Start(); errors.Is(err, exec.ErrNotFound) || errors.Is(err, os.ErrNotExist) {
		return p.fail(exitNotFound, fmt.Errorf("the image lacks the command or its interpreter; correct the Agent's spec.command: %w", err))
	} else if err != nil {
		return p.fail(exitNotExecutable, fmt.Errorf("the Agent's spec.command must be a program that user %d may execute: %w", os.Getuid(), err))
	}
	go func() {
		for s := range signals {
			_ = cmd.Process.Signal(s) // it may just have ended
		}
	}()
	if !p.mounted() {
		go p.renew(ctx, b.ExpiresAt)
	}
	go p.reportActivity(ctx, time.Duration(b.Session.IdleTimeoutSeconds)*time.Second, &wrote, func() time.Duration { return processorTime(os.Getpid()) })
	return p.reapUntil(cmd.Process.Pid)
}

// reapUntil waits for all children, orphans too, until the agent has ended.
func (p *Pod) reapUntil(agent int) int {
	for {
		var status syscall.WaitStatus
		switch pid, err := syscall.Wait4(-1, &status, 0, nil); {
		case err != nil && !errors.Is(err, syscall.EINTR):
			return p.fail(1, fmt.Errorf("waiting for the agent: %w", err))
		case pid == agent && status.Signaled():
			return exitSignaled + int(status.Signal())
		case pid == agent:
			return status.ExitStatus()
		}
	}
}

// relay passes one of the agent's streams on, and notes that there was output.
type relay struct {
	in, out *os.File // the ends of a pipe
	to      io.Writer
	wrote   *atomic.Bool
	copying sync.WaitGroup
}

func newRelay(to io.Writer, wrote *atomic.Bool) (*relay, error) {
	out, in, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	r := &relay{in: in, out: out, to: to, wrote: wrote}
	r.copying.Go(func() { _, _ = io.Copy(r, out) })
	return r, nil
}

// Write never fails, because an agent would block on a pipe that nobody reads.
func (r *relay) Write(data []byte) (int, error) {
	r.wrote.Store(true)
	_, _ = r.to.Write(data)
	return len(data), nil
}

// drain passes on what is in the pipe now. The pipe's end may never come: a grandchild can hold it open, and go on writing.
func (r *relay) drain() {
	_ = r.out.SetReadDeadline(time.Unix(1, 0))
	r.copying.Wait()
	_ = r.out.SetReadDeadline(time.Time{})
	unread, _ := unix.IoctlGetUint32(int(r.out.Fd()), unix.TIOCINQ)
	_, _ = io.CopyN(r, r.out, int64(unread))
}
