package mcptools

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/mcpserver"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/filesystem"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/front"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/gitbaseline"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
)

const (
	DefaultTimeout    = time.Minute
	maxTimeoutSeconds = 3600
)

type CommandInput struct {
	Command        string   `json:"command,omitempty" jsonschema:"a command line for the shell; give this or args"`
	Args           []string `json:"args,omitempty" jsonschema:"a program and its arguments, run without a shell"`
	Cwd            string   `json:"cwd,omitempty" jsonschema:"the folder to run in; by default the working folder"`
	Env            []string `json:"env,omitempty" jsonschema:"environment variables to add or replace, each as NAME=value"`
	Stdin          string   `json:"stdin,omitempty" jsonschema:"the standard input"`
	TimeoutSeconds float64  `json:"timeout_seconds,omitempty" jsonschema:"seconds until the command is killed; at most 3600"`
	MaxOutputBytes int      `json:"max_output_bytes,omitempty" jsonschema:"how much of stdout and stderr together to return; at most 1048576"`
}

// Rewrite accepts command as a list, and env as an object. The schema has env as a list, because OpenAI's strict mode cannot describe an
// object with any keys.
func (CommandInput) Rewrite(arguments mcpserver.Arguments) error {
	if list, ok := arguments["command"].([]any); ok && arguments["args"] == nil {
		arguments["args"] = list
		delete(arguments, "command")
	}
	return rewriteEnv(arguments)
}

func rewriteEnv(arguments mcpserver.Arguments) error {
	variables, ok := mcpserver.Unquoted(arguments["env"]).(map[string]any)
	if !ok {
		return nil
	}
	list := []any{}
	for _, name := range slices.Sorted(maps.Keys(variables)) {
		switch value, isText := mcpserver.Text(variables[name]); {
		case name == "" || strings.Contains(name, "="):
			return fmt.Errorf("env has the name %.100q: give one that is not empty and has no equals sign", name)
		case isText:
			list = append(list, name+"="+value)
		case variables[name] != nil:
			return fmt.Errorf("env has a list or an object as the value of %.100q: give a string", name)
		}
	}
	arguments["env"] = list
	return nil
}

type CommandResult struct {
	ExitCode    int    `json:"exit_code" jsonschema:"128 plus the signal's number if a signal ended the command"`
	Stdout      string `json:"stdout"`
	Stderr      string `json:"stderr"`
	Truncated   bool   `json:"truncated" jsonschema:"a part of stdout or stderr is missing"`
	StdoutFile  string `json:"stdout_file,omitempty" jsonschema:"the file in which stdout was saved, if a part is missing here"`
	StderrFile  string `json:"stderr_file,omitempty" jsonschema:"the file in which stderr was saved, if a part is missing here"`
	TimedOut    bool   `json:"timed_out"`
	OutOfMemory bool   `json:"out_of_memory,omitempty" jsonschema:"a process was killed at the sandbox's memory limit while the command ran"`
	Notice      string `json:"sandbox_notice,omitempty"`

	OutputMayBeMissing bool `json:"output_may_be_missing,omitempty" jsonschema:"a child still has the output open; its later output is discarded"`
}

// describeRunCommand tells a model what it would otherwise have to find out by failing. Many clients drop a server's instructions.
func (s *Server) describeRunCommand() string {
	text := fmt.Sprintf("Run a command and wait for it. A command line runs in a new %s each time, in the working folder %s",
		s.Runner.Shell, s.Runner.Files.Workdir)
	defer s.Runner.Files.User.Assume()()
	if !filesystem.Writable(s.Runner.Files.Workdir) {
		text += fmt.Sprintf(" (read-only; you can write in %s)", s.Runner.Env.Get("HOME"))
	}
	user := s.Runner.Env.Get("USER")
	if s.Runner.Files.User != nil {
		user = s.Runner.Files.User.Name
	}
	text += fmt.Sprintf(", as the user %s. It is killed after %g seconds unless you give timeout_seconds.",
		user, s.DefaultTimeout.Seconds())
	if s.MaxOutput > 0 {
		text += fmt.Sprintf(" If the output exceeds %d bytes, you get its beginning and end, and a file to search.", s.MaxOutput)
	}
	if s.GitBaseline != "" {
		text += " " + s.GitBaseline + " is a copy of a project. " + gitbaseline.Notice
	}
	return text + " For a server or a long job, use start_process."
}

func (s *Server) runCommand(ctx context.Context, c call, in CommandInput) (*CommandResult, error) {
	if in.TimeoutSeconds < 0 || in.TimeoutSeconds > maxTimeoutSeconds {
		return nil, fmt.Errorf("timeout_seconds must be between 0 and %d: start longer work in the background, as start_process does", maxTimeoutSeconds)
	}
	limit, err := s.outputLimit(c, in.MaxOutputBytes)
	if err != nil {
		return nil, err
	}
	cmd, err := c.runner.Command(process.Command{Line: in.Command, Args: in.Args, Dir: in.Cwd, Env: in.Env})
	if err != nil {
		return nil, err
	}
	send, stopProgress := startProgress(ctx, c.CallToolRequest, s.Heartbeat)
	defer stopProgress()
	stdout, stderr := s.newOutput("stdout", limit, send), s.newOutput("stderr", limit, send)
	defer stdout.close()
	defer stderr.close()
	outputs := map[process.Stream]*output{process.Stdout: stdout, process.Stderr: stderr}
	spec := process.Spec{
		Cmd:     cmd,
		Timeout: cmp.Or(time.Duration(in.TimeoutSeconds*float64(time.Second)), s.DefaultTimeout),
		Output:  func(stream process.Stream, data []byte) { outputs[stream].write(data) },
	}
	if in.Stdin != "" {
		spec.Stdin = strings.NewReader(in.Stdin)
	}
	p, err := s.Runner.Start(spec)
	if err != nil {
		return nil, fmt.Errorf("starting the command: %w", err)
	}
	exit := p.Wait(ctx)
	const killed = "the command was killed and may have run in part: %w"
	switch {
	case c.ending(): // it may also have failed because another was killed first
		return nil, fmt.Errorf(killed, front.ErrEnding)
	case exit.TimedOut && ctx.Err() != nil:
		return nil, fmt.Errorf(killed, context.Cause(ctx))
	}
	stdout.flush()
	stderr.flush()
	c.awaitTurn(min(stdout.written+stderr.written, cmp.Or(limit, MaxContent)))
	result := &CommandResult{ExitCode: exit.Code, TimedOut: exit.TimedOut, OutputMayBeMissing: exit.OutputOpen}
	result.setOutput(stdout, stderr, limit)
	result.OutOfMemory, result.Notice = s.Memory.Report(exit)
	result.Notice = s.Notices(s.Template.AddFailure(result.Notice))
	return result, nil
}
