package folder

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"unicode/utf8"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/gitignore"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/transfer"
)

// listing is what a folder holds.
type listing struct {
	*Folder
	// found has the files and links, except for those that git ignores and does not track.
	found map[string]bool
	// repositories has an entry for the folder itself, and for each repository in it.
	repositories map[string]*repository
}

func (f *Folder) list(ctx context.Context) (*listing, error) {
	if err := f.checkRepository(ctx); err != nil {
		return nil, err
	}
	l := &listing{Folder: f, found: map[string]bool{}, repositories: map[string]*repository{}}
	return l, fs.WalkDir(f.root.FS(), ".", func(at string, entry fs.DirEntry, err error) error {
		leftOut := isPrivate(at)
		if err == nil && !leftOut && at != "." {
			leftOut, err = l.repositoryOf(at).ignores(at, entry.IsDir())
		}
		switch {
		case err != nil:
			return err
		case leftOut && entry.IsDir():
			return fs.SkipDir
		case !leftOut && !utf8.ValidString(at):
			return fmt.Errorf("the name %q is not UTF-8: rename it, or list it in .gitignore", at)
		case entry.IsDir():
			return cmp.Or(l.addRepository(ctx, at), ctx.Err())
		case leftOut:
			return ctx.Err()
		}
		l.found[at] = true
		return nil
	})
}

// addRepository opens the repository at a directory, if it has one or is the folder itself.
func (l *listing) addRepository(ctx context.Context, at string) (err error) {
	if at != "." {
		if found, err := isRepository(ctx, filepath.Join(l.root.Name(), at)); !found {
			return err
		}
	}
	l.repositories[at], err = l.openRepository(ctx, at)
	return err
}

// describeAll reads the files and links that were found.
func (l *listing) describeAll(ctx context.Context) (map[string]transfer.File, error) {
	files := map[string]transfer.File{}
	for _, at := range slices.Sorted(maps.Keys(l.found)) {
		file, err := l.describe(at)
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return nil, err
		}
		if file != (transfer.File{}) {
			files[at] = file
		}
	}
	return files, nil
}

// repositoryOf returns the innermost repository above a path.
func (l *listing) repositoryOf(at string) *repository {
	for {
		if at = path.Dir(at); l.repositories[at] != nil {
			return l.repositories[at]
		}
	}
}

// IgnoredAdditions returns the files that a pull has added, and that git status will not show.
func (f *Folder) IgnoredAdditions(ctx context.Context, pulled []task.Change) (ignored []string, err error) {
	if !slices.ContainsFunc(pulled, func(change task.Change) bool { return change.Action == task.ActionAdded }) {
		return nil, nil
	}
	l, err := f.list(ctx)
	if err != nil {
		return nil, err
	}
	for _, change := range pulled {
		if change.Action == task.ActionAdded && !l.found[change.Path] {
			ignored = append(ignored, change.Path)
		}
	}
	return ignored, nil
}

// ignoredNowOrAfterwards returns a function that reports whether git ignores a file, or will once the pull has written
// the project's .gitignore files. Whoever ignores a file and pushes sends the new rule together with the removal.
func (p *Pull) ignoredNowOrAfterwards() func(at string) (bool, error) {
	incoming := map[*repository]*gitignore.Matcher{}
	for top, r := range p.listed.repositories {
		incoming[r] = gitignore.New(func(directory string) ([]byte, error) {
			name := path.Join(top, directory, ".gitignore")
			content, _ := p.root.ReadFile(cmp.Or(p.staged[name], name)) // Like git, go on without it.
			return content, nil
		})
	}
	return func(at string) (bool, error) {
		r := p.listed.repositoryOf(at)
		if ignored, err := r.ignores(at, false); ignored || err != nil || r.tracked[at] {
			return ignored, err
		}
		return incoming[r].Ignored(r.relative(at), false)
	}
}

// ignoredInProject returns the sorted paths that the project has, and that git ignores and does not track.
func (l *listing) ignoredInProject(ctx context.Context) (ignored []string, err error) {
	deleted := map[*repository][]string{}
	for at := range l.base {
		if isBelow(at, l.found) { // It is still there, or a file that is pushed needs its directory's name.
			continue
		}
		r := l.repositoryOf(at)
		if info, err := l.root.Lstat(at); l.obstacleAbove(at) == "" && (err != nil || info.IsDir()) {
			deleted[r] = append(deleted[r], at)
		} else if isIgnored, err := r.ignores(at, false); err != nil {
			return nil, err
		} else if isIgnored {
			ignored = append(ignored, at)
		}
	}
	for r, paths := range deleted {
		more, err := r.ignoredAmongDeleted(ctx, paths)
		if err != nil {
			return nil, err
		}
		ignored = append(ignored, more...)
	}
	slices.Sort(ignored)
	return ignored, nil
}
