package folder

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/gitignore"
)

// repository knows what git ignores in the folder, or in a repository inside it, such as a submodule. As in git, the
// rules of one do not reach into another. Outside a repository, only .gitignore files count, and nothing is tracked.
//
// Its methods take and return paths that are relative to the folder.
type repository struct {
	folder *Folder
	top    string
	rules  *gitignore.Matcher
	// tracked includes the parents of the tracked files.
	tracked map[string]bool
	// ignored has the paths that exist and that git ignores. Only git knows the user's own lists.
	ignored map[string]bool
}

// isRepository reports whether a directory has a .git that git accepts. It fails if git cannot read one, because a push
// would then send the files that only git knows to be ignored.
func isRepository(ctx context.Context, directory string) (bool, error) {
	dotGit := filepath.Join(directory, ".git")
	if !mayExist(dotGit) {
		return false, nil
	}
	git := exec.CommandContext(ctx, "git", "rev-parse", "--resolve-git-dir", dotGit)
	git.Env = append(git.Environ(), "LC_ALL=C")
	out, err := git.CombinedOutput()
	if err == nil || ctx.Err() != nil {
		return err == nil, ctx.Err()
	}
	// Git has the same words for a repository that has lost a part, such as HEAD, as for an empty directory.
	hasData := mayExist(filepath.Join(dotGit, "objects")) || mayExist(filepath.Join(dotGit, "index"))
	if noRepository.Match(out) && !hasData {
		return false, nil
	}
	return false, gitError(directory, string(out), err)
}

func mayExist(name string) bool {
	_, err := os.Lstat(name)
	return !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ENOTDIR)
}

// checkRepository fails if git cannot read the repository that the folder is in. Git would silently pass over it.
func (f *Folder) checkRepository(ctx context.Context) error {
	directory, err := filepath.Abs(f.root.Name())
	if err == nil {
		directory, err = filepath.EvalSymlinks(directory)
	}
	if err != nil {
		return err
	}
	for {
		found, err := isRepository(ctx, directory)
		parent := filepath.Dir(directory)
		if found || err != nil || parent == directory {
			return err
		}
		directory = parent
	}
}

func gitError(directory, printed string, err error) error {
	remedy := "make git status work there"
	if errors.Is(err, exec.ErrNotFound) {
		remedy = "install git"
	}
	return fmt.Errorf("git cannot tell what is ignored in %q (%q): %s, and try again",
		directory, cmp.Or(strings.TrimSpace(printed), err.Error()), remedy)
}

func (f *Folder) openRepository(ctx context.Context, top string) (*repository, error) {
	r := &repository{folder: f, top: top, tracked: map[string]bool{}}
	r.rules = gitignore.New(func(directory string) ([]byte, error) {
		content, _ := f.root.ReadFile(path.Join(top, directory, ".gitignore")) // Like git, go on without it.
		return content, nil
	})
	cached, err := r.git(ctx, "", "ls-files", "-z", "--cached")
	if err != nil {
		return nil, err
	}
	for at := range cached {
		for ; at != "." && !r.tracked[at]; at = path.Dir(at) {
			r.tracked[at] = true
		}
	}
	r.ignored, err = r.git(ctx, "", "ls-files", "-z", "--others", "--ignored", "--exclude-standard", "--directory")
	if err != nil && !r.isIgnoredFromAbove(ctx) { // The command fails deep inside an ignored directory.
		return nil, err
	}
	return r, nil
}

// isIgnoredFromAbove reports whether the folder is in a repository that wants none of it, as in a home directory.
func (r *repository) isIgnoredFromAbove(ctx context.Context) bool {
	own, err := isRepository(ctx, filepath.Join(r.folder.root.Name(), r.top))
	if own || err != nil || len(r.tracked) > 0 {
		return false
	}
	matches, err := r.checkIgnore(ctx, []string{r.top})
	return err == nil && len(matches) > 0
}

func (r *repository) relative(at string) string { return strings.TrimPrefix(at, r.top+"/") }

// ignores reports whether an existing path is ignored and untracked.
func (r *repository) ignores(at string, isDirectory bool) (bool, error) {
	if r.tracked[at] {
		return false, nil
	}
	if isBelow(at, r.ignored) {
		return true, nil
	}
	return r.rules.Ignored(r.relative(at), isDirectory)
}

// ignoredAmongDeleted returns those of the deleted files that were ignored and untracked. The index forgets a file
// with git rm, so the history decides whether it was tracked.
func (r *repository) ignoredAmongDeleted(ctx context.Context, deleted []string) (ignored []string, err error) {
	var matches map[string]bool
	if !r.isIgnoredFromAbove(ctx) {
		if matches, err = r.checkIgnore(ctx, deleted); err != nil {
			return nil, err
		}
	}
	for _, at := range deleted {
		matched, err := r.rules.Ignored(r.relative(at), false)
		if err != nil {
			return nil, err
		}
		if (matched || matches[at]) && !r.tracked[at] {
			ignored = append(ignored, at)
		}
	}
	if len(ignored) == 0 {
		return nil, nil
	}
	committed, err := r.git(ctx, "--\n"+r.join(ignored, "\n"), "--literal-pathspecs", "log", "-z", "--format=",
		"--name-only", "--relative", "--root", "--no-renames", "--no-show-signature", "--ignore-missing", "HEAD",
		"--branches", "--stdin")
	return slices.DeleteFunc(ignored, func(at string) bool { return committed[at] }), err
}

// checkIgnore returns the paths that match one of git's rules. None may lead through a link.
func (r *repository) checkIgnore(ctx context.Context, paths []string) (map[string]bool, error) {
	return r.git(ctx, r.join(paths, "\x00"), "check-ignore", "-z", "--no-index", "--stdin")
}

// join lists paths for git. Without ./ before it, a colon would have a special meaning.
func (r *repository) join(paths []string, terminator string) string {
	var list strings.Builder
	for _, at := range paths {
		list.WriteString("./" + r.relative(at) + terminator)
	}
	return list.String()
}

var (
	noRepository = regexp.MustCompile(`(?i)not a git repository|not a gitdir|invalid gitfile`)
	// outerVariable matches what git sets for a hook, and what would lead it back to the outer repository.
	outerVariable = regexp.MustCompile(`^GIT_(DIR|WORK_TREE|INDEX_FILE|COMMON_DIR)=`)
)

// git returns the paths that a command prints; none if git is not installed, or if there is no repository.
func (r *repository) git(ctx context.Context, input string, args ...string) (map[string]bool, error) {
	const exitNoMatch = 1
	// A repository's monitor can be any program.
	git := exec.CommandContext(ctx, "git", append([]string{"-c", "core.fsmonitor="}, args...)...)
	git.Dir = filepath.Join(r.folder.root.Name(), r.top)
	git.Env = append(git.Environ(), "LC_ALL=C")
	if r.top != "." {
		git.Env = slices.DeleteFunc(git.Env, outerVariable.MatchString)
	}
	var stderr strings.Builder
	git.Stdin, git.Stderr = strings.NewReader(input), &stderr
	out, err := git.Output()
	failed := err != nil && !errors.Is(err, exec.ErrNotFound) && git.ProcessState.ExitCode() != exitNoMatch
	if failed && ctx.Err() == nil && !noRepository.MatchString(stderr.String()) {
		return nil, gitError(git.Dir, stderr.String(), err)
	}
	paths := map[string]bool{}
	for at := range strings.SplitSeq(string(out), "\x00") {
		if err == nil && at != "" {
			paths[path.Join(r.top, at)] = true
		}
	}
	return paths, ctx.Err()
}
