package lifecycle

import (
	"fmt"
	"strconv"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// In a class with snapshots, a suspension begins with the claim's status.suspension. The claim keeps its phase while
// the snapshot is taken. One write then records the snapshot and suspends the claim, and the steps of suspend.go follow.

const (
	// interruptedAttempts is how many attempts a suspension gets before an interruption counts as its failure.
	interruptedAttempts = 3
	interruptedDelay    = time.Second
	// The delay between the further attempts of a due suspension doubles from the first of these to the second.
	minRetryDelay, maxRetryDelay = 10 * time.Second, 5 * time.Minute
	// After the first slowRetryDelay, that is the delay. Each attempt may read the sandbox's whole disk.
	slowRetryDelay = time.Hour
)

// Saving reports whether a claim is suspended as soon as its snapshot is Ready.
func Saving(claim *v1alpha1.SandboxClaim) bool {
	return claim.Status.Suspension != nil && claim.Status.Suspension.AttemptAt != nil
}

// Overdue reports whether a claim's due suspension has failed, so that its sandbox only lets files be read or removed.
func Overdue(claim *v1alpha1.SandboxClaim) bool {
	return claim.Status.Suspension != nil && claim.Status.Suspension.Deadline != nil
}

// Retrying reports whether another attempt at an Overdue suspension has begun.
func Retrying(claim *v1alpha1.SandboxClaim, now time.Time) bool {
	return Overdue(claim) && Saving(claim) && !claim.Status.Suspension.AttemptAt.After(now)
}

// SuspensionAborted reports whether a requested suspension has failed, and its processes have yet to continue.
func SuspensionAborted(claim *v1alpha1.SandboxClaim) bool {
	return claim.Status.Suspension != nil && !Saving(claim) && !Overdue(claim)
}

// AwaitsSuspension reports whether a caller must wait before it is known if the claim is to be used or resumed.
func AwaitsSuspension(claim *v1alpha1.SandboxClaim) bool {
	return Suspending(claim) || Saving(claim) && !Overdue(claim)
}

// SuspensionFailure returns why the claim's last suspension has failed; empty if it has not.
func SuspensionFailure(claim *v1alpha1.SandboxClaim) string {
	return messageOf(claim, v1alpha1.ConditionSuspensionFailed)
}

// ResumeFailure returns why the claim's last resume has failed for good; empty if it has not.
func ResumeFailure(claim *v1alpha1.SandboxClaim) string {
	return messageOf(claim, v1alpha1.ConditionResumeFailed)
}

func messageOf(claim *v1alpha1.SandboxClaim, condition string) string {
	if found := apimeta.FindStatusCondition(claim.Status.Conditions, condition); found != nil {
		return found.Message
	}
	return ""
}

func setWarning(claim *v1alpha1.SandboxClaim, condition, reason, message string, now time.Time) {
	apimeta.SetStatusCondition(&claim.Status.Conditions, metav1.Condition{
		Type: condition, Status: metav1.ConditionTrue, Reason: reason, Message: ClipMessage(message),
		ObservedGeneration: claim.Generation, LastTransitionTime: metav1.Time{Time: now},
	})
}

// RequestSuspension records that a caller asks for a claim's suspension, and reports whether that changed the claim.
func RequestSuspension(claim *v1alpha1.SandboxClaim, class *v1alpha1.SandboxClassSpec, now time.Time) bool {
	if Overdue(claim) && Saving(claim) && !Retrying(claim, now) {
		claim.Status.Suspension.AttemptAt = &metav1.MicroTime{Time: now} // the caller may have removed the cause
		return true
	}
	if class.HasSnapshots() {
		return BeginSuspension(claim, false, now)
	}
	claim.Status.Stop = StopAt(now, true)
	return true
}

// BeginSuspension starts the suspension of a claim whose class has snapshots, and reports whether there was none yet.
func BeginSuspension(claim *v1alpha1.SandboxClaim, due bool, now time.Time) bool {
	if Saving(claim) || Overdue(claim) {
		return false
	}
	at := metav1.MicroTime{Time: now.Truncate(time.Microsecond)} // as it is stored, because it identifies the suspension
	claim.Status.Suspension = &v1alpha1.Suspension{At: at, Due: due, AttemptAt: &at}
	apimeta.RemoveStatusCondition(&claim.Status.Conditions, v1alpha1.ConditionSuspensionFailed)
	return true
}

// SuspensionNumber identifies a claim's suspension to its tool server.
func SuspensionNumber(claim *v1alpha1.SandboxClaim) int64 {
	return claim.Status.Suspension.At.UnixMicro()
}

// SuspensionSnapshotID returns the object name of the snapshot of the current attempt; empty unless the claim is Saving.
func SuspensionSnapshotID(claim *v1alpha1.SandboxClaim) string {
	if !Saving(claim) {
		return ""
	}
	number, attempt := strconv.FormatInt(SuspensionNumber(claim), 10), strconv.Itoa(int(claim.Status.Suspension.Failures))
	return v1alpha1.SnapshotIDPrefix + NameDigits(SnapshotIDDigits, "suspension", string(claim.UID), number, attempt)
}

// SnapshotsNeededBy returns the object names of the snapshots whose archives a claim keeps.
func SnapshotsNeededBy(claim *v1alpha1.SandboxClaim) []string {
	var names []string
	for _, ref := range []*v1alpha1.SnapshotReference{claim.Spec.SnapshotRef, claim.Status.SnapshotRef} {
		if ref != nil {
			names = append(names, ref.Name)
		}
	}
	if Saving(claim) {
		names = append(names, SuspensionSnapshotID(claim))
	}
	return names
}

// hasUnsavedFiles reports whether a caller can have changed the files of a claim's current pod.
func hasUnsavedFiles(claim *v1alpha1.SandboxClaim, s *v1alpha1.Sandbox) bool {
	wasUsable := s.Status.Restarts != nil && (claim.Snapshot() == nil || s.Status.Restored != nil)
	return Follows(claim, s) && (wasUsable || claim.Status.Phase == v1alpha1.PhaseBound)
}

// SuspensionFacts are the inputs for the next step of a claim that is Saving.
type SuspensionFacts struct {
	// Sandbox is nil if the claim has none.
	Sandbox *v1alpha1.Sandbox
	// Snapshot is that of the current attempt; nil if it does not exist.
	Snapshot *v1alpha1.SandboxSnapshot
	// Retention is also how long a due suspension is retried.
	Retention Retention
	Now       time.Time
}

// Advance changes the claim's status, which must already have the Sandbox's last disruption. It returns a snapshot to
// create, or after how long to ask again.
func (f SuspensionFacts) Advance(claim *v1alpha1.SandboxClaim) (*v1alpha1.SandboxSnapshot, time.Duration) {
	suspension, taken := claim.Status.Suspension, f.Snapshot
	loss := claim.Status.LastDisruption
	untilAttempt := suspension.AttemptAt.Sub(f.Now)
	switch {
	case suspension.Failures > 0 && untilAttempt > 0:
		return nil, untilAttempt
	case !maySuspend(f.Sandbox):
		f.fail(claim, v1alpha1.ReasonOriginLost, "its Sandbox was deleted")
	case taken != nil && taken.Status.Phase == v1alpha1.SnapshotReady:
		claim.Status.SnapshotRef = ReferenceTo(taken)
		f.commit(claim)
	case !suspension.Due && loss != nil && loss.Reason != v1alpha1.ReasonSuspended && loss.At.After(suspension.At.Time):
		f.fail(claim, v1alpha1.ReasonOriginLost, LostFiles(loss))
	case !hasUnsavedFiles(claim, f.Sandbox):
		f.commit(claim)
	case taken == nil:
		request := v1alpha1.SnapshotTakeSpec{Keep: true}
		snapshot := NewSnapshot(claim, f.Sandbox, request, suspension.AttemptAt.Time)
		snapshot.Name = SuspensionSnapshotID(claim)
		snapshot.Spec.Suspension = true
		return snapshot, 0
	case taken.Status.Phase == v1alpha1.SnapshotFailed:
		f.fail(claim, taken.Status.Reason, taken.Status.Message)
	case taken.DeletionTimestamp != nil:
		f.fail(claim, v1alpha1.ReasonInterrupted, "the snapshot was deleted while it was being taken")
	}
	return nil, 0
}

func (f SuspensionFacts) commit(claim *v1alpha1.SandboxClaim) {
	why := requestedSuspension
	if claim.Status.Suspension.Due {
		why = "nobody used it, or it reached its endAt"
	}
	SetStatus(claim, SuspendedVerdict(why), metav1.MicroTime{Time: f.Now})
}

// fail ends the current attempt, and schedules the next one if there is any.
func (f SuspensionFacts) fail(claim *v1alpha1.SandboxClaim, reason, cause string) {
	after := func(delay time.Duration) *metav1.MicroTime { return &metav1.MicroTime{Time: f.Now.Add(delay)} }
	suspension := claim.Status.Suspension
	suspension.Failures++
	suspension.AttemptAt = nil
	var outcome string
	switch {
	case reason == v1alpha1.ReasonInterrupted && suspension.Failures < interruptedAttempts && !Overdue(claim):
		suspension.AttemptAt = after(interruptedDelay)
		return
	case !suspension.Due:
		claim.Status.LastUsedAt = after(0) // or it could be idle at once
		outcome = "The sandbox keeps running"
	default:
		suspension.Deadline = &metav1.MicroTime{Time: f.Retention.after(suspension.At.Time)}
		left := suspension.Deadline.Sub(f.Now)
		if left <= 0 {
			outcome = "That was its last attempt"
			break
		}
		delay := min(minRetryDelay<<min(suspension.Failures-1, 10), maxRetryDelay)
		if f.Now.Sub(suspension.At.Time) >= slowRetryDelay {
			delay = slowRetryDelay
		}
		suspension.AttemptAt = after(min(delay, left))
		outcome = fmt.Sprintf("The sandbox was idle or has reached its endAt, so it runs no more commands. Download the "+
			"files that you need, and remove any that are the cause with files.remove or the tool remove_file. "+
			"Suspend it to retry at once: it ends at %s unless a retry succeeds", suspension.Deadline.UTC().Format(time.RFC3339))
	}
	message := fmt.Sprintf("the suspension has failed. %s. The cause (%s): %s", outcome, reason, cause)
	setWarning(claim, v1alpha1.ConditionSuspensionFailed, reason, message, f.Now)
}
