package lifecycle

import (
	"strings"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// Verdict is what a claim's status should say.
type Verdict struct {
	Phase           v1alpha1.Phase
	Reason, Message string            // of the Ready condition
	Addresses       map[string]string // only while the claim is Bound
}

// MaxMessageLength is for messages of webhooks, the kubelet and others, which may quote whole objects.
const MaxMessageLength = 2048

func Failed(reason, message string) Verdict {
	return Verdict{Phase: v1alpha1.PhaseFailed, Reason: reason, Message: ClipMessage(message)}
}

func Pending(reason, message string) Verdict {
	return Verdict{Phase: v1alpha1.PhasePending, Reason: reason, Message: ClipMessage(message)}
}

// CreatingMessage is the Ready condition's message with the reason Creating, for a new sandbox and for one whose pod is replaced.
const CreatingMessage = "the sandbox's objects, or its pod, are being created"

func Creating() Verdict { return Pending(v1alpha1.ReasonCreating, CreatingMessage) }

// NotCreated is the verdict on an admitted claim if the API server refuses to create its Sandbox for now.
func NotCreated(refusal error) Verdict {
	return Pending(v1alpha1.ReasonPodRefused, "the Sandbox cannot be created: "+refusal.Error())
}

func Queued(reason, message string) Verdict {
	return Verdict{Phase: v1alpha1.PhaseQueued, Reason: reason, Message: ClipMessage(message)}
}

func ClipMessage(message string) string { return Clip(message, MaxMessageLength) }

// Clip shortens a text to at most this many bytes, and ends it with … if it was longer.
func Clip(text string, longest int) string {
	const missing = "…"
	if len(text) <= longest {
		return text
	}
	return strings.ToValidUTF8(text[:longest-len(missing)], "") + missing
}

// Terminal says whether a claim stays in this phase until it is deleted.
func Terminal(phase v1alpha1.Phase) bool {
	return phase == v1alpha1.PhaseFailed || phase == v1alpha1.PhaseCompleted
}
