package scheduling

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

func admission(change func(*Admission)) Admission {
	in := Admission{
		Claim: &v1alpha1.SandboxClaim{
			ObjectMeta: metav1.ObjectMeta{Namespace: "agents", Name: "a"},
			Spec: v1alpha1.SandboxClaimSpec{
				AgentRuntimeRef: &v1alpha1.AgentRuntimeReference{Name: "my-agent"},
				ClassRef:        v1alpha1.ClassReference{Name: "shell", Kind: v1alpha1.ClusterSandboxClassKind}, SessionID: "s",
			},
		},
		Runtime: &omniav1alpha1.AgentRuntime{Spec: omniav1alpha1.AgentRuntimeSpec{Sandbox: &omniav1alpha1.AgentRuntimeSandbox{Enabled: true}}},
		Class:   &v1alpha1.SandboxClassSpec{Image: "shell:1"},
	}
	change(&in)
	return in
}

func written(in *Admission) {
	in.Claim.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionProvenanceVerified, Status: metav1.ConditionTrue, Reason: v1alpha1.ReasonWrittenByOperator}}
}

func withWorkspace(in *Admission) {
	in.Class.Filesystem = &v1alpha1.Filesystem{Workspace: &v1alpha1.WorkspaceMount{MountPath: "/workspace"}}
}

func TestRefuse(t *testing.T) {
	project := []v1alpha1.SandboxMount{{Role: "project", ID: "shop", Path: "p"}}
	tests := map[string]struct {
		change func(*Admission)
		want   string // the reason; empty: it is not refused
	}{
		"a plain claim: admitted":                                     {func(*Admission) {}, ""},
		"no AgentRuntime: failed":                                     {func(in *Admission) { in.Runtime = nil }, v1alpha1.ReasonAgentRuntimeNotFound},
		"spec.sandbox unset: failed, a misconfiguration":              {func(in *Admission) { in.Runtime.Spec.Sandbox = nil }, v1alpha1.ReasonSandboxesDisabled},
		"spec.sandbox.enabled unset: failed":                          {func(in *Admission) { in.Runtime.Spec.Sandbox.Enabled = false }, v1alpha1.ReasonSandboxesDisabled},
		"no such class: failed":                                       {func(in *Admission) { in.Class = nil }, v1alpha1.ReasonClassNotFound},
		"no such class, and the runtime forbids: the runtime's cause": {func(in *Admission) { in.Class, in.Runtime.Spec.Sandbox = nil, nil }, v1alpha1.ReasonSandboxesDisabled},
		"a project by hand: not granted":                              {func(in *Admission) { withWorkspace(in); in.Claim.Spec.Mounts = project }, v1alpha1.ReasonMountNotGranted},
		"a project in the deprecated form by hand: not granted":       {func(in *Admission) { withWorkspace(in); in.Claim.Spec.Mount = &project[0] }, v1alpha1.ReasonMountNotGranted},
		"a session workspace by hand: not granted": {func(in *Admission) {
			withWorkspace(in)
			in.Claim.Spec.Mounts = []v1alpha1.SandboxMount{{Role: "session"}}
		}, v1alpha1.ReasonMountNotGranted},
		"a targetPath by hand: not granted": {func(in *Admission) { withWorkspace(in); in.Claim.Spec.TargetPath = "p" }, v1alpha1.ReasonTargetPathNotGranted},
		"a Connection by hand: not granted": {func(in *Admission) {
			in.Claim.Spec.Connections = []v1alpha1.ConnectionBinding{{Role: "r", Connection: "c"}}
		}, v1alpha1.ReasonConnectionsNotGranted},
		"scratch of a class without a workspace: not supported":              {func(in *Admission) { in.Claim.Spec.Mounts = []v1alpha1.SandboxMount{{Role: "scratch"}} }, v1alpha1.ReasonWorkspaceNotSupported},
		"the deprecated mount of a class without a workspace: not supported": {func(in *Admission) { in.Claim.Spec.Mount = &v1alpha1.SandboxMount{} }, v1alpha1.ReasonWorkspaceNotSupported},
		"a granted targetPath without a workspace: not supported":            {func(in *Admission) { written(in); in.Claim.Spec.TargetPath = "p" }, v1alpha1.ReasonWorkspaceNotSupported},
		"a class with a workspace: admitted":                                 {withWorkspace, ""},
		"a granted project that the class does not offer: not permitted":     {func(in *Admission) { written(in); withWorkspace(in); in.Claim.Spec.Mounts = project }, v1alpha1.ReasonMountNotPermitted},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			got, refused := Refuse(admission(tt.change))
			assert.Equal(t, tt.want, got.Reason)
			if assert.Equal(t, tt.want != "", refused); refused {
				assert.Equal(t, v1alpha1.PhaseFailed, got.Phase)
				assert.NotEmpty(t, got.Message)
			}
		})
	}
}

func TestRefuse_ClassNotFound_SaysHowTheNamespaceGetsIt(t *testing.T) {
	for kind, want := range map[v1alpha1.ClassKind]string{
		v1alpha1.SandboxClassKind: "there is no SandboxClass shell in namespace team-a: create it, then delete the claim and create it again",
		v1alpha1.ClusterSandboxClassKind: "there is no ClusterSandboxClass shell for namespace team-a: " +
			"create it, or make its namespaceSelector match the namespace, " +
			"then delete the claim and create it again",
	} {
		got, _ := Refuse(admission(func(in *Admission) {
			in.Class, in.Claim.Namespace, in.Claim.Spec.ClassRef = nil, "team-a", v1alpha1.ClassReference{Kind: kind, Name: "shell"}
		}))
		assert.Equal(t, want, got.Message)
	}
}

// If several causes apply, the reported one is that on which the others depend.
func TestRefuse_SeveralCauses(t *testing.T) {
	// The claim has all causes at once. The first is reported until it is fixed, then the next.
	causes := []struct {
		reason   string
		add, fix func(*Admission)
	}{
		{v1alpha1.ReasonAgentRuntimeNotFound, func(in *Admission) { in.Runtime = nil }, func(in *Admission) { in.Runtime = &omniav1alpha1.AgentRuntime{} }},
		{v1alpha1.ReasonSandboxesDisabled, func(*Admission) {}, func(in *Admission) { in.Runtime = ceilings(0, 0) }},
		{v1alpha1.ReasonMountNotGranted, func(in *Admission) {
			in.Claim.Spec.Mounts = []v1alpha1.SandboxMount{{Role: "session"}}
		}, func(in *Admission) { in.Claim.Spec.Mounts[0].Role = "scratch" }},
		{v1alpha1.ReasonTargetPathNotGranted, func(in *Admission) { in.Claim.Spec.TargetPath = "p" }, func(in *Admission) { in.Claim.Spec.TargetPath = "" }},
		{v1alpha1.ReasonConnectionsNotGranted, func(in *Admission) {
			in.Claim.Spec.Connections = []v1alpha1.ConnectionBinding{{Role: "r", Connection: "c"}}
		}, func(in *Admission) { in.Claim.Spec.Connections = nil }},
		{v1alpha1.ReasonClassNotFound, func(in *Admission) { in.Class = nil }, func(in *Admission) { in.Class = &v1alpha1.SandboxClassSpec{} }},
		{v1alpha1.ReasonWorkspaceNotSupported, func(*Admission) {}, func(in *Admission) { in.Class = offering("project") }},
		{v1alpha1.ReasonMountNotPermitted, func(*Admission) {}, func(in *Admission) { in.Class = offering("scratch") }},
	}
	claim := admission(func(in *Admission) {
		for _, cause := range causes {
			cause.add(in)
		}
	})
	for _, cause := range causes {
		got, _ := Refuse(claim)
		require.Equal(t, cause.reason, got.Reason)
		cause.fix(&claim)
	}
	_, refused := Refuse(claim)
	assert.False(t, refused, "no cause is left")
}
