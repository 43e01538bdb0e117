package mounts

import (
	"cmp"
	"fmt"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// Wanted is the mount that an acquire gives a new claim.
type Wanted struct {
	Mount      v1alpha1.SandboxMount
	DeclaredBy string
	// Declared says that this acquire declares it. Otherwise it is what the ToolRegistry says, or what an earlier claim of the handle mounted.
	Declared bool
}

// Plain is what an acquire of a ToolRegistry's sandbox wants if it declares nothing.
func Plain(sandbox omniav1alpha1.RegistrySandbox) Wanted {
	return Wanted{Mount: v1alpha1.SandboxMount{Role: cmp.Or(sandbox.Workspace, v1alpha1.MountRoleScratch)}}
}

// Scratch says whether the claim gets nothing but its sandbox's own directory.
func (w Wanted) Scratch() bool { return w.Mount.Role == v1alpha1.MountRoleScratch }

// Accept decides whether an acquire may have the handle's claim. If so, it gives what a claim mounts that is created in
// its place, should it fail or vanish.
func (w Wanted) Accept(claim *v1alpha1.SandboxClaim) (Wanted, *Refusal) {
	has, byHand := claim.Spec.Mounted(), !v1alpha1.WrittenByAcquire(claim.Status.Conditions)
	switch {
	case byHand && has.Role != v1alpha1.MountRoleScratch:
		return w, refuse(v1alpha1.StatusReasonMountNotGranted, "claim %s mounts %s, but was not created by acquire: delete the claim", claim.Name, Describe(has))
	case w.Declared && !same(w.Mount, has):
		return w, refuse(v1alpha1.StatusReasonDeclarationMismatch,
			"claim %s mounts %s, not %s: declare the same mount, use another handle or session, or wait until it has ended",
			claim.Name, withPath(has), withPath(w.Mount))
	case w.Declared || byHand:
		return w, nil
	}
	return Wanted{Mount: has, DeclaredBy: claim.Spec.DeclaredBy}, nil
}

// MayFollow decides whether a handle without a claim may get one, after it mounted last what its WorkspaceDirectory says. Only a declaration changes
// the mount: otherwise an agent would find other files than it left, and not know.
func (w Wanted) MayFollow(name string, last v1alpha1.SandboxMount) *Refusal {
	if w.Declared || last.Role == v1alpha1.MountRoleScratch || same(w.Mount, last) {
		return nil
	}
	return refuse(v1alpha1.StatusReasonSandboxEnded,
		"sandbox %s has ended; it mounted %s: declare that mount again, or declare scratch for an empty sandbox", name, Describe(last))
}

// Replaces says whether a declaration with replacesSession ends this claim of the earlier session.
func (w Wanted) Replaces(earlier *v1alpha1.SandboxClaim) bool {
	return w.Declared && v1alpha1.IsConfiguredRole(w.Mount.Role) && same(w.Mount, earlier.Spec.Mounted()) &&
		w.DeclaredBy == earlier.Spec.DeclaredBy && v1alpha1.WrittenByAcquire(earlier.Status.Conditions)
}

// refusals has the refusal of an acquire by the reason for which its claim failed.
var refusals = map[string]metav1.StatusReason{
	v1alpha1.ReasonMountNotFound:         v1alpha1.StatusReasonMountNotFound,
	v1alpha1.ReasonInvalidMount:          v1alpha1.StatusReasonInvalidMount,
	v1alpha1.ReasonMountNotPermitted:     v1alpha1.StatusReasonMountNotPermitted,
	v1alpha1.ReasonWorkspaceNotSupported: v1alpha1.StatusReasonMountNotPermitted,
	v1alpha1.ReasonNoWorkspaceStorage:    v1alpha1.StatusReasonNoWorkspaceStorage,
}

// Refused gives the refusal of a declaration whose claim failed because of its mount before it was ever Bound; nil for any other claim. Only the
// controllers and the sandbox's init container can find that out.
func Refused(claim *v1alpha1.SandboxClaim) *Refusal {
	ready := v1alpha1.ReadyCondition(claim.Status.Conditions)
	if claim.Spec.DeclaredBy == "" || claim.Status.Phase != v1alpha1.PhaseFailed || claim.Status.BoundAt != nil || refusals[ready.Reason] == "" {
		return nil
	}
	return refuse(refusals[ready.Reason], "%s cannot be mounted: %s", Describe(claim.Spec.Mounted()), ready.Message)
}

func same(a, b v1alpha1.SandboxMount) bool {
	return a.Role == b.Role && a.ID == b.ID && a.Path == b.Path
}

// Describe names a mount as it is declared.
func Describe(mount v1alpha1.SandboxMount) string {
	return strings.TrimSpace(mount.Role + " " + mount.ID)
}

// withPath tells two users' mounts of the same role and id apart.
func withPath(mount v1alpha1.SandboxMount) string {
	if mount.Path == "" {
		return Describe(mount)
	}
	return fmt.Sprintf("%s (%s)", Describe(mount), mount.Path)
}
