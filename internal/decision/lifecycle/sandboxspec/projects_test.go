package sandboxspec

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/internal/fixture"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
)

var shopProject = workspacerules.Projects{{ObjectMeta: metav1.ObjectMeta{Name: "shop"}, Spec: v1alpha1.SandboxProjectSpec{
	Path: "projects/shop", RequireApproval: true, Gitignore: true, Merge: true, MaxProposals: new(int32(2)),
}}}

func TestRulesFor_ApprovalHoldsForEveryOverlap_AndTheRestInside(t *testing.T) {
	all := workspacerules.Rules{Guard: &shopProject[0], IgnoreFrom: "projects/shop", Merge: true}
	for directory, want := range map[string]workspacerules.Rules{
		"projects/shop": all, "projects/shop/web": all, "projects": {Guard: all.Guard}, "projects/shop2": {},
		"shop": {},
	} {
		assert.Equal(t, want, shopProject.RulesFor(directory), directory)
	}
	inner := v1alpha1.SandboxProject{Spec: v1alpha1.SandboxProjectSpec{Path: "projects/shop/web"}}
	assert.Equal(t, all, append(workspacerules.Projects{inner}, shopProject...).RulesFor(inner.Spec.Path),
		"an inner project lifts no rule")
}

func TestResolve_AMountOfAProjectThatRequiresApproval_MustBeReadOnly(t *testing.T) {
	resolve := func(request Request, access v1alpha1.MountAccess) (*v1alpha1.SandboxSpec, lifecycle.Verdict) {
		require.True(t, request.NeedsProjects())
		return Resolve(&v1alpha1.SandboxClassSpec{
			Filesystem: &v1alpha1.Filesystem{Workspace: &v1alpha1.WorkspaceMount{}},
			Mounts:     []v1alpha1.ClassMount{{Role: request.Mount.Role, Access: access}},
		}, request, Environment{Projects: shopProject})
	}
	for _, path := range []string{"projects", "projects/shop", "projects/shop/new"} {
		request := Request{Mount: v1alpha1.SandboxMount{Role: "project", Path: path}}
		_, verdict := resolve(request, v1alpha1.MountReadWrite)
		assert.EqualValues(t, v1alpha1.StatusReasonProjectProtected, verdict.Reason, path)
		spec, _ := resolve(request, v1alpha1.MountReadOnly)
		assert.True(t, spec.Workspace.MustExist, path)
	}
	spec, _ := resolve(Request{Mount: v1alpha1.SandboxMount{Role: "project", Path: "projects/other"}},
		v1alpha1.MountReadWrite)
	assert.False(t, spec.Workspace.ReadOnly)
	spec, _ = resolve(Request{Mount: v1alpha1.SandboxMount{Role: "scratch"}, TargetPath: "projects/shop"},
		v1alpha1.MountReadWrite)
	assert.True(t, spec.Workspace.KeepBase)
}

func TestTooManyProposals_CountsThePendingOnesThatOverlap(t *testing.T) {
	proposal := func(project string, state v1alpha1.ProposalState) v1alpha1.ProjectVersion {
		return v1alpha1.ProjectVersion{
			Spec:   v1alpha1.ProjectVersionSpec{Project: project},
			Status: v1alpha1.ProjectVersionStatus{Proposal: &v1alpha1.ProposalStatus{State: state}},
		}
	}
	versions := []v1alpha1.ProjectVersion{proposal("projects/shop", "Pending"), proposal("projects/shop", "Rejected"),
		proposal("other", "Pending")}
	assert.Empty(t, shopProject.TooManyProposals("projects/shop", versions))
	versions = append(versions, proposal("projects/shop/web", "Pending"))
	assert.Contains(t, shopProject.TooManyProposals("projects", versions),
		"shop has 2 proposals waiting, and its spec.maxProposals is 2")
	assert.Empty(t, shopProject.TooManyProposals("other", versions))

	failed := &versions[0]
	failed.Spec.Directory, failed.Spec.Due = "sandboxes/a", &metav1.MicroTime{Time: fixture.Now}
	failed.Status = v1alpha1.ProjectVersionStatus{Phase: v1alpha1.PromotionFailed, EndedAt: failed.Spec.Due}
	assert.Contains(t, shopProject.TooManyProposals("projects/shop", versions), "has 2 proposals")
}
