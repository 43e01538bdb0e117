package dirfd

import (
	"path"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/faults"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/relpath"
)

// Volume is the path at which the workspace volume is mounted. It is the only path that the kernel resolves for this package.
type Volume string

// Open enters a directory of the workspace's content.
func (v Volume) Open(content, p string) (Dir, error) { return v.enter(content, p, Dir.Open) }

// Ensure is open, but creates what is missing.
func (v Volume) Ensure(content, p string) (Dir, error) {
	d, err := v.enter(content, p, Dir.Ensure)
	return d, faults.VolumeNotWritable(err)
}

func (v Volume) enter(content, p string, step func(Dir, string) (Dir, error)) (Dir, error) {
	if content != "" && !relpath.ValidPath(content) || !relpath.ValidPath(p) {
		return NoDir, faults.Refuse(task.ReasonInvalidMount, "%q in %q is not a valid path: use a relative one without . and .. segments", p, content)
	}
	d, err := OpenVolume(v)
	for _, name := range relpath.Segments(path.Join(content, p)) {
		if err != nil {
			break
		}
		parent := d
		d, err = step(parent, name)
		parent.Close()
	}
	return d, err
}
