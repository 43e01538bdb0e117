package front

import (
	"cmp"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/processapi"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
)

// plainCommand builds the process for a request. Without a program, the class's shell gets the arguments.
func plainCommand(runner *process.Runner, asked processapi.Config) (*exec.Cmd, error) {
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
