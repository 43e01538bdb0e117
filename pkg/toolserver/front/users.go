package front

import (
	"cmp"
	"context"
	"errors"
	"net/http"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/filesystem"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/process"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/users"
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
	if fromE2B(r.Header) {
		f.startAtHome(runner.Files)
	}
	return runner, nil
}

// startAtHome makes a user's home the working folder, as at E2B, unless the sandbox has another than the default
// user's home.
func (f *Front) startAtHome(files *filesystem.Files) {
	if f.Runner.Files.Workdir == f.Runner.Files.Home && files.CheckFolder(files.Home) == nil {
		files.Workdir = files.Home
	}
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

// changesFiles has the routes by which E2B's SDKs change files.
var changesFiles = map[string]bool{
	"POST /files":                     true,
	"POST /files/with-metadata":       true,
	"POST " + fileService + "MakeDir": true,
	"POST " + fileService + "Move":    true,
	"POST " + fileService + "Remove":  true,
}

// filesFor lets E2B's SDKs change every path, as they do at E2B, if their user could do the same with sudo.
func (f *Front) filesFor(r *http.Request, runner *process.Runner) *filesystem.Files {
	user := runner.Files.User
	hasSudo := user != nil && user.UID != 0 && user.Name == f.SudoUser
	if !hasSudo || !fromE2B(r.Header) || !changesFiles[r.Pattern] {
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
}

type callerKey struct{}

// runnerOf returns the Runner of an admitted request's user.
func runnerOf(ctx context.Context) *process.Runner { return ctx.Value(callerKey{}).(caller).runner }

// filesOf returns the files as an admitted request's user sees them.
func filesOf(ctx context.Context) *filesystem.Files { return ctx.Value(callerKey{}).(caller).files }
