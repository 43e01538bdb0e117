package front

import (
	"context"
	"errors"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/processapi"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
)

// bash is the program that E2B's SDKs ask for, whatever the image has.
const bash = "/bin/bash"

// restorePath undoes what Debian's /etc/profile does to a login shell, which is to replace the image's PATH. Folders
// that a profile has put before the system's stay first. It has no line break, so that the line numbers of a command
// that follows it stay right.
const restorePath = `{ case ":$PATH:" in *":$SANDBOX_PATH:"*) ;; *:/usr/local/*) PATH=:$PATH; ` +
	`PATH=${PATH%%:/usr/local/*}:$SANDBOX_PATH:/usr/local/${PATH#*:/usr/local/}; PATH=${PATH#:};; ` +
	`*) PATH=$SANDBOX_PATH:$PATH;; esac; unset SANDBOX_PATH; }`

// bashLogin does what bash does for --login, and then restorePath. Bash quotes a command line in its errors, so that
// line must be the caller's alone. The profiles cannot be left to bash, because they would see the BASH_ENV that names
// this script, and could replace it.
const bashLogin = `if [ -e /etc/profile ]; then . /etc/profile; fi
if [ -e ~/.bash_profile ]; then . ~/.bash_profile
elif [ -e ~/.bash_login ]; then . ~/.bash_login
elif [ -e ~/.profile ]; then . ~/.profile; fi
if eval "[ -e \"${BASH_ENV-}\" ]"; then eval ". \"$BASH_ENV\""; fi
` + restorePath + "\n"

// e2bCommand is plainCommand, with what E2B's SDKs expect of bash and of the folder.
func e2bCommand(ctx context.Context, asked processapi.Config) (spec process.Spec, err error) {
	runner := runnerOf(ctx)
	wantsBash := asked.Cmd == bash
	if wantsBash && runner.FindShell(bash) != bash {
		asked.Cmd = runner.Shell
	}
	asked.Cwd, err = pathOf(ctx, asked.Cwd)
	if err != nil {
		return spec, invalidError{err}
	}
	spec.Cmd, err = plainCommand(runner, asked)
	if err != nil && isE2B(ctx) && errors.Is(runner.Files.CheckFolder(asked.Cwd), fs.ErrNotExist) {
		return spec, invalid("cwd '%s' does not exist: create it first, or give another", asked.Cwd)
	}
	if err == nil && wantsBash {
		keepPath(&spec)
	}
	return spec, err
}

// keepPath gives a login shell the image's PATH.
func keepPath(spec *process.Spec) {
	cmd := spec.Cmd
	args := cmd.Args[1:]
	isBash := filepath.Base(cmd.Path) == "bash"
	runsLine := len(args) >= 3 && slices.Equal(args[:2], []string{"-l", "-c"})
	switch {
	case runsLine && isBash:
		cmd.Args = slices.Insert(cmd.Args, 1, "--noprofile")
		spec.BashStartup = bashLogin
	case runsLine:
		args[2] = restorePath + "; " + args[2]
	case isBash && slices.Equal(args, []string{"-i", "-l"}):
		const once = `if [ -n "$SANDBOX_PATH" ]; then ` + restorePath + `; export -n PROMPT_COMMAND; fi`
		cmd.Env = append(cmd.Env, "PROMPT_COMMAND="+once)
	default:
		return
	}
	cmd.Env = append(cmd.Env, "SANDBOX_PATH="+process.Environment(cmd.Env).Get("PATH"))
}
