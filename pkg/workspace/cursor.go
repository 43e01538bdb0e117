package workspace

import (
	"path"

	"golang.org/x/sys/unix"
)

// cursor enters paths below a root. It keeps the directories of the last path open, so sorted paths cost few system calls. A directory
// that it returns is valid until its next use. The root may be noDir, and is not closed by the cursor.
type cursor struct {
	root  dir
	names []string
	dirs  []dir
}

// open enters the directory p. With an error it returns the deepest directory that it reached.
func (c *cursor) open(p string) (dir, error) { return c.enter(p, dir.open) }

// ensure is open, but creates what is missing.
func (c *cursor) ensure(p string) (dir, error) { return c.enter(p, dir.ensure) }

func (c *cursor) enter(p string, step func(dir, string) (dir, error)) (dir, error) {
	d := c.root
	if d == noDir {
		return d, unix.ENOENT
	}
	names := segments(p)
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

// find returns what is at p. Nothing is there if a link or a file stands on the way.
func (c *cursor) find(p string) (node, error) {
	parent, err := c.open(path.Dir(p))
	if err != nil {
		return node{parent: noDir}, ignore(err, unix.ENOENT, unix.ENOTDIR, unix.ELOOP)
	}
	return parent.find(path.Base(p))
}

// close closes the open directories. The cursor can be used again, and then enters them anew.
func (c *cursor) close() { c.closeFrom(0) }

func (c *cursor) closeFrom(depth int) {
	for _, d := range c.dirs[depth:] {
		d.close()
	}
	c.names, c.dirs = c.names[:depth], c.dirs[:depth]
}
