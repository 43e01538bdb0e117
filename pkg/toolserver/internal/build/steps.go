package build

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"syscall"

	"github.com/moby/buildkit/frontend/dockerfile/shell"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/template"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/users"
)

const (
	maxTitle = 200
	// maxVariables bounds what a few steps could grow by doubling a variable.
	maxVariables = 128 << 10
	// E2B's SDKs use these two, whatever the image has.
	e2bUser  = "user"
	e2bShell = "/bin/bash"
)

// platformArgs are the ARGs that Docker predefines.
var platformArgs = process.Environment{
	"TARGETOS=linux", "TARGETARCH=" + runtime.GOARCH, "TARGETPLATFORM=linux/" + runtime.GOARCH,
	"BUILDOS=linux", "BUILDARCH=" + runtime.GOARCH, "BUILDPLATFORM=linux/" + runtime.GOARCH,
}

// steps is the state of a running stage.
type steps struct {
	recipe  snapshotapi.Recipe
	stage   *snapshotapi.Stage
	later   []*snapshotapi.Stage
	image   *Image  // nil without full root
	network Network // may be nil
	notices func(notice string) string
	base    *process.Runner
	uploads map[string]*upload
	log     *buildLog

	// settings begin as those of the template that the build starts from.
	settings template.Settings
	// env has the variables of ENV and ARG.
	env process.Environment
}

// runAll returns the number of the step that has failed, with an error that names it.
func (s *steps) runAll(ctx context.Context) (failed int, _ error) {
	if wanted := s.recipe.Architecture; wanted != "" && wanted != runtime.GOARCH {
		return 0, fmt.Errorf("the recipe is for %.20s, and the node is %s: select that architecture with the class's "+
			"nodeSelector", wanted, runtime.GOARCH)
	}
	if s.stage.Parent == nil {
		if err := s.removeAdditions(); err != nil {
			return 0, err
		}
	}
	s.env = slices.Clone(s.settings.Env)
	if s.stage.Parent != nil {
		s.env = s.settings.BuildEnv
	}
	for i, step := range s.stage.Steps {
		number, title := s.stage.Offset+i+1, titleOf(step)
		s.log.addTitle(fmt.Sprintf("[%d/%d] %s", number, len(s.recipe.Steps), title))
		err := s.apply(ctx, step)
		s.afterStep()
		if err != nil {
			return number, fmt.Errorf("step %d (%s) has failed: %w", number, title, err)
		}
	}
	if s.stage.Copied && s.network != nil {
		s.network.RemoveCertificates()
	}
	if len(s.later) > 0 {
		return 0, nil
	}
	err := s.restoreAdditions()
	s.restoreWorkdir()
	return 0, err
}

// afterStep logs the refused hosts also if the step has succeeded, as curl | sh does without its download.
func (s *steps) afterStep() {
	if s.network == nil {
		return
	}
	if notice := s.notices(""); notice != "" {
		line := lineWriter{log: s.log}
		line.write([]byte(notice + "\n"))
	}
	s.network.InstallCertificates()
}

func titleOf(step snapshotapi.Step) string {
	title := cmp.Or(step.Title, step.Instruction+" "+strings.Join(step.Args, " "))
	title = strings.Join(strings.Fields(title), " ")
	if len(title) > maxTitle {
		return strings.ToValidUTF8(title[:maxTitle], "") + "…"
	}
	return title
}

// result returns the template's settings. It keeps the start command of its source unless the recipe has one.
func (s *steps) result() template.Settings {
	settings := s.settings
	if len(s.later) > 0 {
		settings.BuildEnv = s.env
		return settings
	}
	settings.BuildEnv = nil
	settings.Built = true
	if len(s.recipe.Start) > 0 {
		settings.Start = s.program(s.recipe.Start)
		settings.Ready = nil
		settings.StartEnv = nil
	}
	if len(s.recipe.Ready) > 0 {
		settings.Ready = s.program(s.recipe.Ready)
	}
	if s.recipe.E2B {
		settings.StartEnv = slices.Concat(settings.StartEnv, s.env)
	}
	return settings
}

func (s *steps) program(args []string) []string {
	if s.recipe.E2B && args[0] == e2bShell {
		return slices.Concat([]string{s.base.FindShell(e2bShell)}, args[1:])
	}
	return args
}

func (s *steps) apply(ctx context.Context, step snapshotapi.Step) error {
	if step.Instruction == "FROM" { // the sandbox has started from it
		return nil
	}
	current, err := s.runnerOf(s.currentUser())
	if err != nil {
		return err
	}
	if step, err = s.evaluate(step, current); err != nil {
		return err
	}
	switch count := len(step.Args); {
	case step.Instruction == "RUN" && count > 0:
		return s.run(ctx, step)
	case (step.Instruction == "COPY" || step.Instruction == "ADD") && count > 1:
		return s.copy(step, current)
	case (step.Instruction == "ENV" || step.Instruction == "ARG") && count%2 == 0:
		return s.setVariables(step)
	case step.Instruction == "WORKDIR" && count == 1:
		s.settings.Workdir = absolute(current.Files.Workdir, step.Args[0])
		return current.Files.WithWritableFolders(makeFolders(s.settings.Workdir, current.Files.User))
	case step.Instruction == "USER" && count == 1:
		s.settings.User, err = s.resolveUser(step.Args[0])
		return err
	}
	return errors.New("this tool server does not know such a step")
}

// evaluate returns a step without the quotes and variables of its words.
func (s *steps) evaluate(step snapshotapi.Step, current *process.Runner) (snapshotapi.Step, error) {
	env := shell.EnvsFromSlice(slices.Concat(platformArgs, s.visibleVariables(current), s.env))
	lexer := shell.NewLex('\\')
	words := []*string{&step.User, &step.Mode}
	if step.Instruction != "RUN" {
		step.Args = slices.Clone(step.Args)
		for i := range step.Args {
			words = append(words, &step.Args[i])
		}
	}
	var err error
	for _, word := range words {
		if *word, _, err = lexer.ProcessWord(*word, env); err != nil {
			return step, err
		}
	}
	if step.Expand {
		lexer.SkipProcessQuotes = true
		step.Content, _, err = lexer.ProcessWord(step.Content, env)
	}
	return step, err
}

// currentUser is empty for the class's user.
func (s *steps) currentUser() string {
	if s.recipe.E2B || s.base.Users == nil {
		return s.settings.User
	}
	return cmp.Or(s.settings.User, users.Root)
}

// resolveUser checks a user, and returns an empty name for the class's.
func (s *steps) resolveUser(name string) (string, error) {
	meansDefault := s.recipe.E2B && name == e2bUser
	if s.base.Users == nil {
		if own := s.base.Env.Get("USER"); name != own && !meansDefault {
			return "", fmt.Errorf("this sandbox runs everything as %s, and cannot switch to %.40q: use a class with "+
				"full root (kubectl sandbox init --full-root --snapshots writes one)", own, name)
		}
		return "", nil
	}
	_, err := s.base.Users.Named(name)
	if _, unknown := errors.AsType[users.UnknownError](err); unknown && meansDefault {
		return "", nil
	}
	return name, err
}

func (s *steps) runnerOf(user string) (*process.Runner, error) {
	runner := template.Settings{Workdir: s.settings.Workdir}.Runner(s.base)
	if user == "" {
		return runner, nil
	}
	user, err := s.resolveUser(user)
	if user == "" || err != nil {
		return runner, err
	}
	return runner.Users.Named(user)
}

func (s *steps) setVariables(step snapshotapi.Step) error {
	for pair := range slices.Chunk(step.Args, 2) {
		name, value := pair[0], pair[1]
		if name == "" || strings.Contains(name, "=") || strings.Contains(name+value, "\x00") {
			return fmt.Errorf("%.100q cannot be a variable: give a name without an equals sign, and no NUL", name)
		}
		s.env.Set(name, value)
		if step.Instruction == "ENV" {
			s.settings.Env.Set(name, value)
		}
	}
	if len(strings.Join(slices.Concat(s.env, s.settings.Env), "")) > maxVariables {
		return errors.New("the variables are too large: write large values to a file")
	}
	return nil
}

// restoreWorkdir creates the working folder again if a step has removed it. As in Docker, it then belongs to root.
func (s *steps) restoreWorkdir() {
	_ = makeFolders(cmp.Or(s.settings.Workdir, s.base.Files.Workdir), nil) // a command reports that it is missing
}

func (s *steps) run(ctx context.Context, step snapshotapi.Step) error {
	runner, err := s.runnerOf(cmp.Or(step.User, s.currentUser()))
	if err != nil {
		return err
	}
	s.removeAddedVariables(runner)
	s.restoreWorkdir()
	cmd, err := runner.Command(process.Command{Args: s.program(step.Args), Env: s.env})
	if err != nil {
		return err
	}
	streams := [...]lineWriter{process.Stdout: {log: s.log}, process.Stderr: {log: s.log}}
	output := func(stream process.Stream, data []byte) { streams[stream].write(data) }
	p, err := runner.Start(process.Spec{Cmd: cmd, Output: output})
	if err != nil {
		return err
	}
	exit := p.Wait(ctx)
	_ = p.SignalDescendants(syscall.SIGKILL) // as in Docker; usually there are none
	streams[process.Stdout].flush()
	streams[process.Stderr].flush()
	switch {
	case exit.OutOfMemory() && exit.Code != 0:
		return errors.New("it ran out of memory: give the build more")
	case exit.Code != 0:
		return fmt.Errorf("it exited with %d", exit.Code)
	}
	return nil
}
