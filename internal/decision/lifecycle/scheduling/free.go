package scheduling

import (
	"k8s.io/apimachinery/pkg/api/equality"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// IsFree says whether a Sandbox has no claim, and may get one.
func IsFree(s *v1alpha1.Sandbox) bool { return s.Spec.ClaimRef == nil && s.DeletionTimestamp == nil }

// Fits says whether a free Sandbox is exactly what would be created from this spec. Its pool and its tools image make no difference, so that
// an upgraded server still binds those that exist. Nor does its volume, if the spec names none: acquire does not know the namespace's.
func Fits(s *v1alpha1.Sandbox, want *v1alpha1.SandboxSpec) bool {
	have := s.Spec
	have.PoolName, have.ClaimRef, have.ToolsImage, have.ShutdownTime = want.PoolName, want.ClaimRef, want.ToolsImage, want.ShutdownTime
	have.Reuses = want.Reuses
	if have.Workspace != nil && want.Workspace != nil && want.Workspace.ClaimName == "" {
		have.Workspace = have.Workspace.DeepCopy()
		have.Workspace.WorkspaceVolume = v1alpha1.WorkspaceVolume{}
	}
	return have.ClassRef == want.ClassRef && equality.Semantic.DeepEqual(&have, want)
}

// upToDate says whether a Sandbox fits a spec, and has its tools image too.
func upToDate(s *v1alpha1.Sandbox, want *v1alpha1.SandboxSpec) bool {
	return s.Spec.ToolsImage == want.ToolsImage && Fits(s, want)
}
