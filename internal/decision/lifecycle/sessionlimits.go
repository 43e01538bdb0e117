package lifecycle

import (
	"math"
	"strings"

	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// Live says whether a claim counts towards the limits of its session.
func Live(phase v1alpha1.Phase, terminating bool) bool {
	return !terminating && !Terminal(phase)
}

// SessionUse is how many live claims a session has.
type SessionUse struct {
	Claims    int32 // of its runtime, whatever their class
	Instances int32 // of the same sandbox as the claim that is asked for
}

// SessionLimits is how many live claims a session may have.
type SessionLimits struct {
	PerSession int32 // the runtime's maxPerSession
	Instances  int32 // the sandbox's maxInstances
}

// Limit is a limit that is reached; empty if none is.
type Limit string

const (
	LimitPerSession Limit = "maxPerSession" // of the runtime, for each session
	LimitInstances  Limit = "maxInstances"  // of the sandbox, for each session
	LimitConcurrent Limit = "maxConcurrent" // of the runtime. Acquires wait for it, and are refused for the two others
)

// QueuedReasons has the Ready condition's reason of a Queued claim, by the limit that it waits for.
var QueuedReasons = map[Limit]string{
	LimitConcurrent: v1alpha1.ReasonCeilingReached,
	LimitPerSession: v1alpha1.ReasonSessionLimit,
	LimitInstances:  v1alpha1.ReasonInstanceLimit,
}

// LimitOf is the limit that a claim with this reason is Queued for.
func LimitOf(reason string) Limit {
	for limit, queued := range QueuedReasons {
		if queued == reason {
			return limit
		}
	}
	return ""
}

// FullLimit is the limit that keeps a session from having another claim.
func FullLimit(use SessionUse, limits SessionLimits) Limit {
	switch {
	case use.Claims >= limits.PerSession:
		return LimitPerSession
	case use.Instances >= limits.Instances:
		return LimitInstances
	}
	return ""
}

// SandboxOf is the sandbox that a handle names, by its first segment.
func SandboxOf(handle string) string {
	name, _, _ := strings.Cut(handle, "/")
	return name
}

// SessionCounts counts the claims of each session of a runtime.
type SessionCounts struct {
	perSession int32
	claims     map[string]int32
	instances  map[instance]int32
}

// instance is a sandbox in a session: what maxInstances is counted for.
type instance struct{ session, sandbox string }

func NewSessionCounts(perSession int32, claims int) *SessionCounts {
	return &SessionCounts{perSession: perSession, claims: make(map[string]int32, claims), instances: make(map[instance]int32, claims)}
}

func instanceOf(claim *v1alpha1.SandboxClaim) instance {
	return instance{claim.Spec.SessionID, SandboxOf(claim.Spec.Handle)}
}

// FullFor is the limit that keeps the claim out of its session. For a claim without maxInstances, there is no such limit.
func (s *SessionCounts) FullFor(claim *v1alpha1.SandboxClaim) Limit {
	use := SessionUse{Claims: s.claims[claim.Spec.SessionID], Instances: s.instances[instanceOf(claim)]}
	return FullLimit(use, SessionLimits{PerSession: s.perSession, Instances: ptr.Deref(claim.Spec.MaxInstances, math.MaxInt32)})
}

func (s *SessionCounts) Add(claim *v1alpha1.SandboxClaim) {
	s.claims[claim.Spec.SessionID]++
	s.instances[instanceOf(claim)]++
}
