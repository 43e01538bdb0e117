package workspacerules

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"strconv"
	"strings"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
)

// PromotionWait is for how long the end of a claim waits for the promotion that precedes it. The promotion goes on after that, and its files stay.
const PromotionWait = 5 * time.Minute

// WorkOf describes the promotion of a claim's work, but for its cause; false if nothing of it is promoted. The Sandbox may be nil. The directory is
// taken from the Sandbox, which nobody but the server writes, and not from the claim's status.
func WorkOf(claim *v1alpha1.SandboxClaim, s *v1alpha1.Sandbox) (v1alpha1.ProjectVersionSpec, bool) {
	if s == nil || !s.IsFor(claim) || s.Spec.Workspace == nil || s.Spec.Workspace.CopyFrom == "" || !mayHoldWork(claim, s) {
		return v1alpha1.ProjectVersionSpec{}, false
	}
	return v1alpha1.ProjectVersionSpec{
		Project: claim.Spec.TargetPath, Volume: s.Spec.Workspace.WorkspaceVolume, Directory: lifecycle.DirectoryOf(s),
		ClaimRef: s.Spec.ClaimRef.DeepCopy(), AgentRuntime: claim.RuntimeName(),
		RequestedBy: claim.Spec.RequestedBy.DeepCopy(),
	}, v1alpha1.WrittenByAcquire(claim.Status.Conditions)
}

// mayHoldWork says whether the claim's agent can have worked in a Sandbox's directory. That of a session also holds what was done in an earlier Sandbox.
func mayHoldWork(claim *v1alpha1.SandboxClaim, s *v1alpha1.Sandbox) bool {
	return s.DeletionTimestamp == nil && s.Status.ReadyAt != nil || !lifecycle.HasOwnDirectory(&s.Spec) && claim.Status.BoundAt != nil
}

// BeforeEnd describes the promotion that precedes what is due for a claim; false if none does. Nobody is there to
// settle a conflict, so both files are kept.
func BeforeEnd(claim *v1alpha1.SandboxClaim, s *v1alpha1.Sandbox, runtime *omniav1alpha1.AgentRuntime, expiry lifecycle.Expiry) (v1alpha1.ProjectVersionSpec, bool) {
	spec, promoted := WorkOf(claim, s)
	if !promoted || !expiry.Due() || lifecycle.Terminal(claim.Status.Phase) {
		return spec, false
	}
	if expiry.Suspend != nil && s.Suspends() { // it has not run since its last promotion
		return spec, false
	}
	due := cmp.Or(expiry.RetainedUntil, lifecycle.UnusedDeadline(claim, runtime))
	spec.Cause, spec.Conflicts = v1alpha1.CauseIdle, v1alpha1.ConflictsKeepBoth
	switch {
	case expiry.Cause == lifecycle.ExpiredRelease:
		spec.Cause, due = v1alpha1.CauseReleased, lifecycle.ReleaseDeadline(claim)
	case lifecycle.Ends(claim):
		spec.Cause, due = v1alpha1.CauseReleased, claim.Status.Stop.At.Time
	case lifecycle.Suspending(claim):
		due = claim.Status.Stop.At.Time
	}
	spec.Due = &metav1.MicroTime{Time: due.Truncate(time.Microsecond)} // as it is stored, because the promotion is found by it
	return spec, true
}

// AfterEnd describes the promotion that follows the end of a claim, given the one that has preceded it; false if none does. None is needed if the
// claim is only suspended, or if the directory is kept for a retry anyway.
func AfterEnd(before *v1alpha1.ProjectVersion, s *v1alpha1.Sandbox, expiry lifecycle.Expiry) (v1alpha1.ProjectVersionSpec, bool) {
	spec := *before.Spec.DeepCopy()
	spec.Cause, spec.AfterSandbox = v1alpha1.CauseFinal, s.UID
	return spec, expiry.Suspend == nil && !Retriable(before)
}

// IsFinalFor reports whether a version waits for the end of this claim.
func IsFinalFor(version *v1alpha1.ProjectVersion, claim *v1alpha1.SandboxClaim) bool {
	return version.Spec.Cause == v1alpha1.CauseFinal && version.Spec.ClaimRef.UID == claim.UID && version.Status.Reason == v1alpha1.ReasonWaitingForPod
}

var notInName = regexp.MustCompile(`[^a-z0-9]+`)

// NextVersion builds the ProjectVersion that follows those of its namespace. Its name has its number, so of two that get the same only one is
// created. A preview has no number, and changes no file.
func NextVersion(namespace string, spec v1alpha1.ProjectVersionSpec, existing []v1alpha1.ProjectVersion, now time.Time) *v1alpha1.ProjectVersion {
	version := &v1alpha1.ProjectVersion{ObjectMeta: metav1.ObjectMeta{Namespace: namespace}, Spec: spec}
	waiting := Progress{v1alpha1.PromotionWaiting, v1alpha1.ReasonInLine, "it is queued: a namespace's promotions and previews run one at a time"}
	if spec.AfterSandbox != "" {
		waiting.Reason, waiting.Message = v1alpha1.ReasonWaitingForPod, "the promotion starts once the sandbox's pod has ended. If this persists, "+
			"check the pod's node"
	}
	SetProgress(version, waiting, now)
	version.Status.QueuedAt = &metav1.MicroTime{Time: now}
	prefix := lifecycle.NamePart(notInName.ReplaceAllString(strings.ToLower(path.Base(spec.Project)), "-"), 40) + "-" + lifecycle.NameDigits(8, spec.Project) + "-"
	if spec.Preview {
		version.GenerateName = prefix + "0"
		return version
	}
	var last int64
	for i := range existing {
		if existing[i].Spec.Project == spec.Project {
			last = max(last, existing[i].Spec.Number)
		}
	}
	version.Name, version.Spec.Number, version.Finalizers = prefix+strconv.FormatInt(last+1, 10), last+1, []string{v1alpha1.FinalizerFiles}
	return version
}

// Progress is what a ProjectVersion's status should say.
type Progress struct {
	Phase           v1alpha1.PromotionPhase
	Reason, Message string
}

// SetProgress sets a version's phase, and the condition that says the same.
func SetProgress(version *v1alpha1.ProjectVersion, to Progress, now time.Time) {
	status, complete := &version.Status, metav1.ConditionFalse
	status.Phase, status.Reason, status.Message = to.Phase, to.Reason, lifecycle.ClipMessage(to.Message)
	if to.Phase.Ended() {
		status.EndedAt = &metav1.MicroTime{Time: now}
	}
	if to.Phase == v1alpha1.PromotionCompleted {
		complete = metav1.ConditionTrue
	}
	apimeta.SetStatusCondition(&status.Conditions, metav1.Condition{
		Type: v1alpha1.ConditionComplete, Status: complete, Reason: status.Reason, Message: status.Message, LastTransitionTime: metav1.Time{Time: now},
	})
}

// maxChangesSize is how many bytes of paths and notes a version lists. An agent chooses them, and the store is shared.
const maxChangesSize = 32 << 10

// SetAnswer ends a version with what its pod has answered.
func (f Files) SetAnswer(version *v1alpha1.ProjectVersion, answer task.Answer, changes []task.Change) {
	status := &version.Status
	status.Merged = answer.Merged
	status.Ignored = answer.Ignored
	status.Digest, status.Bytes = answer.Digest, answer.Bytes
	status.Added, status.Changed, status.Removed, status.Skipped, status.Conflicts = answer.Added, answer.Changed, answer.Removed, answer.Skipped, answer.Conflicts
	size := 0
	for _, change := range changes[:min(len(changes), task.MaxChanges)] {
		if size += len(change.Path) + len(change.Action) + len(change.Note); size <= maxChangesSize {
			status.Changes = append(status.Changes, v1alpha1.ProjectChange(change))
		}
	}
	f.noteProposal(version, answer)
	progress, refused := f.Refused(version)
	if !refused || answer.Reason != task.ReasonAbandoned {
		progress = progressOf(version, answer)
	}
	SetProgress(version, progress, f.Now)
}

func progressOf(version *v1alpha1.ProjectVersion, answer task.Answer) Progress {
	spec := &version.Spec
	switch answer.Reason {
	case "":
	case task.ReasonConflicts, task.ReasonPlanChanged, task.ReasonTooLarge, task.ReasonProjectNotWritable,
		task.ReasonProjectNotFound, task.ReasonInvalidPaths:
		return Progress{v1alpha1.PromotionRefused, answer.Reason, answer.Message}
	case task.ReasonVolumeFull, task.ReasonVolumeNotWritable, task.ReasonFilesGone, task.ReasonAbandoned:
		return Progress{v1alpha1.PromotionFailed, answer.Reason, answer.Message}
	default:
		return Progress{v1alpha1.PromotionFailed, v1alpha1.ReasonFileError, answer.Message}
	}
	figures := fmt.Sprintf("%d added, %d changed, %d removed, %d skipped, %d in conflict", answer.Added, answer.Changed, answer.Removed, answer.Skipped, answer.Conflicts)
	reason := v1alpha1.ReasonPromoted
	switch {
	case spec.Cause == v1alpha1.CausePull:
		return Progress{v1alpha1.PromotionCompleted, v1alpha1.ReasonPreviewed, "the project's files were sent"}
	case spec.Preview:
		return Progress{v1alpha1.PromotionCompleted, v1alpha1.ReasonPreviewed, figures + "; nothing was written"}
	case spec.Cause == v1alpha1.CauseRejection:
		return Progress{v1alpha1.PromotionCompleted, v1alpha1.ReasonRejected,
			"proposal " + spec.Of.Name + " was rejected"}
	case version.Status.ProposedIn != "":
		reason = v1alpha1.ReasonProposed
		figures += "; the project requires approval, so these changes are in proposal " + version.Status.ProposedIn
	case answer.Conflicts > 0:
		figures += fmt.Sprintf(": the project's versions were kept, so look for the *.conflict-%d files next to them", spec.Number)
	}
	switch {
	case answer.Retriable > 0 && (spec.Cause == v1alpha1.CauseFinal || spec.Cause == v1alpha1.CauseRetry):
		return partly(figures, fmt.Sprintf("%d of the skipped paths kept changing or could not be read", answer.Retriable))
	case PodUnconfirmed(version.Status.Conditions):
		return partly(figures, podUnconfirmedMessage)
	}
	return Progress{v1alpha1.PromotionCompleted, reason, figures}
}

func partly(figures, why string) Progress {
	return Progress{v1alpha1.PromotionCompleted, v1alpha1.ReasonPartlyPromoted, figures + "; " + why + ": fix that, and run kubectl sandbox retry-version"}
}

const podUnconfirmedMessage = "the sandbox's pod was removed before its node confirmed that it had stopped"

// SetPodUnconfirmed notes on a Sandbox or its Final version that one of its pods may still be writing.
func SetPodUnconfirmed(conditions *[]metav1.Condition, now time.Time) {
	apimeta.SetStatusCondition(conditions, metav1.Condition{
		Type: v1alpha1.ConditionPodUnconfirmed, Status: metav1.ConditionTrue, Reason: v1alpha1.ReasonPodLost, Message: podUnconfirmedMessage,
		LastTransitionTime: metav1.Time{Time: now},
	})
}

// PodUnconfirmed reports whether that was noted.
func PodUnconfirmed(conditions []metav1.Condition) bool {
	return apimeta.IsStatusConditionTrue(conditions, v1alpha1.ConditionPodUnconfirmed)
}

// Undoable says whether a version has changed its project.
func Undoable(version *v1alpha1.ProjectVersion) bool {
	status := &version.Status
	return !version.Spec.Preview && status.Phase == v1alpha1.PromotionCompleted && status.ProposedIn == "" &&
		status.Added+status.Changed+status.Removed+status.Conflicts > 0
}

// Retriable reports whether a version was to promote a sandbox's work, and has not promoted all of it.
func Retriable(version *v1alpha1.ProjectVersion) bool {
	return !version.Spec.Preview && version.Spec.Directory != "" && version.Status.Phase.Ended() && !promotedAll(version)
}

func promotedAll(version *v1alpha1.ProjectVersion) bool {
	return version.Status.Phase == v1alpha1.PromotionCompleted && version.Status.Reason != v1alpha1.ReasonPartlyPromoted
}

// NoteSync writes into a claim's status how a promotion of its work has ended.
func NoteSync(status *v1alpha1.SandboxClaimStatus, version *v1alpha1.ProjectVersion) {
	completed := version.Status.Phase == v1alpha1.PromotionCompleted
	if completed && version.Status.ProposedIn == "" && version.Spec.Cause != v1alpha1.CauseRejection {
		status.LastSyncedVersion = version.Name
		status.LastSyncedAt = version.Status.EndedAt.DeepCopy()
	}
	switch {
	case IsDecision(&version.Spec): // It has not read the claim's directory.
	case completed:
		status.SyncError = ""
	default:
		status.SyncError = fmt.Sprintf("%s: %s: %s", version.Name, version.Status.Reason, version.Status.Message)
	}
}

// PromotionTask is what the pod of a version is to do. One that was deleted is only brought to an end, so that no project stays half done.
func (f Files) PromotionTask(version *v1alpha1.ProjectVersion, limits task.Limits) task.Promote {
	spec := &version.Spec
	rules := f.Projects.RulesFor(spec.Project)
	out := task.Promote{
		Content: spec.Volume.Content, Project: spec.Project, ID: string(version.UID), Number: spec.Number,
		Directory: spec.Directory, Limits: limits, Preview: spec.Preview, Expect: spec.Expect, Patch: spec.Patch,
		KeepBoth:  spec.Conflicts == v1alpha1.ConflictsKeepBoth,
		Overwrite: spec.Conflicts == v1alpha1.ConflictsOverwrite,
		Exclude:   spec.Exclude, Paths: spec.Paths, FinishOnly: version.DeletionTimestamp != nil,
	}
	switch spec.Cause {
	case v1alpha1.CauseUndo:
		out.Undo = string(spec.Of.UID)
	case v1alpha1.CauseApproval, v1alpha1.CauseRejection:
		out.Proposal = string(spec.Of.UID)
		out.Reject = spec.Cause == v1alpha1.CauseRejection
		out.Merge = rules.Merge
	case v1alpha1.CausePush:
		out.Push = true
	case v1alpha1.CausePull:
		out.Pull = true
	default:
		if rules.Guard != nil {
			out.Propose = spec.Directory
			out.Directory = ""
		}
		out.Earlier = string(f.earlier(spec))
		out.IncludeDeclined = spec.IncludeDeclined
		out.IgnoreFrom = rules.IgnoreFrom
		out.Merge = rules.Merge
	}
	if f.wasPushed(spec) {
		out.Limits.Changes = limits.Files // The first push brings the whole project.
	}
	return out
}

// wasPushed reports whether a version is a push, or undoes one.
func (f Files) wasPushed(spec *v1alpha1.ProjectVersionSpec) bool {
	if spec.Cause == v1alpha1.CauseUndo {
		undone := f.version(spec.Of.UID)
		return undone != nil && undone.Spec.Cause == v1alpha1.CausePush
	}
	return spec.Cause == v1alpha1.CausePush
}

// IsTransfer reports whether a version's pod exchanges files with a client.
func IsTransfer(cause v1alpha1.PromotionCause) bool {
	return cause == v1alpha1.CausePush || cause == v1alpha1.CausePull
}
