package workspace

import (
	"cmp"
	"path"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/dirfd"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/faults"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/relpath"
)

// projectHasGone reports whether the project that the work was copied from, or last promoted into, is no longer at its path.
func (p *planner) projectHasGone() bool {
	known := p.base.Project == p.Project
	if p.project.Root == dirfd.NoDir {
		return p.Undo != "" || known && (p.base.ProjectExisted || len(p.base.States) > 0)
	}
	// Something may have created the path again. The inode alone would not prove that, because a restore or gVisor changes it too.
	self, err := p.project.Root.Self()
	if !known || err != nil || p.base.ProjectInode == 0 || p.base.ProjectInode == self.Inode {
		return false
	}
	for at := range p.base.States {
		if path.Dir(at) == "." {
			if found, err := p.project.Root.Has(at); found || err != nil {
				return false
			}
		}
	}
	return len(p.base.States) > 0
}

func (p *promotion) projectGone() error {
	return faults.Refuse(task.ReasonProjectNotFound, "the project %s was renamed or removed, and the changes alone cannot restore it: "+
		"move it back, and promote again. The work is in %s on the workspace volume", relpath.Quote(p.Project), relpath.Quote(cmp.Or(p.Directory, task.Promotions)))
}

// openProject creates the project if it is new. One that was renamed since the commit point is waited for, unless the promotion must end now.
func (p *promotion) openProject(planned *plan) (dirfd.Dir, error) {
	if !planned.ProjectExists || p.FinishOnly {
		return p.volume.Ensure(p.Content, planned.Project)
	}
	project, err := p.volume.Open(p.Content, planned.Project)
	if faults.IsMissing(err) {
		err = p.projectGone()
	}
	return project, err
}
