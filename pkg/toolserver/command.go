package toolserver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	defaultTimeoutSeconds = 60
	maxTimeoutSeconds     = 3600
	defaultPath           = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
	// outputGrace is how long a command's children, such as a tee, may still add to its output after it has ended.
	outputGrace = 100 * time.Millisecond
)

type commandInput struct {
	Command        string            `json:"command,omitempty" jsonschema:"a command line for /bin/sh -c; give this or args"`
	Args           []string          `json:"args,omitempty" jsonschema:"a program and its arguments, run without a shell"`
	Cwd            string            `json:"cwd,omitempty" jsonschema:"the folder to run in; by default the working folder"`
	Env            map[string]string `json:"env,omitempty" jsonschema:"environment variables to add or replace"`
	Stdin          string            `json:"stdin,omitempty" jsonschema:"the standard input"`
	TimeoutSeconds float64           `json:"timeout_seconds,omitempty" jsonschema:"when the command is killed; by default 60, at most 3600"`
}

type commandResult struct {
	ExitCode  int    `json:"exit_code" jsonschema:"128 plus the signal's number if a signal ended the command"`
	Stdout    string `json:"stdout"`
	Stderr    string `json:"stderr"`
	Truncated bool   `json:"truncated" jsonschema:"the beginning of stdout or stderr is missing: at most the last MiB of each is kept"`
	TimedOut  bool   `json:"timed_out"`
}

func (s *server) runCommand(ctx context.Context, c call, in commandInput) (*commandResult, error) {
	if in.TimeoutSeconds < 0 || in.TimeoutSeconds > maxTimeoutSeconds {
		return nil, fmt.Errorf("timeout_seconds must be between 0 and %d: start longer work in the background", maxTimeoutSeconds)
	}
	cmd, err := s.command(in)
	if err != nil {
		return nil, err
	}
	limited, cancel := context.WithTimeout(ctx, time.Duration(cmp.Or(in.TimeoutSeconds, defaultTimeoutSeconds)*float64(time.Second)))
	defer cancel()
	send := progress(ctx, c.CallToolRequest)
	stdout, stderr := &output{stream: "stdout", send: send}, &output{stream: "stderr", send: send}
	code, killed, err := execute(limited, cmd, in.Stdin, stdout, stderr)
	if err != nil {
		return nil, fmt.Errorf("starting the command: %w", err)
	}
	if killed && ctx.Err() != nil {
		return nil, fmt.Errorf("the command was killed and may have run in part: %w", context.Cause(ctx))
	}
	c.awaitTurn(stdout.written + stderr.written)
	result := &commandResult{ExitCode: code, Stdout: stdout.text(), Stderr: stderr.text(), TimedOut: killed}
	result.Truncated = len(result.Stdout)+len(result.Stderr) < stdout.written+stderr.written
	return result, nil
}

// command builds the process. A session of its own gives it a process group that it cannot leave, and no terminal to wait at.
func (s *server) command(in commandInput) (*exec.Cmd, error) {
	if (in.Command == "") == (len(in.Args) == 0) {
		return nil, errors.New("give either command or args")
	}
	cmd := &exec.Cmd{Args: in.Args, Dir: resolve(s.workdir, in.Cwd), SysProcAttr: &syscall.SysProcAttr{Setsid: true}}
	if info, err := os.Stat(cmd.Dir); err != nil || !info.IsDir() {
		return nil, fmt.Errorf("cwd %s is not a folder: make it first, or give another", cmd.Dir)
	}
	cmd.Env = append(slices.Clone(s.env), "PWD="+cmd.Dir)
	for name, value := range in.Env {
		if name == "" || strings.Contains(name, "=") {
			return nil, fmt.Errorf("env has the name %q: give one that is not empty and has no equals sign", name)
		}
		cmd.Env = append(cmd.Env, name+"="+value)
	}
	var err error
	if in.Command == "" {
		cmd.Path, err = lookPath(in.Args[0], cmp.Or(in.Env["PATH"], searchPath()), cmd.Dir)
		return cmd, err
	}
	if cmd.Path, err = exec.LookPath(s.shell); err != nil {
		return nil, errors.New("this image has no /bin/sh: give args")
	}
	cmd.Args = []string{s.shell, "-c", in.Command}
	return cmd, nil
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
	return "", fmt.Errorf("there is no program %q in PATH (%s): give its whole path, or use an image that has it", name, path)
}

func searchPath() string { return cmp.Or(os.Getenv("PATH"), defaultPath) }

// environment is the server's own, with what a user lacks who is not in /etc/passwd: container runtimes give that user the read-only
// HOME "/". The temporary folder is preferred to the working folder, so that caches stay out of the user's work.
func environment(workdir string) []string {
	home := workdir
	for _, folder := range []string{os.Getenv("HOME"), os.TempDir()} {
		if os.MkdirAll(folder, 0o755) == nil && unix.Access(folder, unix.W_OK) == nil {
			home = folder
			break
		}
	}
	return append(os.Environ(), "HOME="+home, "PATH="+searchPath(), "USER="+cmp.Or(os.Getenv("USER"), "sandbox"))
}

// execute runs cmd, and kills its process group if ctx ends first. It has pipes of its own for the output: those of os/exec either
// wait for a background child, or are closed under it.
func execute(ctx context.Context, cmd *exec.Cmd, stdin string, stdout, stderr *output) (code int, killed bool, err error) {
	var collecting sync.WaitGroup
	defer collecting.Wait()
	for field, out := range map[*io.Writer]*output{&cmd.Stdout: stdout, &cmd.Stderr: stderr} {
		reader, writer, err := os.Pipe()
		if err != nil {
			return 0, false, err
		}
		*field = writer
		collecting.Go(func() { out.collect(reader) })
		defer func() {
			_ = reader.SetReadDeadline(time.Now().Add(outputGrace))
			_ = writer.Close()
		}()
	}
	if stdin != "" {
		cmd.Stdin, cmd.WaitDelay = strings.NewReader(stdin), outputGrace
	}
	wait, err := start(cmd)
	if err != nil {
		return 0, false, err
	}
	group := -cmd.Process.Pid
	spare := context.AfterFunc(ctx, func() { _ = syscall.Kill(group, syscall.SIGKILL) })
	code = wait()
	return code, !spare(), nil
}
