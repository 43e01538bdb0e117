// Package gitbaseline turns a sandbox's copy of a project into a git repository, so that an agent can see its changes.
package gitbaseline

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
)

const (
	// Notice is what the agent must know.
	Notice = "Only the files of the working tree count as your work. Commits, branches and stashes are discarded."
	// unfinished is the marker's name until the baseline is complete, so that a restart begins again.
	unfinished = task.BaselineMarker + ".unfinished"

	// timeout limits how long a large project or a slow volume delays the sandbox.
	timeout  = time.Minute
	maxQuote = 500
)

// git has the settings that apply only to the baseline.
var git = []string{
	"git", "-c", "core.logAllRefUpdates=false", "-c", "core.hooksPath=/dev/null",
	"-c", "gc.auto=0", "-c", "maintenance.auto=false",
}

var initSteps = [][]string{
	{"-c", "init.defaultBranch=main", "init", "--quiet"},
	{"config", "core.logAllRefUpdates", "true"},
	{"config", "user.name", "Sandbox"},
	{"config", "user.email", "sandbox@example.com"},
}

// rootStep makes an empty commit whose ID is always the same.
var rootStep = []string{"commit", "--quiet", "--allow-empty", "--no-gpg-sign", "--message=Empty root"}

var rootDates = process.Environment{"GIT_AUTHOR_DATE=@946684800 +0000", "GIT_COMMITTER_DATE=@946684800 +0000"}

var commitSteps = [][]string{
	{"add", "--all", "--force"}, // a project may have files that its own .gitignore names
	{"commit", "--quiet", "--allow-empty", "--no-gpg-sign", "--message=Baseline of the project", "--message=" + Notice},
}

// Create commits all files of a folder to a new repository, unless the folder has one. A failure leaves nothing behind.
// With sameRoot, all such repositories begin with the same commit, by which programs recognise a repository.
func Create(ctx context.Context, runner process.Runner, folder string, sameRoot bool) error {
	repository := filepath.Join(folder, ".git")
	if _, err := os.Lstat(filepath.Join(repository, unfinished)); err == nil {
		if err := os.RemoveAll(repository); err != nil {
			return err
		}
	}
	if err := os.Mkdir(repository, 0o755); errors.Is(err, fs.ErrExist) {
		return nil
	} else if err != nil {
		return err
	}
	// The claim's variables arrive only once the sandbox is ready.
	runner.Variables = func() (process.Environment, error) {
		return process.Environment{"GIT_DIR=" + repository}, nil
	}
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, fmt.Errorf("git has not finished within %s", timeout))
	defer cancel()
	if err := fill(ctx, &runner, repository, sameRoot); err != nil {
		return errors.Join(context.Cause(ctx), err, os.RemoveAll(repository))
	}
	return nil
}

func fill(ctx context.Context, runner *process.Runner, repository string, sameRoot bool) error {
	at := func(name string) string { return filepath.Join(repository, name) }
	// The hook reaches agents that never see the descriptions of our tools.
	err := errors.Join(
		os.WriteFile(at(unfinished), nil, 0o644),
		os.Mkdir(at("hooks"), 0o755),
		os.WriteFile(at("hooks/post-commit"), []byte("#!/bin/sh\necho '"+Notice+"'\n"), 0o755))
	if err != nil {
		return err
	}
	var commands []process.Command
	add := func(env process.Environment, steps ...[]string) {
		for _, step := range steps {
			commands = append(commands, process.Command{Args: slices.Concat(git, step), Dir: at(".."), Env: env})
		}
	}
	add(nil, initSteps...)
	if sameRoot {
		add(rootDates, rootStep)
	}
	add(nil, commitSteps...)
	for _, command := range commands {
		if err := run(ctx, runner, command); err != nil {
			return err
		}
	}
	return os.Rename(at(unfinished), at(task.BaselineMarker))
}

func run(ctx context.Context, runner *process.Runner, command process.Command) error {
	cmd, err := runner.Command(command)
	if err != nil {
		return err
	}
	var last []byte
	p, err := runner.Start(process.Spec{Cmd: cmd, Output: func(_ process.Stream, data []byte) {
		last = append(last, data...)
		last = last[max(len(last)-maxQuote, 0):]
	}})
	if err != nil {
		return err
	}
	if code := p.Wait(ctx).Code; code != 0 {
		return fmt.Errorf("git has exited with %d: %s", code, last)
	}
	return nil
}
