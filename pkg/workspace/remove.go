package workspace

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"path"

	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
)

func remove(ctx context.Context, v volume, t task.Remove) (r result) {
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

func removeDirectory(ctx context.Context, v volume, content, p string) error {
	if !directlyIn(p, serverDirectories...) {
		return invalidTask("%q is not the directory of a sandbox, a session or a promotion", p)
	}
	// The manifest goes first. With it, a promotion of the half removed directory would remove the same files from the project.
	if err := removeManifest(ctx, v, content, p); err != nil {
		return err
	}
	return v.removeAll(ctx, content, p)
}

// removeManifest removes the manifest of a directory, and the draft of its copy.
func removeManifest(ctx context.Context, v volume, content, directory string) error {
	if !isWorkDirectory(directory) {
		return nil
	}
	draft := path.Join(manifestsOf(directory), draftOf(path.Base(directory)))
	d, err := v.open(content, draft)
	if err == nil {
		defer d.close()
		err = removeDraftManifests(ctx, d)
	}
	if err != nil && !isAbsent(err) {
		return err
	}
	if err := v.removeAll(ctx, content, draft); err != nil {
		return err
	}
	return v.removeAll(ctx, content, task.ManifestOf(directory))
}

func (v volume) removeAll(ctx context.Context, content, p string) error {
	parent, err := v.open(content, path.Dir(p))
	if err != nil {
		return ignore(err, unix.ENOENT)
	}
	defer parent.close()
	return parent.removeAll(ctx, path.Base(p))
}

// removeEntry removes anything but a directory that holds something.
func (d dir) removeEntry(name string) error {
	if err := d.unlink(name); !is(err, unix.EISDIR) {
		return err
	}
	return d.rmdir(name)
}

// removeAll removes a tree of any shape. It needs no free space, and two descriptors at any depth.
func (d dir) removeAll(ctx context.Context, name string) error {
	if err := d.removeEntry(name); !isNotEmpty(err) {
		return err
	}
	r := removal{current: noDir}
	defer func() { r.current.close() }()
	err := r.descend(d, name)
	for err == nil {
		switch last := &r.levels[len(r.levels)-1]; {
		case len(last.pending) > 0:
			err = r.descend(r.current, last.pending[0])
		case !last.empty:
			err = r.sweep(ctx, last)
		case len(r.levels) > 1:
			err = r.ascend()
		default:
			return d.rmdir(name)
		}
	}
	return err
}

// removal is a position in a tree that is being removed. Only the deepest of its levels is open.
type removal struct {
	current dir
	levels  []level
}

type level struct {
	id      identity
	pending []string // subdirectories that hold something
	empty   bool
}

func (r *removal) move(from dir, name string) (identity, error) {
	d, err := from.open(name)
	if err != nil {
		return identity{}, err
	}
	r.current.close()
	r.current = d
	self, err := d.self()
	return self.id, err
}

func (r *removal) descend(from dir, name string) error {
	id, err := r.move(from, name)
	if err != nil {
		return err
	}
	r.levels = append(r.levels, level{id: id})
	return r.current.grant(0o700)
}

// ascend leaves an empty directory and removes it. If somebody has moved it, ".." could lead out of the tree.
func (r *removal) ascend() error {
	r.levels = r.levels[:len(r.levels)-1]
	parent := &r.levels[len(r.levels)-1]
	if id, err := r.move(r.current, ".."); err != nil {
		return err
	} else if id != parent.id {
		return fmt.Errorf("a directory in %s was moved while it was being removed", r.current.path)
	}
	name := parent.pending[0]
	parent.pending = parent.pending[1:]
	return r.current.rmdir(name)
}

// sweep removes what it can in the current directory, and notes subdirectories to descend into: the deeper, the fewer, to bound memory.
func (r *removal) sweep(ctx context.Context, l *level) error {
	l.empty = true
	return r.current.each(ctx, func(name string) error {
		l.empty = false
		if err := r.current.removeEntry(name); !isNotEmpty(err) {
			return err
		}
		if l.pending = append(l.pending, name); len(l.pending) > 4096/len(r.levels) {
			return fs.SkipAll
		}
		return nil
	})
}
