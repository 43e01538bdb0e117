package lifecycle

import (
	"time"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/files/task"
)

// Deprecated: Use Resolve, which also applies the claim's settings and Connections.
func SpecFor(claim *v1alpha1.SandboxClaim, class *v1alpha1.SandboxClassSpec) *v1alpha1.SandboxSpec {
	return baseSpec(class, RequestOf(claim), Environment{})
}

// Deprecated: Use Resolve with the setting RequireNoEgress.
func HasEgress(spec *v1alpha1.SandboxSpec) bool {
	return spec.Egress != nil || allowsEgress(&spec.Class)
}

// Deprecated: Use Files.PromotionTask. This function knows no SandboxProjects, and so requires no approval.
func PromotionTask(version *v1alpha1.ProjectVersion, limits task.Limits) task.Promote {
	return Files{}.PromotionTask(version, limits)
}

// Deprecated: Use Files.SetAnswer.
func SetAnswer(version *v1alpha1.ProjectVersion, answer task.Answer, changes []task.Change, now time.Time) {
	Files{Now: now}.SetAnswer(version, answer, changes)
}

// JoiningGroup means that a Sandbox has yet to reach the other members of its networks.
//
// Deprecated: Use PeersUnreached.
func JoiningGroup(attempt Transfer) Obstacle { return PeersUnreached(attempt.Waiting) }
