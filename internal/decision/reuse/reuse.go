// Package reuse decides when a pod may serve another claim. It is pure.
//
//	the claim ends     one write clears claimRef, raises spec.reuses and makes the Sandbox Pending
//	ChangeImage        if the next claim has arrived and needs another image, the server sets it
//	Resize             otherwise it lowers the memory request by a byte, and the kubelet replaces the container
//	Open               the new tool server cleans the pod on the server's order, and gets a new secret ID
//	Serve              status.use names that container, and the Sandbox is Ready
//
// Each step follows from the Sandbox and the pod, so a new leader can continue. Any doubt discards the pod.
// A member of a group is never reused, but needs the secret ID too. It takes only the last two steps.
package reuse

import (
	"crypto/ed25519"
	"encoding/hex"
	"fmt"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
)

const (
	// MaxUses and MaxAge bound how long a pod keeps its node, and the settings of the server that created it.
	MaxUses = 100
	MaxAge  = time.Hour
	// Linger is how long a reused Sandbox stays free if no pool wants it.
	Linger = 30 * time.Second
	// Timeout is how long after its claim has ended a pod must be clean.
	Timeout = time.Minute

	// EventDiscarded is the reason of the Event with which a Discard is recorded on the AgentRuntime.
	EventDiscarded = "PodDiscarded"
)

// Reason is why a pod is not reused.
type Reason string

// The manual explains these.
const (
	LimitReached    Reason = "LimitReached"
	NodeCordoned    Reason = "NodeCordoned"
	NotReady        Reason = "NotReady"
	Outdated        Reason = "Outdated"
	PodChanged      Reason = "PodChanged"
	NotRestarted    Reason = "NotRestarted"
	ImageNotChanged Reason = "ImageNotChanged"
	CleaningFailed  Reason = "CleaningFailed"
	LayerTooLarge   Reason = "LayerTooLarge"
	Unavailable     Reason = "Unavailable"
	Requested       Reason = "Requested"
	Unused          Reason = "Unused"
)

// Reasons has all of them.
var Reasons = []Reason{
	LimitReached, NodeCordoned, NotReady, Outdated, PodChanged, NotRestarted, ImageNotChanged, CleaningFailed,
	LayerTooLarge, Unavailable, Requested, Unused,
}

// Discard is the decision to delete a pod.
type Discard struct {
	Reason  Reason
	Message string
}

func discard(reason Reason, format string, args ...any) *Discard {
	return &Discard{reason, fmt.Sprintf(format, args...)}
}

// Idle reports whether a Sandbox has a reusable pod in which no claim's container runs.
func Idle(s *v1alpha1.Sandbox) bool {
	return s.Reusable() && (s.Spec.ClaimRef == nil || s.Status.Use == nil || s.Unclean())
}

// Count returns how many earlier claims have used a Sandbox's current pod.
func Count(s *v1alpha1.Sandbox) int32 {
	if s.Status.Use == nil {
		return 0
	}
	return s.Spec.Reuses - s.Status.Use.FirstNumber
}

// Unavailability returns a Sandbox's condition ReuseUnavailable, or nil.
func Unavailability(s *v1alpha1.Sandbox) *metav1.Condition {
	return apimeta.FindStatusCondition(s.Status.Conditions, v1alpha1.ConditionReuseUnavailable)
}

// FreedAt returns when the cleaning of a Sandbox last began, or else when it was created.
func FreedAt(s *v1alpha1.Sandbox) time.Time {
	if s.Status.FreedAt != nil {
		return s.Status.FreedAt.Time
	}
	return s.CreationTimestamp.Time
}

// OrderKey returns the key that signs the orders to a Sandbox's pods.
func OrderKey(s *v1alpha1.Sandbox, seal keys.Seal) ed25519.PrivateKey {
	return ed25519.NewKeyFromSeed(seal.Derive("use orders " + string(s.UID)))
}

// ID returns the secret of a use's container; empty for nil. It is derived and not stored, because more people
// may read a Sandbox than may use it.
func ID(use *v1alpha1.SandboxUse, ring func() keys.Ring) string {
	if use == nil {
		return ""
	}
	seal, found := ring().Find(use.KeyID)
	if !found {
		return "unknown" // The pod refuses the connection, and the caller tries again.
	}
	return hex.EncodeToString(seal.Derive(fmt.Sprintf("use %s %d %s", use.PodUID, use.Number, use.ContainerID)))
}
