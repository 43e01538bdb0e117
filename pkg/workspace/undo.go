package workspace

import (
	"slices"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/dirfd"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/faults"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/relpath"
)

var errNothingToUndo = faults.Refuse(task.ReasonFilesGone,
	"the version was not completed in this project, or its files are no longer on the workspace volume: restore the files by hand")

// reverse finds the candidates of an undo, which is a promotion like any other: its base is what the earlier promotion placed, and its
// source is what that one replaced.
func (p *planner) reverse() (err error) {
	defer func() {
		if faults.IsAbsent(err) {
			err = errNothingToUndo
		}
	}()
	earlier, err := p.volume.Open(p.Content, homeOf(p.Undo))
	if err != nil {
		return err
	}
	defer earlier.Close()
	done, err := readResult(earlier)
	if err != nil {
		return err
	}
	undone, err := readPlan(earlier)
	if err != nil {
		return err
	} else if undone.Project != p.Project {
		return errNothingToUndo
	}
	slices.Sort(done.Applied)
	for _, s := range undone.steps {
		if _, applied := slices.BinarySearch(done.Applied, s.Slot); applied && !relpath.IsExcluded(s.Path, p.Exclude) {
			p.base.Set(s.Path, s.After)
			p.candidates = append(p.candidates, candidate{path: s.Path, kind: s.Before.Kind, size: s.Before.Size, undoes: s})
		}
	}
	p.source, err = earlier.Open(wasDir)
	return err
}

// findReplaced returns what the project held before the step.
func (s *step) findReplaced(was dirfd.Dir) (dirfd.Node, error) {
	if !s.Before.IsLeaf() {
		return dirfd.Node{State: s.Before, Parent: dirfd.NoDir}, nil
	}
	n, err := was.Find(s.slotName())
	if err == nil && n.Kind != s.Before.Kind {
		err = errNothingToUndo
	}
	return n, err
}
