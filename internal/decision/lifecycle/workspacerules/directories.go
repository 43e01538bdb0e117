// Package workspacerules decides about workspace volumes and their directories: which are created or removed, and when
// work is promoted, proposed or forgotten.
package workspacerules

import (
	"cmp"
	"path"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
)

const (
	// RemovalDelay is for how long directories are gathered, so that one pod removes many.
	RemovalDelay = 15 * time.Second
	// answerRetention is for how long a version stays after its undo or retry has ended, because the caller asks at its URL how that went.
	answerRetention = time.Minute
)

// Files is all that owns directories on the workspace volume of one namespace. It decides what happens to them next, and does not change the objects.
type Files struct {
	Sandboxes []*v1alpha1.Sandbox
	Records   []*v1alpha1.WorkspaceDirectory
	Versions  []*v1alpha1.ProjectVersion
	Projects  Projects
	// Content is where the workspace's content lies now. A record does not say so itself.
	Content string
	Now     time.Time
}

// Owner is an object that owns a directory.
type Owner interface {
	metav1.Object
	runtime.Object
}

// Directory is a directory of the volume, and the object that it belongs to.
type Directory struct {
	Owner         Owner
	Content, Path string
}

// Owned gives the directories that end with their owners. No other directory is ever removed.
func (f Files) Owned() []Directory {
	var out []Directory
	for _, record := range f.Records {
		if record.Spec.SessionPath != "" {
			out = append(out, Directory{record, f.Content, record.Spec.SessionPath})
		}
	}
	for _, s := range f.Sandboxes {
		if lifecycle.HasOwnDirectory(&s.Spec) {
			out = append(out, Directory{s, s.Spec.Workspace.Content, lifecycle.DirectoryOf(s)})
		}
	}
	for _, version := range f.Versions {
		if !version.Spec.Preview {
			out = append(out, Directory{version, version.Spec.Volume.Content, promotionPath(version.UID)})
		}
	}
	return out
}

func promotionPath(version types.UID) string { return path.Join(task.Promotions, string(version)) }

// Removable gives the directories whose owners were deleted, and which no sandbox and no promotion needs.
func (f Files) Removable() []Directory {
	needed := f.Needed()
	return slices.DeleteFunc(f.Owned(), func(d Directory) bool { return !lifecycle.OnlyFilesLeft(d.Owner) || needed.Has(d.Path) })
}

// Needed has the directories that a pod may mount or a fork has still to copy, that a promotion has still to read, or that hold work which was not promoted.
func (f Files) Needed() sets.Set[string] {
	needed := sets.Set[string]{}
	for _, s := range f.Sandboxes {
		if !lifecycle.OnlyFilesLeft(s) {
			needed.Insert(lifecycle.DirectoryOf(s), lifecycle.StillToCopy(s))
		}
	}
	for _, version := range f.Versions {
		if !version.Status.Phase.Ended() || f.awaitsRetry(version) {
			needed.Insert(promotionPath(version.UID), version.Spec.Directory)
		}
		if of := version.Spec.Of; of != nil && (!version.Status.Phase.Ended() || f.Now.Sub(version.Status.EndedAt.Time) < answerRetention) {
			needed.Insert(promotionPath(of.UID))
		}
		// A decision writes the manifest of the proposal's directory.
		if IsDecision(&version.Spec) && !version.Status.Phase.Ended() {
			if proposal := f.version(version.Spec.Of.UID); proposal != nil {
				needed.Insert(proposal.Spec.Directory)
			}
		}
	}
	return needed.Delete("")
}

// awaitsRetry says whether a version stands for work that would be lost: it belongs to the end of a claim, and neither it nor a later one promoted all.
func (f Files) awaitsRetry(version *v1alpha1.ProjectVersion) bool {
	if version.Spec.Due == nil || !Retriable(version) || version.DeletionTimestamp != nil {
		return false
	}
	return !slices.ContainsFunc(f.Versions, func(later *v1alpha1.ProjectVersion) bool {
		return later.Spec.Directory == version.Spec.Directory && later.Spec.Number > version.Spec.Number && promotedAll(later) &&
			later.Status.Reason != v1alpha1.ReasonSuperseded
	})
}

// RemovalWait is how much longer a removable directory waits for others. That of a session does not wait, because the session's next claim waits for it.
func RemovalWait(d Directory, now time.Time) time.Duration {
	left := d.Owner.GetDeletionTimestamp().Add(RemovalDelay).Sub(now)
	if _, ofSession := d.Owner.(*v1alpha1.WorkspaceDirectory); ofSession || left > RemovalDelay { // the clock that dated the deletion is ahead
		return 0
	}
	return max(left, 0)
}

// NextPromotions gives each project's promotion whose turn it is, the one that has waited longest first. Those of a project run in the order of their
// numbers, and a preview after those that were asked for before it. One that waits for a pod's end holds up no other.
func (f Files) NextPromotions() []*v1alpha1.ProjectVersion {
	waiting := slices.DeleteFunc(slices.Clone(f.Versions), func(v *v1alpha1.ProjectVersion) bool { return v.Status.Phase.Ended() || f.waitsForPod(v) })
	slices.SortFunc(waiting, byQueuedAt)
	var next []*v1alpha1.ProjectVersion
	for _, version := range waiting {
		switch i := slices.IndexFunc(next, func(v *v1alpha1.ProjectVersion) bool { return v.Spec.Project == version.Spec.Project }); {
		case i < 0:
			next = append(next, version)
		case isBegunDecision(next[i]):
		case isBegunDecision(version), !version.Spec.Preview &&
			version.Spec.Number < next[i].Spec.Number: // the clocks of two replicas differ
			next[i] = version
		}
	}
	return next
}

// isBegunDecision reports whether a decision may be past its commit point. Until it has recorded what it declines, a
// Final version with a lower number would propose that again.
func isBegunDecision(version *v1alpha1.ProjectVersion) bool {
	return IsDecision(&version.Spec) && version.Status.Reason != v1alpha1.ReasonInLine
}

// waitsForPod reports whether a version must see the last writes of a pod that has not ended yet. A retry must too, since it lets the directory go.
func (f Files) waitsForPod(version *v1alpha1.ProjectVersion) bool {
	spec := &version.Spec
	if version.DeletionTimestamp != nil || spec.Cause != v1alpha1.CauseFinal && spec.Cause != v1alpha1.CauseRetry {
		return false
	}
	return slices.ContainsFunc(f.Sandboxes, func(s *v1alpha1.Sandbox) bool {
		if spec.Cause == v1alpha1.CauseFinal {
			return s.UID == spec.AfterSandbox && !lifecycle.OnlyFilesLeft(s)
		}
		return s.DeletionTimestamp != nil && !lifecycle.OnlyFilesLeft(s) && lifecycle.DirectoryOf(s) == spec.Directory
	})
}

// Superseded returns how a Final version ends if the session's next claim already works in its directory; false if none does. The version would
// otherwise promote that claim's unfinished work. What it leaves is promoted with that work.
func (f Files) Superseded(version *v1alpha1.ProjectVersion) (Progress, bool) {
	if version.Status.Reason != v1alpha1.ReasonWaitingForPod { // any other may have begun
		return Progress{}, false
	}
	for _, s := range f.Sandboxes {
		if lifecycle.HoldsWork(s) && s.DeletionTimestamp == nil && lifecycle.DirectoryOf(s) == version.Spec.Directory && s.Spec.Workspace.CopyFrom == version.Spec.Project {
			return Progress{v1alpha1.PromotionCompleted, v1alpha1.ReasonSuperseded, "the session is still active, so its next promotion includes these changes"}, true
		}
	}
	return Progress{}, false
}

func byQueuedAt(a, b *v1alpha1.ProjectVersion) int {
	return cmp.Or(a.Status.QueuedAt.Compare(b.Status.QueuedAt.Time), cmp.Compare(a.Name, b.Name))
}
