package lifecycle

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/units"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
)

// A snapshot gets one attempt, which begins after its phase Running is written. So no two transfers ever write the same
// archive, and a leader that finds a Running snapshot without a transfer of its own knows that it was interrupted.

const (
	// failedSnapshotSlack is how long a Failed snapshot outlasts the longest transfer. Its deletion then also removes an
	// archive that the store has finished for a leader that was cut off.
	failedSnapshotSlack = 5 * time.Minute
	// cancelTime is how long the store may take to notice that a transfer was cancelled.
	cancelTime = 30 * time.Second
	// renewalsPerTTL is how often the expiry of a snapshot in use is postponed within its time to live.
	renewalsPerTTL   = 10
	snapshotIDDigits = 20
)

// SnapshotLimits are what the server's flags say about snapshots.
type SnapshotLimits struct {
	MaxBytes, NamespaceBytes int64
	Timeout, TTL             time.Duration
	BuildTimeout             time.Duration
	NamespaceCount           int
}

// BytesFor returns how large a namespace's snapshots may become together by adding this one.
func (l SnapshotLimits) BytesFor(snapshot *v1alpha1.SandboxSnapshot) int64 {
	if snapshot.Spec.Suspension {
		return l.NamespaceBytes
	}
	return l.NamespaceBytes - l.NamespaceBytes/snapshotapi.SuspensionReserve
}

// DescribeBytesFor explains the result of BytesFor.
func (l SnapshotLimits) DescribeBytesFor(snapshot *v1alpha1.SandboxSnapshot) string {
	const flag = "the server's --snapshot-namespace-size"
	size := units.FormatSize(l.BytesFor(snapshot))
	if snapshot.Spec.Suspension {
		return fmt.Sprintf("%s (%s)", size, flag)
	}
	return fmt.Sprintf("%s (%s, less a fifth that is reserved for suspensions)", size, flag)
}

// SnapshotID returns the object name of the snapshot that a request is about.
func SnapshotID(claim *v1alpha1.SandboxClaim, requestID string) string {
	return v1alpha1.SnapshotIDPrefix + NameDigits(snapshotIDDigits, string(claim.UID), requestID)
}

// SnapshotRefusal returns why no snapshot can be taken of a Sandbox; empty if one can.
func SnapshotRefusal(spec *v1alpha1.SandboxSpec) string {
	class := spec.ClassRef.Name
	switch {
	case hasWorkspace(&spec.Class):
		return fmt.Sprintf("class %s has a workspace, which is shared and outlives the sandbox: use a class with "+
			"snapshots: true and no workspace, as kubectl sandbox init --snapshots writes", class)
	case !spec.Class.Snapshots:
		return fmt.Sprintf("class %s had no snapshots when the sandbox was created: set its snapshots to true, and "+
			"create a new sandbox", class)
	case spec.Egress != nil && len(spec.Egress.Sessions) > 0:
		return "the sandbox has a person's browser session, which a snapshot would copy: use a sandbox without that Connection"
	}
	return ""
}

// NewSnapshot returns a Pending snapshot of a claim's Sandbox. The caller adds its owner.
func NewSnapshot(claim *v1alpha1.SandboxClaim, s *v1alpha1.Sandbox, asked v1alpha1.SnapshotTakeSpec,
	now time.Time) *v1alpha1.SandboxSnapshot {
	class, chosen := &s.Spec.Class, SettingsOf(&claim.Spec)
	return newPendingSnapshot(claim.Namespace, SnapshotID(claim, asked.RequestID), v1alpha1.SandboxSnapshotSpec{
		AgentRuntimeRef: *claim.Spec.AgentRuntimeRef,
		Name:            asked.Name,
		Origin: v1alpha1.SnapshotOrigin{
			ClaimName: claim.Name, ClaimUID: claim.UID, SessionID: claim.Spec.SessionID, Handle: claim.Spec.Handle,
		},
		RequestedAt: metav1.MicroTime{Time: now},
		Settings:    v1alpha1.SandboxSettings{Image: class.Image, CPU: chosen.CPU, Memory: chosen.Memory, Disk: chosen.Disk},
		FullRoot:    class.FullRoot,
		User:        userOf(class),
		Keep:        asked.Keep,
		TTLSeconds:  asked.TTLSeconds,
	})
}

func newPendingSnapshot(namespace, id string, spec v1alpha1.SandboxSnapshotSpec) *v1alpha1.SandboxSnapshot {
	return &v1alpha1.SandboxSnapshot{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: namespace, Name: id,
			Labels:     map[string]string{v1alpha1.LabelAgentRuntime: spec.AgentRuntimeRef.Name},
			Finalizers: []string{v1alpha1.FinalizerArchive},
		},
		Spec:   spec,
		Status: v1alpha1.SandboxSnapshotStatus{Phase: v1alpha1.SnapshotPending},
	}
}

// newestFirst orders snapshots. Of the usable ones with the same name, the first has the name.
func newestFirst(a, b *v1alpha1.SandboxSnapshot) int {
	return cmp.Or(b.Spec.RequestedAt.Compare(a.Spec.RequestedAt.Time), cmp.Compare(b.UID, a.UID))
}

// SplitSuperseded sorts the usable snapshots, the newest first, into those that callers see and those that have lost
// their name to a newer one of the same runtime.
func SplitSuperseded(all []*v1alpha1.SandboxSnapshot) (current, superseded []*v1alpha1.SandboxSnapshot) {
	taken := map[[2]string]bool{}
	for _, snapshot := range slices.SortedFunc(slices.Values(all), newestFirst) {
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
	for _, snapshot := range slices.Backward(slices.SortedFunc(slices.Values(all), newestFirst)) {
		hasID := snapshot.Name == nameOrID || snapshot.Template().BuildID == nameOrID && !snapshot.Status.Phase.Ended()
		if hasID && snapshot.DeletionTimestamp == nil || snapshot.IsCalled(nameOrID) && snapshot.Usable() {
			out = append(out, snapshot)
		}
	}
	return out
}

// Transfer is the state of an order to the snapshot store.
type Transfer struct {
	// Bytes is how much has been copied.
	Bytes int64
	// Waiting is why the order has to be given again; empty while it runs.
	Waiting string
	// Done means that the order has succeeded, and Failure that it never will.
	Done    bool
	Failure *TransferFailure

	// These are set when a snapshot has been taken.
	SHA256, ImageID string
	StartedAt       time.Time
	// Warning is a sentence that names what the snapshot lacks; empty if it lacks nothing.
	Warning string
}

// TransferFailure has a reason of the API and its message.
type TransferFailure struct{ Reason, Message string }

func (f *TransferFailure) Error() string { return f.Message }

// SnapshotFacts are the inputs for a snapshot's status.
type SnapshotFacts struct {
	Snapshot *v1alpha1.SandboxSnapshot
	// Transfer is nil unless this leader has started one for the snapshot.
	Transfer *Transfer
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
	status, transfer := f.Snapshot.Status, ptr.Deref(f.Transfer, Transfer{})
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
			Phase: v1alpha1.SnapshotReady, Reason: v1alpha1.ReasonStored, Message: clipped(transfer.Warning),
			ImageID: transfer.ImageID, Bytes: transfer.Bytes, Hash: transfer.SHA256,
			TakenAt: &metav1.Time{Time: transfer.StartedAt}, ExpiresAt: f.expiry(0),
		}
	case transfer.Waiting != "":
		return v1alpha1.SandboxSnapshotStatus{
			Phase: v1alpha1.SnapshotRunning, Reason: v1alpha1.ReasonWaitingForStore, Message: clipped(transfer.Waiting),
		}
	}
	return v1alpha1.SandboxSnapshotStatus{
		Phase: v1alpha1.SnapshotRunning, Reason: v1alpha1.ReasonArchiving, Bytes: transfer.Bytes,
	}
}

func (f SnapshotFacts) failed(reason, message string) v1alpha1.SandboxSnapshotStatus {
	return v1alpha1.SandboxSnapshotStatus{
		Phase: v1alpha1.SnapshotFailed, Reason: reason, Message: clipped(message),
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
		return lostFiles(claim.Status.LastDisruption)
	case snapshot.Spec.Suspension: // Its pod need not be ready: a stopped server fails its readiness probe.
		if SuspensionSnapshotID(claim) != snapshot.Name {
			return "the suspension was over before its snapshot was finished"
		}
	case claim.Status.Phase != v1alpha1.PhaseBound:
		return "the sandbox stopped running before the snapshot was finished: " +
			v1alpha1.ReadyCondition(claim.Status.Conditions).Message
	}
	return ""
}

func lostFiles(loss *v1alpha1.Disruption) string {
	return "the sandbox lost its files before the snapshot was finished. " + loss.Message
}

// CountsAgainst reports whether the size of another snapshot of the namespace limits a new one. A suspension replaces
// the claim's earlier one, so a sandbox that was resumed always has room to be suspended again.
func CountsAgainst(snapshot, other *v1alpha1.SandboxSnapshot) bool {
	replaced := snapshot.Spec.Suspension && other.Spec.Suspension && other.DeletionTimestamp == nil &&
		snapshot.Spec.Origin.ClaimUID == other.Spec.Origin.ClaimUID
	return other.UID != snapshot.UID && !replaced
}
