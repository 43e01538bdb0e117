package lifecycle

import (
	"cmp"
	"fmt"
	"path"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/mounts"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
)

func HasWorkspace(class *v1alpha1.SandboxClassSpec) bool {
	return class.Filesystem != nil && class.Filesystem.Workspace != nil
}

// OfferedAccess gives the access that a class gives a mount role; false if it does not declare the role. A class that offers scratch takes session too.
func OfferedAccess(class *v1alpha1.SandboxClassSpec, role string) (v1alpha1.MountAccess, bool) {
	for _, mount := range class.Mounts {
		if mount.Role == RoleInClass(role) {
			return mount.Access, true
		}
	}
	return v1alpha1.MountReadWrite, len(class.Mounts) == 0 && !v1alpha1.IsConfiguredRole(role)
}

func RoleInClass(role string) string {
	if role == v1alpha1.MountRoleSession {
		return v1alpha1.MountRoleScratch
	}
	return role
}

func PermitsMount(class *v1alpha1.SandboxClassSpec, role string) bool {
	_, permitted := OfferedAccess(class, role)
	return permitted
}

// DirectoryOf is the directory that a Sandbox mounts, relative to the workspace's content; empty if it has none.
func DirectoryOf(s *v1alpha1.Sandbox) string {
	if s.Spec.Workspace == nil {
		return ""
	}
	return cmp.Or(s.Spec.Workspace.Path, path.Join(task.Sandboxes, s.Name))
}

// StillToCopy is the directory that the Sandbox of a fork may not have copied yet; empty if there is none.
func StillToCopy(s *v1alpha1.Sandbox) string {
	if s.Spec.Agent == nil || s.Spec.Workspace == nil || s.Status.ReadyAt != nil || s.DeletionTimestamp != nil {
		return ""
	}
	return s.Spec.Workspace.CopyFrom
}

// SubPathOf is that directory, relative to the volume's root.
func SubPathOf(s *v1alpha1.Sandbox) string {
	return path.Join(ptr.Deref(s.Spec.Workspace, v1alpha1.SandboxWorkspace{}).Content, DirectoryOf(s))
}

// HasOwnDirectory says whether a Sandbox with this spec has a directory that ends with it.
func HasOwnDirectory(spec *v1alpha1.SandboxSpec) bool {
	return spec.Workspace != nil && spec.Workspace.Path == ""
}

// EditsInPlace says whether a Sandbox mounts the directory of a configured role.
func EditsInPlace(s *v1alpha1.Sandbox) bool {
	return s.Spec.Workspace != nil && v1alpha1.IsConfiguredRole(s.Spec.Workspace.Role)
}

// HoldsWork says whether an agent may have left files in a Sandbox's directory that are in no project yet.
func HoldsWork(s *v1alpha1.Sandbox) bool {
	return s.Spec.Workspace != nil && !EditsInPlace(s) && s.Spec.ClaimRef != nil && s.Status.ReadyAt != nil
}

// OnlyFilesLeft says whether an object was deleted, and waits for nothing of this server but the removal of its directory.
func OnlyFilesLeft(object metav1.Object) bool {
	finalizers := object.GetFinalizers()
	return object.GetDeletionTimestamp() != nil && slices.Contains(finalizers, v1alpha1.FinalizerFiles) && !slices.Contains(finalizers, v1alpha1.FinalizerHost)
}

// MayBeNested reports whether a claim must be checked against the directories of its namespace's other claims: it is new, and mounts a path.
func MayBeNested(claim *v1alpha1.SandboxClaim) bool {
	return claim.Spec.Mounted().Path != "" && claim.Status.Phase == ""
}

// NestingRefusal gives the verdict on a new claim whose directory lies inside or around that of another live claim; false if there is none. Of two such claims
// that come at once, both are refused.
func NestingRefusal(claim *v1alpha1.SandboxClaim, others []v1alpha1.SandboxClaim) (Verdict, bool) {
	if !MayBeNested(claim) {
		return Verdict{}, false
	}
	own := claim.Spec.Mounted().Path
	for i := range others {
		other := &others[i]
		if Live(other.Status.Phase, other.DeletionTimestamp != nil) && mounts.Nested(own, other.Spec.Mounted().Path) {
			return Failed(v1alpha1.ReasonInvalidMount,
				fmt.Sprintf("%s is inside, or contains, the directory that claim %s mounts: declare it again when that claim has ended", own, other.Name)), true
		}
	}
	return Verdict{}, false
}

// MountsAnything says whether a claim mounts anything but its own scratch directory.
func MountsAnything(spec *v1alpha1.SandboxClaimSpec) bool {
	return spec.Mounted().Role != v1alpha1.MountRoleScratch
}
