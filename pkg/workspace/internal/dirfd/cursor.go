package dirfd

import (
	"path"

	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/faults"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/relpath"
)

// Cursor enters paths below a root. It keeps the directories of the last path open, so sorted paths cost few system calls. A directory
// that it returns is valid until its next use. The root may be noDir, and is not closed by the cursor.
type Cursor struct {
	Root  Dir
	names []string
	dirs  []Dir
}

// Open enters the directory p. With an error it returns the deepest directory that it reached.
func (c *Cursor) Open(p string) (Dir, error) { return c.enter(p, Dir.Open) }

// Ensure is open, but creates what is missing.
func (c *Cursor) Ensure(p string) (Dir, error) { return c.enter(p, Dir.Ensure) }

func (c *Cursor) enter(p string, step func(Dir, string) (Dir, error)) (Dir, error) {
	d := c.Root
	if d == NoDir {
		return d, unix.ENOENT
	}
	names := relpath.Segments(p)
	for i, name := range names {
		if i == len(c.names) || c.names[i] != name {
			c.closeFrom(i)
			sub, err := step(d, name)
			if err != nil {
				return d, err
			}
			c.names, c.dirs = append(c.names, name), append(c.dirs, sub)
		}
		d = c.dirs[i]
	}
	c.closeFrom(len(names)) // The caller may go on to remove them.
	return d, nil
}

// Find returns what is at p. Nothing is there if a link or a file stands on the way.
func (c *Cursor) Find(p string) (Node, error) {
	parent, err := c.Open(path.Dir(p))
	if err != nil {
		return Node{Parent: NoDir}, faults.Ignore(err, unix.ENOENT, unix.ENOTDIR, unix.ELOOP)
	}
	return parent.Find(path.Base(p))
}

// Close closes the open directories. The cursor can be used again, and then enters them anew.
func (c *Cursor) Close() { c.closeFrom(0) }

func (c *Cursor) closeFrom(depth int) {
	for _, d := range c.dirs[depth:] {
		d.Close()
	}
	c.names, c.dirs = c.names[:depth], c.dirs[:depth]
}
