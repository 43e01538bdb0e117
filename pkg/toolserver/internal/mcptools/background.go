package mcptools

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/mcpserver"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/clip"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/front"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
)

const (
	// startWait lets a process that fails at once say so in the result that starts it.
	startWait = time.Second
	// MaxWaitSeconds is below the minute after which most clients give up.
	MaxWaitSeconds = 50
	// stopGrace is how long a process gets between SIGTERM and SIGKILL.
	stopGrace = 2 * time.Second
	// maxListedCommand is how much of a command a list shows.
	maxListedCommand = 200
)

type StartInput struct {
	Command string   `json:"command" jsonschema:"a command line for the shell"`
	Cwd     string   `json:"cwd,omitempty" jsonschema:"the folder to run in; by default the working folder"`
	Env     []string `json:"env,omitempty" jsonschema:"environment variables to add or replace, each as NAME=value"`
}

// Rewrite accepts env as an object, as run_command does.
func (StartInput) Rewrite(arguments mcpserver.Arguments) error { return rewriteEnv(arguments) }

type CheckInput struct {
	PID         int     `json:"pid,omitempty" jsonschema:"from start_process; leave it out to list the running processes"`
	Input       string  `json:"input,omitempty" jsonschema:"text to write to its standard input first; end a line with a line break"`
	WaitSeconds float64 `json:"wait_seconds,omitempty" jsonschema:"how long to wait for it to end; at most 50"`
}

type StopInput struct {
	PID int `json:"pid" jsonschema:"from start_process"`
}

type ProcessResult struct {
	PID       int             `json:"pid,omitempty"`
	Running   bool            `json:"running"`
	ExitCode  *int            `json:"exit_code,omitempty" jsonschema:"set once it has ended; 128 plus the signal's number if a signal ended it"`
	Output    string          `json:"output" jsonschema:"what it has written to stdout and stderr since the last call"`
	LeftOut   int64           `json:"left_out_bytes,omitempty" jsonschema:"how many bytes of earlier output are not shown"`
	Processes []ListedProcess `json:"processes,omitempty" jsonschema:"the running processes, if no pid was given"`
	Notice    string          `json:"sandbox_notice,omitempty"`

	OutOfMemory bool `json:"out_of_memory,omitempty" jsonschema:"a process was killed at the memory limit"`

	DescendantsRunning bool `json:"descendants_running,omitempty" jsonschema:"it has ended, but processes that it started still run; stop_process ends them"`
}

type ListedProcess struct {
	PID     int    `json:"pid"`
	Command string `json:"command"`

	DescendantsRunning bool `json:"descendants_running,omitempty" jsonschema:"it has ended, but processes that it started still run"`
}

func (s *Server) startProcess(ctx context.Context, c call, in StartInput) (*ProcessResult, error) {
	if in.Command == "" {
		return nil, errors.New("command is empty: give a command line")
	}
	cmd, err := c.runner.Command(process.Command{Line: in.Command, Dir: in.Cwd, Env: in.Env})
	if err != nil {
		return nil, err
	}
	asked := process.Description{Program: cmd.Args[0], Args: cmd.Args[1:], Dir: in.Cwd}
	p, reader, err := s.Processes.Start(process.Spec{Cmd: cmd, OpenInput: true}, asked)
	if err != nil {
		return nil, err
	}
	return s.report(ctx, c, p, reader, startWait)
}

func (s *Server) checkProcess(ctx context.Context, c call, in CheckInput) (*ProcessResult, error) {
	if in.WaitSeconds < 0 || in.WaitSeconds > MaxWaitSeconds {
		return nil, fmt.Errorf("wait_seconds must be between 0 and %d: call again to wait longer", MaxWaitSeconds)
	}
	if in.PID == 0 {
		if in.Input != "" {
			return nil, errors.New("input needs a pid: give the one that start_process returned")
		}
		return s.listProcesses(c), nil
	}
	p, err := s.findProcess(c, in.PID)
	if err != nil {
		return nil, err
	}
	wait := time.Duration(in.WaitSeconds * float64(time.Second))
	if in.Input != "" {
		writing, cancel := context.WithTimeout(ctx, stopGrace)
		defer cancel()
		if err := p.Write(writing, []byte(in.Input)); err != nil {
			return nil, err
		}
		wait = cmp.Or(wait, startWait)
	}
	return s.report(ctx, c, p, p.Attach(process.Unread), wait)
}

func (s *Server) listProcesses(c call) *ProcessResult {
	result := &ProcessResult{}
	for _, p := range slices.DeleteFunc(s.Processes.Running(), c.isForeign) {
		result.Processes = append(result.Processes, ListedProcess{PID: p.PID, Command: listedCommand(p)})
		result.Running = true
	}
	for _, p := range slices.DeleteFunc(s.Processes.Lingering(), c.isForeign) {
		listed := ListedProcess{PID: p.PID, Command: listedCommand(p), DescendantsRunning: true}
		result.Processes = append(result.Processes, listed)
	}
	return result
}

func (s *Server) findProcess(c call, pid int) (*process.Job, error) {
	p, err := s.Processes.Find(pid)
	if err == nil && c.isForeign(p) {
		return nil, fmt.Errorf("process %d belongs to another user: give a pid that start_process has returned", pid)
	}
	return p, err
}

// isForeign reports whether a program has started a job as another user. A model that is not root must neither read its
// output nor write to its input.
func (c call) isForeign(p *process.Job) bool {
	own := c.runner.Files.User
	return own != nil && own.UID != 0 && own.UID != p.User.Uid
}

// mayKill reports whether the model's user could kill a process by a command.
func (c call) mayKill(pid int) bool {
	own := c.runner.Files.User
	return own == nil || own.UID == 0 || process.IsOwnedBy(pid, own.UID)
}

func listedCommand(p *process.Job) string {
	command := strings.Join(append([]string{p.Asked.Program}, p.Asked.Args...), " ")
	return clip.Prefix(command, maxListedCommand)
}

func (s *Server) stopProcess(ctx context.Context, c call, in StopInput) (*ProcessResult, error) {
	p, err := s.findProcess(c, in.PID)
	if err != nil && c.mayKill(in.PID) && process.KillOffender(in.PID) {
		return &ProcessResult{PID: in.PID}, nil
	}
	if err != nil {
		return nil, err
	}
	p.Stop(stopGrace)
	return s.report(ctx, c, p, p.Attach(process.Unread), stopGrace)
}

// report reads output until the process ends or the wait is over, keeps its end, and closes the reader.
func (s *Server) report(ctx context.Context, c call, p *process.Job, reader *process.Reader, wait time.Duration) (*ProcessResult, error) {
	defer reader.Close()
	limit, err := s.outputLimit(c, 0)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	out := &output{send: func(string, string) {}, limit: limit}
	// A process that never pauses would keep Next from waiting, so at most one more buffer is read after the wait.
	for late := 0; err == nil && late < process.BufferSize; {
		var chunk process.Chunk
		chunk, err = reader.Next(ctx)
		out.write(chunk.Data)
		if ctx.Err() != nil {
			late += len(chunk.Data)
		}
	}
	if c.ending() {
		return nil, front.ErrEnding
	}
	out.flush()
	result := &ProcessResult{PID: p.PID, Running: !errors.Is(err, io.EOF), Output: out.end(cmp.Or(limit, clip.MaxEncoded))}
	result.LeftOut = reader.Missed + int64(out.written-len(result.Output))
	if !result.Running {
		exit := p.Exit()
		result.ExitCode = &exit.Code
		result.DescendantsRunning = p.HasDescendants()
		result.OutOfMemory = exit.OutOfMemory()
		if result.OutOfMemory {
			result.Notice = "A process was killed because " + s.Memory.Cause()
		}
	}
	result.Notice = s.Notices(result.Notice)
	c.awaitTurn(len(result.Output))
	return result, nil
}
