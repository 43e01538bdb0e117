package lifecycle

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/datavolumes"
)

// controller/sandboxes records a disruption in the Sandbox, and the claim gets a copy before it is Bound again. Whoever tells the agent
// marks the claim's copy as reported, so no gateway replica needs to remember anything.

// maxDisruptionMessage bounds a message that has grown by several disruptions.
const maxDisruptionMessage = 2048

// WorkspaceFolders returns the folders whose files outlive a Sandbox's pod.
func WorkspaceFolders(s *v1alpha1.Sandbox) []string {
	return append(workspaceFolders(&s.Spec.Class), sharedFolders(&s.Spec.Class)...)
}

// sharedFolders returns the writable folders that belong to no one sandbox.
func sharedFolders(class *v1alpha1.SandboxClassSpec) []string {
	folders := datavolumes.WritableFolders(class)
	if class.Projects != nil {
		folders = append(folders, path.Clean(class.Projects.HomePath))
	}
	return folders
}

func workspaceFolders(class *v1alpha1.SandboxClassSpec) []string {
	if !HasWorkspace(class) {
		return nil
	}
	return []string{path.Clean(class.Filesystem.Workspace.MountPath)}
}

// mountedFolders returns the folders whose files outlive a claim's Sandbox. A scratch directory does not.
func mountedFolders(claim *v1alpha1.SandboxClaim, class *v1alpha1.SandboxClassSpec) []string {
	switch {
	case class == nil:
		return nil
	case claim.Spec.Mounted().Role == v1alpha1.MountRoleScratch:
		return sharedFolders(class)
	}
	return append(workspaceFolders(class), sharedFolders(class)...)
}

// Suspended describes the suspension of a claim's Sandbox.
func Suspended(s *v1alpha1.Sandbox, now time.Time) *v1alpha1.Disruption {
	kept := WorkspaceFolders(s)
	if s.Spec.Class.HasSnapshots() {
		kept = []string{"/"}
	}
	return &v1alpha1.Disruption{
		Reason: v1alpha1.ReasonSuspended, Message: "The sandbox was suspended.",
		Kept: kept, At: metav1.MicroTime{Time: now},
	}
}

// NoteDisruption records on a claim that it has another Sandbox than before, or what has happened to its Sandbox.
func NoteDisruption(claim *v1alpha1.SandboxClaim, s *v1alpha1.Sandbox, now time.Time) {
	switch {
	case hadAnother(claim, s):
		record(claim, &s.Spec.Class, &v1alpha1.Disruption{
			Reason: v1alpha1.ReasonSandboxReplaced, Message: "The sandbox was deleted, and replaced by a new one.",
			Kept: mountedFolders(claim, &s.Spec.Class), At: metav1.MicroTime{Time: now},
		})
	case !KnowsDisruption(claim, s):
		record(claim, &s.Spec.Class, s.Status.LastDisruption.DeepCopy())
	}
	claim.Status.SandboxUID = s.UID
}

func record(claim *v1alpha1.SandboxClaim, class *v1alpha1.SandboxClassSpec, next *v1alpha1.Disruption) {
	next.RestoredTo = restoredTo(claim)
	if losesFiles(next, class) {
		claim.Status.LastLoss = next.DeepCopy()
		claim.Status.LastLoss.At.Time = next.At.Add(-time.Microsecond) // a refusal and a notice are reported separately
	}
	claim.Status.LastDisruption = following(claim, next)
}

// losesFiles reports whether a disruption has cost any files. With a read-only root, a sandbox can write only to its
// volumes, which usually survive a restart.
func losesFiles(d *v1alpha1.Disruption, class *v1alpha1.SandboxClassSpec) bool {
	if d.Reason == v1alpha1.ReasonSuspended {
		return false
	}
	if class.Filesystem == nil || !class.Filesystem.ReadOnlyRoot || !slices.Contains(d.Kept, "/tmp") {
		return true
	}
	return slices.ContainsFunc(class.Filesystem.Scratch, func(v v1alpha1.ScratchVolume) bool {
		return !slices.Contains(d.Kept, path.Clean(v.MountPath))
	})
}

// KnowsDisruption reports whether NoteDisruption would find nothing new.
func KnowsDisruption(claim *v1alpha1.SandboxClaim, s *v1alpha1.Sandbox) bool {
	return !hadAnother(claim, s) && (s.Status.LastDisruption == nil || s.Status.LastDisruption.Same(claim.Status.LastDisruption))
}

func hadAnother(claim *v1alpha1.SandboxClaim, s *v1alpha1.Sandbox) bool {
	return claim.Status.BoundAt != nil && claim.Status.SandboxUID != "" && claim.Status.SandboxUID != s.UID
}

// following returns a claim's next disruption, with what the agent has not yet been told of the earlier one.
func following(claim *v1alpha1.SandboxClaim, next *v1alpha1.Disruption) *v1alpha1.Disruption {
	earlier := claim.Status.LastDisruption
	if !earlier.Unreported() {
		return next
	}
	switch {
	case earlier.KeptDisk():
	case next.KeptDisk(): // but the snapshot has only what the earlier one has left
		next.Kept = slices.Clone(earlier.Kept)
		next.RestoredTo = earlier.RestoredTo.DeepCopy()
	default:
		next.Kept = slices.DeleteFunc(next.Kept, func(folder string) bool { return !slices.Contains(earlier.Kept, folder) })
	}
	if strings.Contains(earlier.Message, next.Message) {
		next.Message = earlier.Message
	} else if both := earlier.Message + " " + next.Message; len(both) <= maxDisruptionMessage {
		next.Message = both
	}
	return next
}

// restoredTo returns the moment to which a claim's lost files return; nil if they are gone.
func restoredTo(claim *v1alpha1.SandboxClaim) *metav1.Time {
	if claim.Snapshot() == nil {
		return nil
	}
	return claim.Snapshot().TakenAt.DeepCopy()
}

// Ending is what is remembered of a claim that had a sandbox and is gone.
type Ending struct {
	At, LastUsedAt   time.Time
	Released, Failed bool
}

// EndingOf describes a claim that is gone now.
func EndingOf(claim *v1alpha1.SandboxClaim, now time.Time) Ending {
	out := Ending{At: now, LastUsedAt: now, Failed: claim.Status.Phase == v1alpha1.PhaseFailed}
	out.Released = claim.Status.ReleaseAt != nil || Ends(claim)
	if at := claim.Status.LastUsedAt; at != nil {
		out.LastUsedAt = at.Time
	}
	return out
}

// Disruption describes the ending to the next claim of the same session and handle. class is that claim's, or nil.
func (e Ending) Disruption(next *v1alpha1.SandboxClaim, class *v1alpha1.SandboxClassSpec, idleTimeout time.Duration) *v1alpha1.Disruption {
	why := "was deleted"
	switch {
	case e.Failed:
		why = "failed"
	case e.Released:
		why = "was released"
	case e.At.Sub(e.LastUsedAt) >= idleTimeout:
		why = fmt.Sprintf("was not used for %s, and expired", idleTimeout)
	}
	return &v1alpha1.Disruption{
		Reason: v1alpha1.ReasonClaimEnded, Message: "The earlier sandbox of this conversation " + why + ".",
		Kept: mountedFolders(next, class), At: metav1.MicroTime{Time: e.At}, RestoredTo: restoredTo(next),
	}
}
