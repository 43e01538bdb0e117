package projects

import (
	"strconv"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
)

// news is what has happened to a folder's project since their last exchange.
type news struct {
	// latest is the number of the last version that has changed the project.
	latest int64
	// differs is true if the project may not be what the folder remembers.
	differs bool
	// approved is true if an approval or an undo is among the causes, and the folder remembers anything.
	approved bool
	// written and removed count the files that the user has approved. They are zero if there were other causes too.
	written, removed int32
}

// findNews compares a project's versions with seen, the latest of the last exchange. It leaves out the version pushed.
func findNews(versions []v1alpha1.ProjectVersion, seen, pushed, user string) news {
	since, forgotten := strconv.ParseInt(seen, 10, 64)
	n := news{latest: since}
	hasOtherCause := false
	for i := range versions {
		v := &versions[i]
		if v.Spec.Number <= since || !workspacerules.Undoable(v) {
			continue
		}
		n.latest = max(n.latest, v.Spec.Number)
		if v.Name == pushed {
			continue
		}
		isPush := v.Spec.Cause == v1alpha1.CausePush
		n.differs = true
		n.approved = n.approved || !isPush && forgotten == nil
		n.written += v.Status.Added + v.Status.Changed + v.Status.Conflicts
		n.removed += v.Status.Removed
		hasOtherCause = hasOtherCause || isPush || v.Spec.Caller != user
	}
	if hasOtherCause {
		n.written = 0
		n.removed = 0
	}
	return n
}

// explains reports whether a pull does no more than the user has approved. Any approver can change the project, and a
// volume can lose files.
func (n news) explains(changes []task.Change) bool {
	var removed int32
	for _, change := range changes {
		if change.Action == task.ActionRemoved {
			removed++
		}
	}
	return removed <= n.removed && len(changes) <= int(n.written+n.removed)
}
