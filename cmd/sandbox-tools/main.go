// Command sandbox-tools gives any image commands and files over MCP. `serve` runs in the sandbox, from an image volume or from the copy
// that `prepare` makes.
// It also does all work on a workspace volume, with `prepare`, `check`, `remove` and `promote`.
// `serve` or `prepare` holds a sandbox back until its NetworkPolicy is enforced, and `probe` finds out whether that is needed.
// `prepare` fetches a sandbox's browser sessions too, and an enrolment's grant.
// In an agent's pod, `run` fetches the session and is the agent's parent, and `attest` only fetches it.
// `add-user` gives the sandbox's user a name, and `exec` runs a program with the environment that the commands of `serve` have.
// `reach` tries a port or the name server from within a sandbox, for kubectl sandbox doctor.
// `tar` is the interpreter of the script that package tarshim writes.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/tarshim"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/version"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/canary"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/wrapper"
)

const usage = `usage: sandbox-tools serve [--addr=:PORT] [--workdir=DIR] [--shell=NAME] [--default-timeout=DURATION]
                           [--max-output-bytes=N] [--max-saved-bytes=N] [--await-variables] [--canary=ADDRESS [--control-hash=HEX]]
                           [--disk=DIR [--disk-limit=N]] [--guard-disk=BYTES:DIR]...
                           [--full-root [--user=NAME] [--uid=N] [--sudo]]
                           [--snapshots=UID [--snapshot-volume=DIR]... [--await-snapshot]]
                           [--reuse=KEY [--reuse-volume=DIR]...]
                           [--name-server [--name-proxy=ADDRESS] [--name=NAME=IP]... [--name-forward=ADDRESS]...]
       sandbox-tools add-user --to=DIR [--name=NAME] [--home=DIR] [--report=FILE]
       sandbox-tools exec [--use=N] -- COMMAND [ARG...]
       sandbox-tools prepare [--install=DIR] [--volume=DIR --task=JSON]
                             [--canary=ADDRESS [--only-report] [--control=ADDRESS|--proxy=ADDRESS --ca-fingerprint=BASE64 --bundle=DIR]]
                             [--server=URL [--grant=DIR] [--session=CONNECTION=FILE]...]
       sandbox-tools probe --canary=ADDRESS --control=ADDRESS|--resolve=NAME
       sandbox-tools reach --dial=ADDRESS|--resolve=NAME
       sandbox-tools check|remove|promote --volume=DIR --task=JSON
       sandbox-tools run -- COMMAND [ARG...]
       sandbox-tools attest
       sandbox-tools --version`

// notStarted is the exit code that a shell has for a command that it cannot find.
const notStarted = 127

func main() {
	if len(os.Args) < 2 {
		exit(2, usage)
	}
	flags := flag.NewFlagSet(os.Args[1], flag.ExitOnError)
	var run func() error
	switch flags.Name() {
	case task.CommandPrepare, task.CommandCheck, task.CommandRemove, task.CommandPromote, canary.CommandProbe:
		run = taskCommand(flags)
	case "reach":
		run = reachCommand(flags)
	case "serve":
		run = serveCommand(flags)
	case "add-user":
		run = addUserCommand(flags)
	case "exec":
		flags.Func("use", "refuse unless a reused pod still serves the use with this number", requireUse)
		if flags.Parse(os.Args[2:]) == nil && flags.NArg() > 0 {
			exit(notStarted, "sandbox-tools: "+toolserver.Exec(flags.Args()).Error())
		}
	case "run":
		if flags.Parse(os.Args[2:]) == nil && flags.NArg() > 0 {
			os.Exit(wrapper.New().Run(flags.Args()))
		}
	case tarshim.Command:
		if len(os.Args) > 2 {
			exit(notStarted, "tar: "+tarshim.Exec(os.Args[2], os.Args[3:]).Error())
		}
	case "attest":
		run = func() error { return wrapper.New().Attest(context.Background()) }
	case "--version":
		fmt.Println(version.Version)
		return
	case "--help", "-h":
		exit(0, usage)
	}
	if run == nil || flags.Parse(os.Args[2:]) != nil || flags.NArg() > 0 {
		exit(2, usage)
	}
	if err := run(); err != nil {
		exit(1, "sandbox-tools: "+err.Error())
	}
}

func requireUse(number string) error {
	if err := toolserver.CheckUse(number); err != nil {
		exit(notStarted, "sandbox-tools: "+err.Error())
	}
	return nil
}

func exit(code int, message string) {
	fmt.Fprintln(os.Stderr, message)
	os.Exit(code)
}
