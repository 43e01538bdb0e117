package toolserver

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/process"
)

// This file makes the server a front.Sandbox.

// bash is the program that E2B's SDKs ask for, whatever the image has.
const bash = "/bin/bash"

// restorePath undoes what Debian's /etc/profile does to a login shell, which is to replace the image's PATH. Folders that a profile has put
// before the system's stay first. It has no line break, so that the line numbers of a command stay right.
const restorePath = `case ":$PATH:" in *":$SANDBOX_PATH:"*) ;; ` +
	`*:/usr/local/*) PATH=:$PATH; PATH=${PATH%%:/usr/local/*}:$SANDBOX_PATH:/usr/local/${PATH#*:/usr/local/}; PATH=${PATH#:};; ` +
	`*) PATH=$SANDBOX_PATH:$PATH;; esac; unset SANDBOX_PATH; `

// Command builds the process for a request of the HTTP front. Without a program, the class's shell gets the arguments.
func (s *server) Command(asked process.Description) (*exec.Cmd, error) {
	for name := range asked.Env {
		if name == "" || strings.Contains(name, "=") {
			return nil, fmt.Errorf("envs has the name %.100q: give one that is not empty and has no equals sign", name)
		}
	}
	program := asked.Program
	if _, err := exec.LookPath(bash); program == "" || program == bash && err != nil {
		program = s.shell
	}
	cmd, err := s.command(commandInput{Args: append([]string{program}, asked.Args...), Cwd: asked.Dir, Env: asEnvironment(asked.Env)})
	if err != nil || asked.Program != bash {
		return cmd, err
	}
	path := "SANDBOX_PATH=" + environment(cmd.Env).get("PATH")
	switch args := cmd.Args[1:]; {
	case len(args) >= 3 && slices.Equal(args[:2], []string{"-l", "-c"}):
		args[2] = restorePath + args[2]
		cmd.Env = append(cmd.Env, path)
	case slices.Equal(args, []string{"-i", "-l"}) && program == bash:
		cmd.Env = append(cmd.Env, path, `PROMPT_COMMAND=if [ -n "$SANDBOX_PATH" ]; then `+restorePath+`export -n PROMPT_COMMAND; fi`)
	}
	return cmd, nil
}

// Resolve returns the absolute form of a path.
func (s *server) Resolve(path string) string { return s.resolve(path) }

// User returns the name of the sandbox's user.
func (s *server) User() string { return s.env.get("USER") }

// python builds the process of a code context.
func (s *server) python(dir string, args ...string) (*exec.Cmd, error) {
	program, err := s.findPython()
	if err != nil {
		return nil, err
	}
	return s.command(commandInput{Args: append([]string{program}, args...), Cwd: dir})
}

func (s *server) findPython() (string, error) {
	own, _ := s.variables.get() // a command reports it if they are missing
	path := slices.Concat(s.env, own).get("PATH")
	for _, name := range []string{"python3", "python"} {
		if program, err := lookPath(name, path, s.workdir); err == nil {
			return program, nil
		}
	}
	return "", fmt.Errorf("code needs Python, and this image has neither python3 nor python in its PATH (%s): use an image that has it", path)
}
