package mounts

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

var (
	scratch = v1alpha1.SandboxMount{Role: "scratch"}
	session = v1alpha1.SandboxMount{Role: "session"}
	project = v1alpha1.SandboxMount{Role: "project", ID: "a", Path: "projects/a"}
	moved   = v1alpha1.SandboxMount{Role: "project", ID: "a", Path: "moved/a"}
	plain   = Plain(omniav1alpha1.RegistrySandbox{})
)

func reasonOf(refused *Refusal) metav1.StatusReason { return ptr.Deref(refused, Refusal{}).Reason }

func declared(mount v1alpha1.SandboxMount) Wanted { return Wanted{mount, "ann", true} }

// byHand has its mount in the older field.
func byHand(mount v1alpha1.SandboxMount) *v1alpha1.SandboxClaim {
	return &v1alpha1.SandboxClaim{Spec: v1alpha1.SandboxClaimSpec{Mount: &mount, DeclaredBy: "ann"}}
}

func acquired(mount v1alpha1.SandboxMount) *v1alpha1.SandboxClaim {
	claim := &v1alpha1.SandboxClaim{Spec: v1alpha1.SandboxClaimSpec{Mounts: []v1alpha1.SandboxMount{mount}, DeclaredBy: "ann"}}
	claim.Status.Conditions = []metav1.Condition{
		{Type: v1alpha1.ConditionProvenanceVerified, Status: metav1.ConditionTrue, Reason: v1alpha1.ReasonWrittenByOperator},
	}
	return claim
}

func TestAccept(t *testing.T) {
	const mismatch, notGranted = v1alpha1.StatusReasonDeclarationMismatch, v1alpha1.StatusReasonMountNotGranted
	for name, tt := range map[string]struct {
		wanted Wanted
		claim  *v1alpha1.SandboxClaim
		next   Wanted
		reason metav1.StatusReason
	}{
		"nothing declared: the mount is carried": {plain, acquired(project), Wanted{project, "ann", false}, ""},
		"the same declared":                      {declared(project), acquired(project), declared(project), ""},
		"another path":                           {declared(moved), acquired(project), declared(moved), mismatch},
		"scratch for a project":                  {declared(scratch), acquired(project), declared(scratch), mismatch},
		"scratch by hand: nothing is carried":    {Wanted{Mount: session}, byHand(v1alpha1.SandboxMount{}), Wanted{Mount: session}, ""},
		"a session by hand":                      {plain, byHand(session), plain, notGranted},
		"the declared project by hand":           {declared(project), byHand(project), declared(project), notGranted},
	} {
		next, refused := tt.wanted.Accept(tt.claim)
		assert.Equal(t, tt.next, next, name)
		assert.Equal(t, tt.reason, reasonOf(refused), name)
	}
}

func TestMayFollow_OnlyADeclarationLeavesFilesBehind(t *testing.T) {
	ofSession := Plain(omniav1alpha1.RegistrySandbox{Workspace: "session"})
	for _, tt := range []struct {
		wanted Wanted
		last   v1alpha1.SandboxMount
		may    bool
	}{
		{plain, scratch, true}, {plain, session, false}, {plain, project, false},
		{ofSession, scratch, true}, {ofSession, session, true}, {ofSession, project, false},
		{declared(scratch), project, true}, {Wanted{Mount: project}, project, true}, {Wanted{Mount: project}, moved, false},
	} {
		assert.Equal(t, tt.may, tt.wanted.MayFollow("a", tt.last) == nil, "%+v", tt)
	}
}

func TestReplaces_OnlyTheUsersOwnClaimOfTheSameDirectory(t *testing.T) {
	assert.True(t, declared(project).Replaces(acquired(project)))
	assert.False(t, declared(project).Replaces(acquired(moved)))
	assert.False(t, declared(project).Replaces(byHand(project)))
	assert.False(t, declared(session).Replaces(acquired(session)))
	assert.False(t, Wanted{project, "bob", true}.Replaces(acquired(project)))
	assert.False(t, Wanted{project, "ann", false}.Replaces(acquired(project)), "this call has verified no user")
}

func TestRefused_OnlyADeclaredMountThatNeverWorked(t *testing.T) {
	for name, change := range map[string]func(*v1alpha1.SandboxClaim){
		"nobody declared it": func(c *v1alpha1.SandboxClaim) { c.Spec.DeclaredBy = "" },
		"it was Bound":       func(c *v1alpha1.SandboxClaim) { c.Status.BoundAt = &metav1.MicroTime{} },
		"it has not failed":  func(c *v1alpha1.SandboxClaim) { c.Status.Phase = v1alpha1.PhasePending },
		"another reason":     func(c *v1alpha1.SandboxClaim) { c.Status.Conditions[0].Reason = v1alpha1.ReasonClassNotFound },
	} {
		claim := acquired(project)
		claim.Status.Phase = v1alpha1.PhaseFailed
		claim.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionReady, Reason: v1alpha1.ReasonMountNotFound}}
		require.Equal(t, v1alpha1.StatusReasonMountNotFound, reasonOf(Refused(claim)))
		change(claim)
		assert.Nil(t, Refused(claim), name)
	}
}
