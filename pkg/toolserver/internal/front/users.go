package front

import (
	"cmp"
	"context"
	"errors"
	"net/http"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/filesystem"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/users"
)

// sandboxUser is the name by which E2B's SDKs mean the sandbox's user.
const sandboxUser = "user"

// runnerFor returns the Runner of the user whom a request names.
func (f *Front) runnerFor(r *http.Request) (*process.Runner, error) {
	inHeader, _, _ := r.BasicAuth()
	inQuery := r.URL.Query().Get("username")
	if f.Runner.Users == nil {
		return f.Runner, cmp.Or(f.checkOnlyUser(inHeader), f.checkOnlyUser(inQuery))
	}
	name := cmp.Or(inQuery, inHeader)
	if name == "" {
		return f.Runner.Default(), nil
	}
	runner, err := f.Runner.Users.Named(name)
	if _, unknown := errors.AsType[users.UnknownError](err); unknown && name == sandboxUser && fromE2B(r.Header) {
		return f.Runner.Default(), nil
	}
	if err != nil {
		return nil, invalidError{err}
	}
	return runner, nil
}

// e2bWorkdir returns the working folder of the default user for E2B's SDKs.
func (f *Front) e2bWorkdir() string {
	files := f.Runner.Files
	namedByTemplate := f.Template != nil && f.Template.Get().Workdir != ""
	if f.E2BWorkdir == "" || namedByTemplate || files.CheckFolder(f.E2BWorkdir) != nil {
		return files.Workdir
	}
	return f.E2BWorkdir
}

// atHome makes a user's home the working folder, as at E2B, unless the class or a template names another folder.
func (f *Front) atHome(runner *process.Runner) *process.Runner {
	files := *runner.Files
	files.Workdir = f.e2bWorkdir()
	isOtherUser := files.Home != f.Runner.Files.Home
	if isOtherUser && files.Workdir == f.Runner.Files.Home && files.CheckFolder(files.Home) == nil {
		files.Workdir = files.Home
	}
	changed := *runner
	changed.Files = &files
	return &changed
}

// checkOnlyUser refuses any other user than that of a sandbox without full root.
func (f *Front) checkOnlyUser(name string) error {
	own := f.Runner.Env.Get("USER")
	if name == "" || name == sandboxUser || name == own {
		return nil
	}
	return invalid("this sandbox runs everything as %s, and cannot switch to %.40q: leave the user out, or use a "+
		"class with full root (kubectl sandbox init --full-root writes one)", own, name)
}

// filesFor lets E2B's SDKs reach every path, as they do at E2B, if their user could do the same with sudo.
func (f *Front) filesFor(runner *process.Runner) *filesystem.Files {
	user := runner.Files.User
	hasSudo := user != nil && user.UID != 0 && user.Name == f.SudoUser
	if !hasSudo {
		return runner.Files
	}
	files := *runner.Files
	files.User = new(*files.User)
	files.User.AllFiles = true
	return &files
}

// caller is in the context of an admitted request.
type caller struct {
	runner *process.Runner
	files  *filesystem.Files
	e2b    bool
}

func (f *Front) callerOf(r *http.Request) (caller, error) {
	runner, err := f.runnerFor(r)
	if err != nil {
		return caller{}, err
	}
	if !fromE2B(r.Header) {
		return caller{runner: runner, files: runner.Files}, nil
	}
	runner = f.atHome(runner)
	return caller{runner: runner, files: f.filesFor(runner), e2b: true}, nil
}

type callerKey struct{}

// runnerOf returns the Runner of an admitted request's user.
func runnerOf(ctx context.Context) *process.Runner { return ctx.Value(callerKey{}).(caller).runner }

// isE2B reports whether an admitted request comes from one of E2B's SDKs.
func isE2B(ctx context.Context) bool { return ctx.Value(callerKey{}).(caller).e2b }

// filesOf returns the files as an admitted request's user sees them.
func filesOf(ctx context.Context) *filesystem.Files { return ctx.Value(callerKey{}).(caller).files }
