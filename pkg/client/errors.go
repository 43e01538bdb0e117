package client

import (
	"context"
	"fmt"
	"time"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// NotReadyError says that the client's or ctx's deadline passed before the sandbox was Bound. It wraps context.DeadlineExceeded.
type NotReadyError struct {
	// Claim is the claim's name. It is empty if the server never answered.
	Claim string
	// Phase, Reason and Message are from the server's last answer.
	Phase           v1alpha1.Phase
	Reason, Message string
	// Last is the last call's error, if that call failed.
	Last error
	// Waited is how long Acquire waited in all.
	Waited time.Duration
}

func (e *NotReadyError) Error() string {
	text := fmt.Sprintf("acquiring a sandbox: timed out after %s", e.Waited.Round(time.Millisecond))
	if e.Claim != "" {
		text += fmt.Sprintf("; claim %s is %s", e.Claim, e.Phase)
		if e.Reason != "" {
			text += fmt.Sprintf(" (%s): %s", e.Reason, e.Message)
		}
	}
	if e.Last != nil {
		text += fmt.Sprintf("; the last call failed: %v", e.Last)
	}
	return text
}

func (e *NotReadyError) Unwrap() []error {
	if e.Last == nil {
		return []error{context.DeadlineExceeded}
	}
	return []error{context.DeadlineExceeded, e.Last}
}

// UnreachableError says that a Bound sandbox accepted no connection in time, or does not have a port that WithPorts names.
type UnreachableError struct {
	// Sandbox can be released. Acquire finds it again.
	Sandbox *Sandbox
	// Err names the ports and wraps the last dial's error.
	Err error
}

func (e *UnreachableError) Error() string {
	return fmt.Sprintf("sandbox %s is bound, but %v", e.Sandbox.Name, e.Err)
}

func (e *UnreachableError) Unwrap() error { return e.Err }

// GoneError says that the sandbox was released, has expired or failed, or was replaced by another of the same name. Acquire a new one.
type GoneError struct {
	// Claim is the claim's name.
	Claim string
	// Err is the server's error.
	Err error
}

func (e *GoneError) Error() string { return fmt.Sprintf("sandbox %s is gone: %v", e.Claim, e.Err) }

func (e *GoneError) Unwrap() error { return e.Err }

// MountChangedError says that a handle's new claim has another mount role than the conversation had, and so other files. The claim is left as it
// is, because somebody else may have declared it.
type MountChangedError struct {
	// Claim is the claim's name.
	Claim string
	// Had and Has are the earlier role and the new one.
	Had, Has string
}

func (e *MountChangedError) Error() string {
	return fmt.Sprintf("sandbox %s mounts %s, but the conversation had %s: start a new session, or declare %[3]s again once this sandbox has ended",
		e.Claim, e.Has, e.Had)
}

// PromotionError says that a promotion ended as Refused or Failed. The project is untouched.
type PromotionError struct {
	// Version is the ProjectVersion's name. Phase, Reason and Message are from its status.
	Version         string
	Phase           v1alpha1.PromotionPhase
	Reason, Message string
}

func (e *PromotionError) Error() string {
	return fmt.Sprintf("version %s is %s (%s): %s", e.Version, e.Phase, e.Reason, e.Message)
}

// OutcomeUnknownError says that the client stopped waiting for a promotion that has begun, or may have. That does not stop the promotion.
type OutcomeUnknownError struct {
	// Namespace and Version name the ProjectVersion. Version is empty if the server never answered.
	Namespace, Version string
	// Err is why the client stopped.
	Err error
}

func (e *OutcomeUnknownError) Error() string {
	if e.Version == "" {
		return fmt.Sprintf("the promotion may have begun: %v; before you ask again, see kubectl get pver -n %s", e.Err, e.Namespace)
	}
	return fmt.Sprintf("stopped waiting for version %s: %v; for its outcome, see kubectl get pver %[1]s -n %[3]s", e.Version, e.Err, e.Namespace)
}

func (e *OutcomeUnknownError) Unwrap() error { return e.Err }

// SnapshotError says that a snapshot has Failed. The sandbox is unchanged.
type SnapshotError struct {
	// ID is the snapshot's. Reason and Message are from its status.
	ID              string
	Reason, Message string
}

func (e *SnapshotError) Error() string {
	return fmt.Sprintf("snapshot %s failed (%s): %s", e.ID, e.Reason, e.Message)
}
