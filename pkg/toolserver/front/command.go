package front

import (
	"errors"
	"os/exec"
	"slices"
	"strings"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/process"
)

// bash is the program that E2B's SDKs ask for, whatever the image has.
const bash = "/bin/bash"

// restorePath undoes what Debian's /etc/profile does to a login shell, which is to replace the image's PATH. Folders that a profile has put
// before the system's stay first. It has no line break, so that the line numbers of a command stay right.
const restorePath = `case ":$PATH:" in *":$SANDBOX_PATH:"*) ;; ` +
	`*:/usr/local/*) PATH=:$PATH; PATH=${PATH%%:/usr/local/*}:$SANDBOX_PATH:/usr/local/${PATH#*:/usr/local/}; PATH=${PATH#:};; ` +
	`*) PATH=$SANDBOX_PATH:$PATH;; esac; unset SANDBOX_PATH; `

// command builds the process for a request. Without a program, the class's shell gets the arguments.
func (f *Front) command(asked processConfig) (*exec.Cmd, error) {
	for name := range asked.Envs {
		if name == "" || strings.Contains(name, "=") {
			return nil, invalid("envs has the name %.100q: give one that is not empty and has no equals sign", name)
		}
	}
	program := asked.Cmd
	if program == "" || program == bash && f.Runner.FindShell(bash) != bash {
		program = f.Runner.Shell
	}
	args := append([]string{program}, asked.Args...)
	cmd, err := f.Runner.Command(process.Command{Args: args, Dir: asked.Cwd, Env: process.EnvironmentOf(asked.Envs)})
	if err != nil {
		return nil, invalidError{err}
	}
	if asked.Cmd != bash {
		return cmd, nil
	}
	path := "SANDBOX_PATH=" + process.Environment(cmd.Env).Get("PATH")
	switch args := cmd.Args[1:]; {
	case len(args) >= 3 && slices.Equal(args[:2], []string{"-l", "-c"}):
		args[2] = restorePath + args[2]
		cmd.Env = append(cmd.Env, path)
	case slices.Equal(args, []string{"-i", "-l"}) && program == bash:
		cmd.Env = append(cmd.Env, path, `PROMPT_COMMAND=if [ -n "$SANDBOX_PATH" ]; then `+restorePath+`export -n PROMPT_COMMAND; fi`)
	}
	return cmd, nil
}

// startError blames the request for all but the sandbox's limits.
func startError(cmd *exec.Cmd, err error) error {
	if errors.Is(err, process.ErrTooMany) || errors.Is(err, process.ErrProcessLimit) {
		return err
	}
	return invalid("starting %.200q: %v", cmd.Path, err)
}
