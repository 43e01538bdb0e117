// Package snapshotrules decides the status of snapshots, their expiry, and which are evicted at a namespace's limit.
package snapshotrules

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/units"
)

// failedSnapshotSlack is how long a Failed snapshot outlasts the longest transfer. Its deletion then also removes an
// archive that the store has finished for a leader that was cut off.
const failedSnapshotSlack = 5 * time.Minute

// cancelTime is how long the store may take to notice that a transfer was cancelled.
const cancelTime = 30 * time.Second

// renewalsPerTTL is how often the expiry of a snapshot in use is postponed within its time to live.
const renewalsPerTTL = 10

// NewestFirst orders snapshots. Of the usable ones with the same name, the first has the name.
func NewestFirst(a, b *v1alpha1.SandboxSnapshot) int {
	return cmp.Or(b.Spec.RequestedAt.Compare(a.Spec.RequestedAt.Time), cmp.Compare(b.UID, a.UID))
}

// SplitSuperseded sorts the usable snapshots, the newest first, into those that callers see and those that have lost
// their name to a newer one of the same runtime.
func SplitSuperseded(all []*v1alpha1.SandboxSnapshot) (current, superseded []*v1alpha1.SandboxSnapshot) {
	taken := map[[2]string]bool{}
	for _, snapshot := range slices.SortedFunc(slices.Values(all), NewestFirst) {
		name := [2]string{string(snapshot.Spec.AgentRuntimeUID), snapshot.Spec.Name}
		switch {
		case !snapshot.Usable():
		case snapshot.Spec.Name != "" && taken[name]:
			superseded = append(superseded, snapshot)
		default:
			taken[name] = true
			current = append(current, snapshot)
		}
	}
	return current, superseded
}

// ToRemove returns the snapshots of one runtime that are deleted for a name or an ID. A name means only Ready ones. They
// include those that have lost it, and go the oldest first, so that the name never returns to one of them.
func ToRemove(all []*v1alpha1.SandboxSnapshot, nameOrID string) []*v1alpha1.SandboxSnapshot {
	var out []*v1alpha1.SandboxSnapshot
	for _, snapshot := range slices.Backward(slices.SortedFunc(slices.Values(all), NewestFirst)) {
		hasID := snapshot.Name == nameOrID || snapshot.Template().BuildID == nameOrID && !snapshot.Status.Phase.Ended()
		if hasID && snapshot.DeletionTimestamp == nil || snapshot.IsCalled(nameOrID) && snapshot.Usable() {
			out = append(out, snapshot)
		}
	}
	return out
}

// SnapshotFacts are the inputs for a snapshot's status.
type SnapshotFacts struct {
	Snapshot *v1alpha1.SandboxSnapshot
	// Transfer is nil unless this leader has started one for the snapshot.
	Transfer *lifecycle.Transfer
	// OtherBytes is the size of the namespace's other snapshots. It is needed only while the snapshot is not Ready.
	OtherBytes int64
	// InUse means that a claim has started from the snapshot, and still exists.
	InUse  bool
	Limits SnapshotLimits
	Now    time.Time
}

// NextStatus returns what the snapshot's status should be. If it changes from Pending to Running, the transfer must be
// started once that is written.
func (f SnapshotFacts) NextStatus() v1alpha1.SandboxSnapshotStatus {
	status, transfer := f.Snapshot.Status, ptr.Deref(f.Transfer, lifecycle.Transfer{})
	switch {
	case status.Phase == v1alpha1.SnapshotReady && f.Snapshot.IsKept():
		status.ExpiresAt = nil // before 0.7.0, a name did not keep a snapshot
		return status
	case status.Phase == v1alpha1.SnapshotReady && f.InUse:
		return f.renewed()
	case status.Phase.Ended(), f.Snapshot.IsUpload(): // the replica that receives an upload writes its status
		return status
	case transfer.Failure != nil:
		return f.failed(transfer.Failure.Reason, transfer.Failure.Message)
	case status.Phase == v1alpha1.SnapshotRunning && f.Transfer == nil:
		return f.failed(v1alpha1.ReasonInterrupted, "the server was restarted while it took the snapshot: take it again")
	case f.OtherBytes+max(transfer.Bytes, 1) > f.Limits.BytesFor(f.Snapshot):
		return f.failed(v1alpha1.ReasonStoreFull, fmt.Sprintf("the snapshots of a namespace may take %s, and the others "+
			"take %s: delete some, and end the sandboxes that are suspended or have started from them",
			f.Limits.DescribeBytesFor(f.Snapshot), units.FormatSize(f.OtherBytes)))
	case transfer.Done:
		return v1alpha1.SandboxSnapshotStatus{
			Phase: v1alpha1.SnapshotReady, Reason: v1alpha1.ReasonStored, Message: lifecycle.ClipMessage(transfer.Warning),
			ImageID: transfer.ImageID, Bytes: transfer.Bytes, Hash: transfer.SHA256,
			TakenAt: &metav1.Time{Time: transfer.StartedAt}, ExpiresAt: f.expiry(0),
		}
	case transfer.Waiting != "":
		return v1alpha1.SandboxSnapshotStatus{
			Phase: v1alpha1.SnapshotRunning, Reason: v1alpha1.ReasonWaitingForStore, Message: lifecycle.ClipMessage(transfer.Waiting),
		}
	}
	return v1alpha1.SandboxSnapshotStatus{
		Phase: v1alpha1.SnapshotRunning, Reason: v1alpha1.ReasonArchiving, Bytes: transfer.Bytes,
	}
}

func (f SnapshotFacts) failed(reason, message string) v1alpha1.SandboxSnapshotStatus {
	return v1alpha1.SandboxSnapshotStatus{
		Phase: v1alpha1.SnapshotFailed, Reason: reason, Message: lifecycle.ClipMessage(message),
		ExpiresAt: &metav1.Time{Time: f.Now.Add(f.Limits.Timeout + failedSnapshotSlack)},
	}
}

func (f SnapshotFacts) ttl() time.Duration {
	return cmp.Or(time.Duration(f.Snapshot.Spec.TTLSeconds)*time.Second, f.Limits.TTL)
}

// expiry returns when a snapshot expires that is last used after this time; nil if it is kept.
func (f SnapshotFacts) expiry(usedFor time.Duration) *metav1.Time {
	if f.Snapshot.IsKept() {
		return nil
	}
	return &metav1.Time{Time: f.Now.Add(usedFor + f.ttl()).Truncate(time.Second)}
}

// renewed postpones the expiry by more than is needed, so that most uses cost no write.
func (f SnapshotFacts) renewed() v1alpha1.SandboxSnapshotStatus {
	status := f.Snapshot.Status
	if status.ExpiresAt != nil && !status.ExpiresAt.After(f.Now.Add(f.ttl())) {
		status.ExpiresAt = f.expiry(f.ttl() / renewalsPerTTL)
	}
	return status
}

// Expired reports whether a snapshot with its next status is to be deleted. If not, it returns after how long to ask
// again; zero means never.
func (f SnapshotFacts) Expired(next v1alpha1.SandboxSnapshotStatus) (expired bool, after time.Duration) {
	if next.ExpiresAt == nil {
		return false, 0
	}
	left := next.ExpiresAt.Sub(f.Now)
	if f.InUse {
		return false, max(left-f.ttl(), time.Second)
	}
	return left <= 0, max(left, 0)
}

// UntilArchiveSettles returns how long the store may still be writing the archive of a snapshot that is being deleted.
func UntilArchiveSettles(snapshot *v1alpha1.SandboxSnapshot, now time.Time) time.Duration {
	if snapshot.Status.Phase != v1alpha1.SnapshotRunning && snapshot.Status.Reason != v1alpha1.ReasonInterrupted {
		return 0
	}
	return max(snapshot.DeletionTimestamp.Add(cancelTime).Sub(now), 0)
}

// NeverStored reports whether a snapshot has not got as far as a working store.
func NeverStored(snapshot *v1alpha1.SandboxSnapshot) bool {
	return snapshot.Status.Phase == v1alpha1.SnapshotPending ||
		snapshot.Status.Reason == v1alpha1.ReasonWaitingForStore || snapshot.Status.Reason == v1alpha1.ReasonStoreUnavailable
}

// OriginLoss returns why a snapshot would not have the files that its origin had when it was requested; empty if it
// would. The claim is empty if there is none of that name.
func OriginLoss(snapshot *v1alpha1.SandboxSnapshot, claim *v1alpha1.SandboxClaim) string {
	switch {
	case claim.UID != snapshot.Spec.Origin.ClaimUID:
		return "the sandbox ended before the snapshot was finished"
	case claim.Status.LastDisruption != nil && claim.Status.LastDisruption.At.After(snapshot.Spec.RequestedAt.Time):
		return lifecycle.LostFiles(claim.Status.LastDisruption)
	case snapshot.Spec.Suspension: // Its pod need not be ready: a stopped server fails its readiness probe.
		if lifecycle.SuspensionSnapshotID(claim) != snapshot.Name {
			return "the suspension was over before its snapshot was finished"
		}
	case claim.Status.Phase != v1alpha1.PhaseBound:
		return "the sandbox stopped running before the snapshot was finished: " +
			v1alpha1.ReadyCondition(claim.Status.Conditions).Message
	}
	return ""
}
