package front

import (
	"cmp"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/process"
)

// bash is the program that E2B's SDKs ask for, whatever the image has.
const bash = "/bin/bash"

// restorePath undoes what Debian's /etc/profile does to a login shell, which is to replace the image's PATH. Folders
// that a profile has put before the system's stay first. It has no line break, so that the line numbers of a command
// stay right.
const restorePath = `{ case ":$PATH:" in *":$SANDBOX_PATH:"*) ;; ` +
	`*:/usr/local/*) PATH=:$PATH; PATH=${PATH%%:/usr/local/*}:$SANDBOX_PATH:/usr/local/${PATH#*:/usr/local/}; PATH=${PATH#:};; ` +
	`*) PATH=$SANDBOX_PATH:$PATH;; esac; unset SANDBOX_PATH; }`

// withRestoredPath puts restorePath before a command line, so that bash still replaces itself by the last program of
// "cd app && server". That decides which process a deadline kills, and bash does not do it if a semicolon precedes such
// a list. Other lines get a semicolon: an & would take restorePath into the background, and a comment alone cannot
// follow &&.
func withRestoredPath(line string) string {
	isList := strings.Contains(line, "&&") || strings.Contains(line, "||")
	hasAmpersand := strings.Contains(strings.ReplaceAll(line, "&&", ""), "&")
	if isList && !hasAmpersand && !strings.HasPrefix(strings.TrimSpace(line), "#") {
		return restorePath + " && " + line
	}
	return restorePath + "; " + line
}

// plainCommand builds the process for a request. Without a program, the class's shell gets the arguments.
func plainCommand(runner *process.Runner, asked processConfig) (*exec.Cmd, error) {
	for name := range asked.Envs {
		if name == "" || strings.Contains(name, "=") {
			return nil, invalid("envs has the name %.100q: give one that is not empty and has no equals sign", name)
		}
	}
	command := process.Command{Dir: asked.Cwd, Env: process.EnvironmentOf(asked.Envs)}
	if asked.Cmd == "" && len(asked.Args) == 2 && asked.Args[0] == "-c" && asked.Args[1] != "" {
		command.Line = asked.Args[1]
	} else {
		command.Args = append([]string{cmp.Or(asked.Cmd, runner.Shell)}, asked.Args...)
	}
	cmd, err := runner.Command(command)
	if err != nil {
		return nil, invalidError{err}
	}
	return cmd, nil
}

// e2bCommand is plainCommand, with what E2B's SDKs expect of bash.
func e2bCommand(runner *process.Runner, asked processConfig) (*exec.Cmd, error) {
	if asked.Cmd != bash {
		return plainCommand(runner, asked)
	}
	if runner.FindShell(bash) != bash {
		asked.Cmd = runner.Shell
	}
	cmd, err := plainCommand(runner, asked)
	if err != nil {
		return nil, err
	}
	path := "SANDBOX_PATH=" + process.Environment(cmd.Env).Get("PATH")
	switch args := cmd.Args[1:]; {
	case len(args) >= 3 && slices.Equal(args[:2], []string{"-l", "-c"}):
		args[2] = withRestoredPath(args[2])
		cmd.Env = append(cmd.Env, path)
	case slices.Equal(args, []string{"-i", "-l"}) && asked.Cmd == bash:
		const once = `if [ -n "$SANDBOX_PATH" ]; then ` + restorePath + `; export -n PROMPT_COMMAND; fi`
		cmd.Env = append(cmd.Env, path, "PROMPT_COMMAND="+once)
	}
	return cmd, nil
}

// ownFaults are the errors of a start that no request causes.
var ownFaults = []unix.Errno{unix.EMFILE, unix.ENFILE, unix.ENOMEM, unix.EIO}

// startError blames the request for all but the sandbox's limits and the tool server's own faults.
func startError(cmd *exec.Cmd, err error) error {
	if errors.Is(err, process.ErrTooMany) || errors.Is(err, process.ErrProcessLimit) {
		return err
	}
	if errno, found := process.ErrnoOf(err); found && slices.Contains(ownFaults, errno) {
		return fmt.Errorf("starting %.200q: %w", cmd.Path, err)
	}
	return invalid("starting %.200q: %w", cmd.Path, err)
}

// startErrno names the cause if the request or the sandbox's own processes have kept a command from starting. It
// returns nothing for a fault of the tool server, after which the same request may succeed.
func startErrno(err error) string {
	_, isInvalid := errors.AsType[invalidError](err)
	if !isInvalid && !errors.Is(err, process.ErrProcessLimit) || errors.Is(err, process.ErrNoVariables) {
		return ""
	}
	if errno, found := process.ErrnoOf(err); found {
		return unix.ErrnoName(errno)
	}
	return unix.ErrnoName(unix.EINVAL)
}
