package lifecycle

import (
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// A snapshot gets one attempt, which begins after its phase Running is written. So no two transfers ever write the same
// archive, and a leader that finds a Running snapshot without a transfer of its own knows that it was interrupted.

const (
	SnapshotIDDigits = 20
)

// SnapshotID returns the object name of the snapshot that a request is about.
func SnapshotID(claim *v1alpha1.SandboxClaim, requestID string) string {
	return v1alpha1.SnapshotIDPrefix + NameDigits(SnapshotIDDigits, string(claim.UID), requestID)
}

// SnapshotRefusal returns why no snapshot can be taken of a Sandbox; empty if one can.
func SnapshotRefusal(spec *v1alpha1.SandboxSpec) string {
	class := spec.ClassRef.Name
	switch {
	case HasWorkspace(&spec.Class):
		return fmt.Sprintf("class %s has a workspace, which is shared and outlives the sandbox: use a class without "+
			"one, as kubectl sandbox init --snapshots writes", class)
	case !spec.Class.HasSnapshots():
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
	return NewPendingSnapshot(claim.Namespace, SnapshotID(claim, asked.RequestID), v1alpha1.SandboxSnapshotSpec{
		AgentRuntimeRef: *claim.Spec.AgentRuntimeRef,
		Name:            asked.Name,
		Origin: v1alpha1.SnapshotOrigin{
			ClaimName: claim.Name, ClaimUID: claim.UID, SessionID: claim.Spec.SessionID, Handle: claim.Spec.Handle,
		},
		RequestedAt: metav1.MicroTime{Time: now},
		Settings:    v1alpha1.SandboxSettings{Image: class.Image, CPU: chosen.CPU, Memory: chosen.Memory, Disk: chosen.Disk},
		FullRoot:    class.FullRoot,
		User:        UserOf(class),
		Keep:        asked.Keep,
		TTLSeconds:  asked.TTLSeconds,
	})
}

func NewPendingSnapshot(namespace, id string, spec v1alpha1.SandboxSnapshotSpec) *v1alpha1.SandboxSnapshot {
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

func LostFiles(loss *v1alpha1.Disruption) string {
	return "the sandbox lost its files before the snapshot was finished. " + loss.Message
}
