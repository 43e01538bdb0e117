package dirfd

import (
	"context"
	"fmt"
	"io/fs"
	"path"

	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/faults"
)

func (v Volume) RemoveAll(ctx context.Context, content, p string) error {
	parent, err := v.Open(content, path.Dir(p))
	if err != nil {
		return faults.Ignore(err, unix.ENOENT)
	}
	defer parent.Close()
	return parent.RemoveAll(ctx, path.Base(p))
}

// removeEntry removes anything but a directory that holds something.
func (d Dir) removeEntry(name string) error {
	if err := d.Unlink(name); !faults.Is(err, unix.EISDIR) {
		return err
	}
	return d.Rmdir(name)
}

// RemoveAll removes a tree of any shape. It needs no free space, and two descriptors at any depth.
func (d Dir) RemoveAll(ctx context.Context, name string) error {
	if err := d.removeEntry(name); !isNotEmpty(err) {
		return err
	}
	r := removal{current: NoDir}
	defer func() { r.current.Close() }()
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
			return d.Rmdir(name)
		}
	}
	return err
}

// removal is a position in a tree that is being removed. Only the deepest of its levels is open.
type removal struct {
	current Dir
	levels  []level
}

type level struct {
	id      identity
	pending []string // subdirectories that hold something
	empty   bool
}

func (r *removal) move(from Dir, name string) (identity, error) {
	d, err := from.Open(name)
	if err != nil {
		return identity{}, err
	}
	r.current.Close()
	r.current = d
	self, err := d.Self()
	return self.ID, err
}

func (r *removal) descend(from Dir, name string) error {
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
		return fmt.Errorf("a directory in %s was moved while it was being removed", r.current.Path)
	}
	name := parent.pending[0]
	parent.pending = parent.pending[1:]
	return r.current.Rmdir(name)
}

// sweep removes what it can in the current directory, and notes subdirectories to descend into: the deeper, the fewer, to bound memory.
func (r *removal) sweep(ctx context.Context, l *level) error {
	l.empty = true
	return r.current.Each(ctx, func(name string) error {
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
