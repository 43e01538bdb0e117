package folder

import (
	"context"
	"fmt"
	"io/fs"
	"os/exec"
	"path"
	"strings"
	"unicode/utf8"

	"github.com/altairalabs/omnia-sandboxes/pkg/gitignore"
	"github.com/altairalabs/omnia-sandboxes/pkg/transfer"
)

// list describes the files and links of the folder, except for those that git would ignore. A path that git tracks, or
// that the project has, is never ignored.
func (f *Folder) list(ctx context.Context) (map[string]transfer.File, error) {
	known := map[string]bool{}
	addKnown := func(at string) {
		for ; at != "." && !known[at]; at = path.Dir(at) {
			known[at] = true
		}
	}
	for at := range f.base {
		addKnown(at)
	}
	for at := range f.askGit(ctx, "--cached") {
		addKnown(at)
	}
	// Only git knows the user's own lists of what to ignore, and it does not look into other repositories.
	ignoredByGit := f.askGit(ctx, "--others", "--ignored", "--exclude-standard", "--directory")
	rules := gitignore.New(func(directory string) ([]byte, error) {
		content, _ := f.root.ReadFile(path.Join(directory, ".gitignore")) // Like git, go on without it.
		return content, nil
	})
	found := map[string]transfer.File{}
	err := fs.WalkDir(f.root.FS(), ".", func(at string, entry fs.DirEntry, err error) error {
		if err != nil || at == "." {
			return err
		}
		ignored, err := rules.Ignored(at, entry.IsDir())
		leftOut := isPrivate(at) || !known[at] && (ignored || isBelow(at, ignoredByGit))
		switch {
		case err != nil:
			return err
		case leftOut && entry.IsDir():
			return fs.SkipDir
		case !leftOut && !utf8.ValidString(at):
			return fmt.Errorf("the name %q is not UTF-8: rename it, or list it in .gitignore", at)
		case leftOut || entry.IsDir():
			return ctx.Err()
		}
		file, err := f.describe(at)
		if file != (transfer.File{}) {
			found[at] = file
		}
		return err
	})
	return found, err
}

// askGit returns the paths that git ls-files prints; none if there is no git, or if the folder is not in a repository.
func (f *Folder) askGit(ctx context.Context, flags ...string) map[string]bool {
	git := exec.CommandContext(ctx, "git", append([]string{"ls-files", "-z"}, flags...)...)
	git.Dir = f.root.Name()
	out, err := git.Output()
	paths := map[string]bool{}
	for at := range strings.SplitSeq(string(out), "\x00") {
		if err == nil && at != "" {
			paths[path.Clean(at)] = true
		}
	}
	return paths
}
