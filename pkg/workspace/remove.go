package workspace

import (
	"cmp"
	"context"
	"path"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/dirfd"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/faults"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/manifestfile"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/relpath"
)

func remove(ctx context.Context, v dirfd.Volume, t task.Remove) (r result) {
	var firstErr error
	for i, p := range t.Paths {
		if err := removeDirectory(ctx, v, t.Content, p); err != nil {
			r.Answer.Faulty, firstErr = append(r.Answer.Faulty, i), cmp.Or(firstErr, err)
		}
	}
	r.fail(firstErr)
	r.Details.Directories = listDirectories(ctx, v, t.Content)
	return r
}

func removeDirectory(ctx context.Context, v dirfd.Volume, content, p string) error {
	if !relpath.DirectlyIn(p, serverDirectories...) {
		return faults.InvalidTask("%q is not the directory of a sandbox, a session or a promotion", p)
	}
	// The manifest goes first. With it, a promotion of the half removed directory would remove the same files from the project.
	if err := removeManifest(ctx, v, content, p); err != nil {
		return err
	}
	return v.RemoveAll(ctx, content, p)
}

// removeManifest removes the manifest of a directory, and the draft of its copy.
func removeManifest(ctx context.Context, v dirfd.Volume, content, directory string) error {
	if !relpath.IsWorkDirectory(directory) {
		return nil
	}
	draft := path.Join(manifestfile.DirectoryOf(directory), draftOf(path.Base(directory)))
	d, err := v.Open(content, draft)
	if err == nil {
		defer d.Close()
		err = removeDraftManifests(ctx, d)
	}
	if err != nil && !faults.IsAbsent(err) {
		return err
	}
	if err := v.RemoveAll(ctx, content, draft); err != nil {
		return err
	}
	return v.RemoveAll(ctx, content, task.ManifestOf(directory))
}
