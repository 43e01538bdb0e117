package scheduling

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/internal/fixture"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
)

// offering is a class with a workspace that offers these roles, to be read only.
func offering(roles ...string) *v1alpha1.SandboxClassSpec {
	class := admission(withWorkspace).Class
	for _, role := range roles {
		class.Mounts = append(class.Mounts, v1alpha1.ClassMount{Role: role, Access: v1alpha1.MountReadOnly})
	}
	return class
}

func TestCapacity_TheDirectoryOfANewSandbox(t *testing.T) {
	type workspace = v1alpha1.SandboxWorkspace
	tests := map[string]struct {
		claim *v1alpha1.SandboxClaim
		class *v1alpha1.SandboxClassSpec
		want  workspace
	}{
		"no mount: its own":    {fixture.Acquired(), offering(), workspace{Role: "scratch"}},
		"a targetPath: a copy": {fixture.Acquired(fixture.Targeting), offering(), workspace{Role: "scratch", CopyFrom: "shop", MaxFiles: 1, MaxBytes: 2}},
		"session: with the access of scratch": {
			fixture.Acquired(fixture.Mounting("session")), offering("scratch"), workspace{Role: "session", Path: "sessions/a", ReadOnly: true}},
		"a project: in place, never a copy": {
			fixture.Acquired(fixture.Editing("p"), fixture.Targeting), offering("project"), workspace{Role: "project", Path: "p", ReadOnly: true, MustExist: true}},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			tt.want.ClaimName = "volume"
			created := Capacity{
				Runtime: fixture.Unlimited(), Claims: fixture.ClaimList{tt.claim}, ToolsImage: "tools", Limits: task.Limits{Files: 1, Bytes: 2},
				Classes: Classes{tt.claim.Spec.ClassRef: tt.class}, Storage: workspacerules.Storage{Volume: &tt.want.WorkspaceVolume},
			}.Decide().Placements[0].Create
			require.NotNil(t, created)
			assert.Equal(t, &tt.want, created.Workspace)
			assert.Equal(t, "tools", created.ToolsImage)
		})
	}
}

func TestCapacity_NamesTheVolumeToCreate_OnlyIfAClaimOrPoolWaitsForIt(t *testing.T) {
	missing := workspacerules.AwaitedStorage("it is being created")
	missing.CreateFor = &omniav1alpha1.Workspace{}
	pool := poolOf(1)
	pool.Class = offering()
	for name, tt := range map[string]struct {
		capacity Capacity
		want     *omniav1alpha1.Workspace
	}{
		"a claim needs it":         {Capacity{Claims: fixture.ClaimList{fixture.Waiter("a", 0)}, Classes: Classes{{}: offering()}}, missing.CreateFor},
		"a pool needs it":          {Capacity{Pools: []Pool{pool}}, missing.CreateFor},
		"a claim has no workspace": {Capacity{Claims: fixture.ClaimList{fixture.Waiter("a", 0)}, Classes: anyClass}, nil},
		"a claim is refused":       {Capacity{Claims: fixture.ClaimList{fixture.Waiter("a", 0, fixture.Editing("p"))}, Classes: Classes{{}: offering()}}, nil},
	} {
		tt.capacity.Runtime, tt.capacity.Storage = fixture.Unlimited(), missing
		assert.Equal(t, tt.want, tt.capacity.Decide().CreateVolume, name)
	}
}

func TestFits_WithAWorkspace(t *testing.T) {
	want := specFor(fixture.Acquired(), offering())
	s := &v1alpha1.Sandbox{Spec: *want.DeepCopy()}
	s.Spec.Workspace.ClaimName = "volume"
	assert.True(t, Fits(s, want), "acquire names no volume")
	assert.False(t, Fits(s, specFor(fixture.Acquired(fixture.Targeting), offering())))
	assert.False(t, Fits(s, specFor(fixture.Acquired(fixture.Mounting("session")), offering())))
	want.Workspace.ClaimName = "volume"
	assert.True(t, Fits(s, want))
	want.Workspace.Content = "elsewhere"
	assert.False(t, Fits(s, want))
}

func TestCapacity_EndedSandboxes_HoldNoPlaceUnlessTooManyStay(t *testing.T) {
	for count, want := range map[int]string{maxUnremoved: "a: created", maxUnremoved + 1: "a: maxConcurrent"} {
		p := capacityOf(ceilings(1, 1), fixture.Waiter("a", 0))
		p.Sandboxes = slices.Repeat([]*v1alpha1.Sandbox{fixture.Unremoved(fixture.SandboxFor("x"))}, count)
		assert.Equal(t, want, outcome(p.Decide().Placements))
	}
}
