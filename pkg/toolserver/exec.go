package toolserver

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/environment"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/snapshot"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/template"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/users"
)

// Exec replaces this process by a program that has the environment of the tool server's commands, and with full root
// their user. Like them, it waits while a snapshot is taken or restored. It returns only if that fails.
func Exec(args []string) error {
	if err := snapshot.AwaitOpen(stateFolder); err != nil {
		return err
	}
	workdir, err := os.Getwd()
	if err != nil {
		return err
	}
	ofClaim := environment.LoadVariables(environment.VariablesFile, false)
	ofE2B := environment.LoadVariables(environment.E2bVariablesFile, false)
	ofTemplate := template.Load(templateFile)
	var runner *process.Runner
	if settings := environment.LoadFullRoot(environment.FullRootFile); settings == nil {
		runner = ofTemplate.Runner(environment.NewRunner(workdir, ofClaim, ofE2B))
		if ofTemplate.Workdir != "" && os.Chdir(ofTemplate.Workdir) == nil {
			workdir = ofTemplate.Workdir
		}
	} else {
		runner = ofTemplate.Runner(settings.NewRunner(ofClaim, ofE2B)).Default()
		if workdir == settings.ContainerDir && os.Chdir(runner.Files.Workdir) == nil {
			workdir = runner.Files.Workdir
		}
		if err := become(runner.Files.User); err != nil {
			return fmt.Errorf("switching to the user %s: %w", runner.Files.User.Name, err)
		}
	}
	// Runner.Command would refuse a folder that this process is in, but could not enter by its path.
	env, _ := runner.Environment() // they are not awaited
	program, err := process.LookPath(args[0], env.Get("PATH"), workdir)
	if err != nil {
		return err
	}
	unique := (&exec.Cmd{Env: runner.WithDefaults(env)}).Environ()
	return fmt.Errorf("starting %s: %w", program, syscall.Exec(program, args, unique))
}

// become changes the user of this process for good, and gives that user its terminal or its pipes.
func become(user *users.User) error {
	for _, stream := range []*os.File{os.Stdin, os.Stdout, os.Stderr} {
		if isPipeOrTerminal(stream) {
			_ = stream.Chown(int(user.UID), -1) // most programs work without it
		}
	}
	var groups []int
	for _, group := range user.Groups {
		groups = append(groups, int(group))
	}
	if err := cmp.Or(syscall.Setgroups(groups), syscall.Setgid(int(user.GID))); err != nil {
		return err
	}
	return syscall.Setuid(int(user.UID))
}

func isPipeOrTerminal(file *os.File) bool {
	if info, err := file.Stat(); err == nil && info.Mode().Type() == fs.ModeNamedPipe {
		return true
	}
	_, err := unix.IoctlGetWinsize(int(file.Fd()), unix.TIOCGWINSZ)
	return err == nil
}
