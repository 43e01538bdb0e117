package toolserver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/memory"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/process"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/toolschema"
)

const (
	defaultTimeout    = time.Minute
	maxTimeoutSeconds = 3600
	defaultShell      = "/bin/sh"
)

type commandInput struct {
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
func (commandInput) Rewrite(arguments toolschema.Arguments) error {
	if list, ok := arguments["command"].([]any); ok && arguments["args"] == nil {
		arguments["args"] = list
		delete(arguments, "command")
	}
	return rewriteEnv(arguments)
}

func rewriteEnv(arguments toolschema.Arguments) error {
	variables, ok := toolschema.Unquoted(arguments["env"]).(map[string]any)
	if !ok {
		return nil
	}
	list := []any{}
	for _, name := range slices.Sorted(maps.Keys(variables)) {
		switch value, isText := toolschema.Text(variables[name]); {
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

type commandResult struct {
	ExitCode    int    `json:"exit_code" jsonschema:"128 plus the signal's number if a signal ended the command"`
	Stdout      string `json:"stdout"`
	Stderr      string `json:"stderr"`
	Truncated   bool   `json:"truncated" jsonschema:"a part of stdout or stderr is missing"`
	StdoutFile  string `json:"stdout_file,omitempty" jsonschema:"the file in which stdout was saved, if a part is missing here"`
	StderrFile  string `json:"stderr_file,omitempty" jsonschema:"the file in which stderr was saved, if a part is missing here"`
	TimedOut    bool   `json:"timed_out"`
	OutOfMemory bool   `json:"out_of_memory,omitempty" jsonschema:"a process was killed at the sandbox's memory limit while the command ran"`
	Notice      string `json:"sandbox_notice,omitempty"`
}

// describeRunCommand tells a model what it would otherwise have to find out by failing. Many clients drop a server's instructions.
func (s *server) describeRunCommand() string {
	text := fmt.Sprintf("Run a command and wait for it. A command line runs in a new %s each time, in the working folder %s", s.shell, s.workdir)
	if !writable(s.workdir) {
		text += fmt.Sprintf(" (read-only; you can write in %s)", s.env.get("HOME"))
	}
	text += fmt.Sprintf(", as the user %s. It is killed after %g seconds unless you give timeout_seconds.", s.env.get("USER"), s.defaultTimeout.Seconds())
	if s.maxOutput > 0 {
		text += fmt.Sprintf(" If the output exceeds %d bytes, you get its beginning and end, and a file to search.", s.maxOutput)
	}
	return text + " For a server or a long job, use start_process."
}

func (s *server) runCommand(ctx context.Context, c call, in commandInput) (*commandResult, error) {
	if in.TimeoutSeconds < 0 || in.TimeoutSeconds > maxTimeoutSeconds {
		return nil, fmt.Errorf("timeout_seconds must be between 0 and %d: start longer work in the background, as start_process does", maxTimeoutSeconds)
	}
	limit, err := s.outputLimit(c, in.MaxOutputBytes)
	if err != nil {
		return nil, err
	}
	cmd, err := s.command(in)
	if err != nil {
		return nil, err
	}
	limited, cancel := context.WithTimeout(ctx, cmp.Or(time.Duration(in.TimeoutSeconds*float64(time.Second)), s.defaultTimeout))
	defer cancel()
	send, stopProgress := startProgress(ctx, c.CallToolRequest, s.heartbeat)
	defer stopProgress()
	stdout, stderr := s.newOutput("stdout", limit, send), s.newOutput("stderr", limit, send)
	defer stdout.close()
	defer stderr.close()
	killsBefore := s.memory.KernelKills()
	exit, err := execute(limited, cmd, in.Stdin, stdout, stderr)
	if err != nil {
		return nil, fmt.Errorf("starting the command: %w", err)
	}
	if exit.TimedOut && ctx.Err() != nil {
		return nil, fmt.Errorf("the command was killed and may have run in part: %w", context.Cause(ctx))
	}
	c.awaitTurn(min(stdout.written+stderr.written, cmp.Or(limit, maxContent)))
	result := &commandResult{ExitCode: exit.Code, TimedOut: exit.TimedOut}
	result.setOutput(stdout, stderr, limit)
	result.OutOfMemory, result.Notice = s.memory.Report(memory.Command{
		KernelKillsBefore: killsBefore, ExitCode: exit.Code, KilledByGuard: exit.OutOfMemory,
	})
	return result, nil
}

// command builds the process.
func (s *server) command(in commandInput) (*exec.Cmd, error) {
	if (in.Command == "") == (len(in.Args) == 0) {
		return nil, errors.New("give either command or args")
	}
	cmd := &exec.Cmd{Args: in.Args, Dir: s.resolve(in.Cwd)}
	if info, err := os.Stat(cmd.Dir); err != nil || !info.IsDir() {
		return nil, fmt.Errorf("cwd %s is not a folder: create it first, or give another", cmd.Dir)
	}
	for _, variable := range in.Env {
		if strings.Index(variable, "=") < 1 {
			return nil, fmt.Errorf("env has the entry %.100q: write each as NAME=value", variable)
		}
	}
	own, err := s.variables.get()
	if err != nil {
		return nil, err
	}
	cmd.Env = slices.Concat(s.env, own, []string{"PWD=" + cmd.Dir}, in.Env)
	if in.Command == "" {
		cmd.Path, err = lookPath(in.Args[0], cmp.Or(environment(cmd.Env).get("PATH"), s.env.get("PATH")), cmd.Dir)
		return cmd, err
	}
	if cmd.Path, err = exec.LookPath(s.shell); err != nil {
		return nil, fmt.Errorf("this image has no %s: give args", s.shell)
	}
	cmd.Args = []string{s.shell, "-c", in.Command}
	return cmd, nil
}

// findShell returns the path of the wanted shell if the image has it, and otherwise defaultShell.
func findShell(wanted string, env environment, workdir string) string {
	found, err := lookPath(cmp.Or(wanted, defaultShell), env.get("PATH"), workdir)
	if err == nil {
		found, err = exec.LookPath(found)
	}
	if err != nil {
		return defaultShell
	}
	return found
}

// lookPath finds a program by the command's PATH and folder. exec.LookPath alone would use the server's.
func lookPath(name, path, cwd string) (string, error) {
	if strings.Contains(name, "/") {
		return name, nil
	}
	for _, folder := range filepath.SplitList(path) {
		if found, err := exec.LookPath(filepath.Join(resolve(cwd, folder), name)); err == nil {
			return found, nil
		}
	}
	return "", fmt.Errorf("there is no program %q in PATH (%s): give its full path, or use an image that has it", name, path)
}

// execute runs cmd, and kills it with all its descendants if ctx ends first. It has pipes of its own for the output: those of os/exec either
// wait for a background child, or are closed under it.
func execute(ctx context.Context, cmd *exec.Cmd, stdin string, stdout, stderr *output) (process.Exit, error) {
	var collecting sync.WaitGroup
	defer collecting.Wait()
	for field, out := range map[*io.Writer]*output{&cmd.Stdout: stdout, &cmd.Stderr: stderr} {
		reader, writer, err := os.Pipe()
		if err != nil {
			return process.Exit{}, err
		}
		*field = writer
		collecting.Go(func() { out.collect(reader) })
		defer func() {
			_ = reader.SetReadDeadline(time.Now().Add(process.OutputGrace))
			_ = writer.Close()
		}()
	}
	if stdin != "" {
		reader, writer, err := os.Pipe()
		if err != nil {
			return process.Exit{}, err
		}
		cmd.Stdin = reader
		go func() {
			_, _ = writer.WriteString(stdin) // the command need not read it all
			_ = writer.Close()
		}()
		defer func() {
			_ = writer.SetWriteDeadline(time.Now().Add(process.OutputGrace))
			_ = reader.Close()
		}()
	}
	started, err := process.StartChild(cmd)
	if err != nil {
		return process.Exit{}, err
	}
	allKilled := make(chan struct{})
	spare := context.AfterFunc(ctx, func() {
		defer close(allKilled)
		started.Kill()
	})
	code := started.Wait()
	killed := !spare()
	if killed {
		<-allKilled
	}
	return process.Exit{Code: code, TimedOut: killed, OutOfMemory: started.KilledForMemory()}, nil
}
