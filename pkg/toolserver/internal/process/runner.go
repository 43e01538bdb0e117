// Package process builds and runs the commands of a sandbox, kills them with their descendants, and keeps a table of
// those that run in the background, with their latest output. It knows neither HTTP nor MCP.
package process

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/filesystem"
)

// DefaultShell runs command lines if the image lacks the class's shell.
const DefaultShell = "/bin/sh"

// ErrNoVariables is the error of Runner.Variables until the API server has sent them.
var ErrNoVariables = errors.New("this sandbox has a new pod, which has not received its environment variables yet: " +
	"acquire the sandbox again")

// foreseenError is a refusal, with the error that the kernel would have returned.
type foreseenError struct {
	error
	errno syscall.Errno
}

func foresee(errno syscall.Errno, format string, args ...any) error {
	return foreseenError{fmt.Errorf(format, args...), errno}
}

// ErrnoOf returns the kernel's error that has kept a command from starting, or its equivalent.
func ErrnoOf(err error) (_ syscall.Errno, found bool) {
	if foreseen, ok := errors.AsType[foreseenError](err); ok {
		return foreseen.errno, true
	}
	if errors.Is(err, ErrProcessLimit) {
		return syscall.EAGAIN, true
	}
	return errors.AsType[syscall.Errno](err)
}

// Runner builds and starts every process of the tool server.
type Runner struct {
	Files *filesystem.Files
	// Shell is the path of the program that runs command lines.
	Shell string
	// Env is what every command gets.
	Env Environment
	// Variables returns the claim's own variables, which override Env. No command is built while it fails.
	Variables func() (Environment, error)
	// Defaults, unless it is nil, returns further variables that depend on all others of a command.
	Defaults func(Environment) Environment
	// SharesSession gives a command with pipes only a process group of its own. A server such as sshd takes itself for a
	// daemon, and stays in the foreground, if it leads a session and its parent is PID 1.
	SharesSession bool
	// KernelKills returns how many processes the kernel has killed for lack of memory so far.
	KernelKills func() int
	// Users is nil in a sandbox that has only one user. Otherwise commands run as Files.User.
	Users Users
}

// Users makes the Runners of a sandbox's users, with the groups that they have at that moment.
type Users interface {
	Default() *Runner
	// Named takes USER or USER:GROUP, each a name or a number. The caller may change the Runner and its Files.
	Named(user string) (*Runner, error)
}

// Default returns the Runner of the default user.
func (r *Runner) Default() *Runner {
	if r.Users == nil {
		return r
	}
	return r.Users.Default()
}

// Command is what a caller wants to run.
type Command struct {
	// Either Line is a command line for the shell, or Args are a program and its arguments.
	Line string
	Args []string
	// Dir is empty for the working folder.
	Dir string
	Env Environment
}

// Environment returns Env with the claim's variables. With an error, it returns Env alone.
func (r *Runner) Environment() (Environment, error) {
	own, err := r.Variables()
	return slices.Concat(r.Env, own), err
}

// WithDefaults completes the variables of a command.
func (r *Runner) WithDefaults(env Environment) Environment {
	if r.Defaults == nil {
		return env
	}
	return slices.Concat(r.Defaults(env), env)
}

// Command decides the program, folder, environment and attributes of a process.
func (r *Runner) Command(c Command) (*exec.Cmd, error) {
	if (c.Line == "") == (len(c.Args) == 0) {
		return nil, errors.New("give either command or args")
	}
	defer r.Files.User.Assume()()
	dir := r.Files.Resolve(c.Dir)
	if err := r.checkDir(dir); err != nil {
		return nil, err
	}
	for _, variable := range c.Env {
		if strings.Index(variable, "=") < 1 {
			return nil, fmt.Errorf("env has the entry %.100q: write each as NAME=value", variable)
		}
	}
	env, err := r.Environment()
	if err != nil {
		return nil, err
	}
	env = r.WithDefaults(slices.Concat(env, Environment{"PWD=" + dir}, c.Env))
	attributes := &syscall.SysProcAttr{Credential: r.Files.User.Credential(), Setpgid: r.SharesSession}
	cmd := &exec.Cmd{Args: c.Args, Dir: dir, Env: env, SysProcAttr: attributes}
	if c.Line == "" {
		cmd.Path, err = LookPath(c.Args[0], cmp.Or(env.Get("PATH"), r.Env.Get("PATH")), dir)
		return cmd, err
	}
	if cmd.Path, err = exec.LookPath(r.Shell); err != nil {
		return nil, foresee(syscall.ENOENT, "this image has no %s: give args", r.Shell)
	}
	cmd.Args = []string{r.Shell, "-c", c.Line}
	return cmd, nil
}

func (r *Runner) checkDir(dir string) error {
	info, err := os.Stat(dir)
	isFolder := err == nil && info.IsDir()
	forbidden := errors.Is(err, fs.ErrPermission) || isFolder && !filesystem.Searchable(dir)
	switch {
	case forbidden && r.Files.User != nil:
		return foresee(syscall.EACCES, "the user %s may not enter cwd %s: give another cwd, or another user",
			r.Files.User.Name, dir)
	case !isFolder:
		return foresee(syscall.ENOENT, "cwd %s is not a folder: create it first, or give another", dir)
	}
	return nil
}

// FindShell returns the path of the wanted shell if the image has it, and otherwise DefaultShell.
func (r *Runner) FindShell(wanted string) string {
	found, err := LookPath(cmp.Or(wanted, DefaultShell), r.Env.Get("PATH"), r.Files.Workdir)
	if err == nil {
		found, err = exec.LookPath(found)
	}
	if err != nil {
		return DefaultShell
	}
	return found
}

// LookPath finds a program by the command's PATH and folder. exec.LookPath alone would use the server's.
func LookPath(name, path, cwd string) (string, error) {
	if strings.Contains(name, "/") {
		return name, nil
	}
	for _, folder := range filepath.SplitList(path) {
		if found, err := exec.LookPath(filepath.Join(filesystem.Absolute(cwd, folder), name)); err == nil {
			return found, nil
		}
	}
	return "", foresee(syscall.ENOENT,
		"there is no program %q in PATH (%s): give its full path, or use an image that has it", name, path)
}
