package sandboxspec

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
)

func resolveProject(hasProjects bool, targetPath, project, role string) (*v1alpha1.SandboxSpec, lifecycle.Verdict) {
	class := &v1alpha1.SandboxClassSpec{
		Filesystem: &v1alpha1.Filesystem{Workspace: &v1alpha1.WorkspaceMount{MountPath: "/work"}},
	}
	if hasProjects {
		class.Projects = &v1alpha1.ClassProjects{HomePath: "/home/sandbox"}
	}
	settings := v1alpha1.SandboxSettings{Project: project}
	return Resolve(class, Request{
		TargetPath: TargetPath(targetPath, settings), Settings: settings, Mount: v1alpha1.SandboxMount{Role: role},
	}, Environment{})
}

func TestResolve_AChosenProject_IsCopied_AndHasAHomeOfItsOwn(t *testing.T) {
	spec, _ := resolveProject(true, "folders/work", "shop", "scratch")
	require.NotNil(t, spec)
	assert.Equal(t, "folders/work/shop", spec.Workspace.CopyFrom)
	assert.Equal(t, "sandboxes/.homes/shop-vuowbn7e2txgcc3q", HomeOf(spec), "stored homes must be found again")
	assert.Equal(t, []string{"/work", "/home/sandbox"}, lifecycle.WorkspaceFolders(&v1alpha1.Sandbox{Spec: *spec}))

	namesake, _ := resolveProject(true, "folders/other", "shop", "scratch")
	assert.NotEqual(t, HomeOf(spec), HomeOf(namesake))
	plain, _ := resolveProject(false, "projects/shop", "", "scratch")
	assert.Equal(t, "projects/shop", plain.Workspace.CopyFrom)
	assert.Empty(t, HomeOf(plain))
}

func TestResolve_AProjectThatDoesNotSuitTheClass_IsRefused(t *testing.T) {
	for want, tt := range map[string]struct {
		hasProjects               bool
		targetPath, project, role string
	}{
		"has no projects":        {false, "projects/shop", "src", "scratch"},
		"needs settings.project": {true, "folders", "", "scratch"},
		"has no targetPath":      {true, "", "shop", "scratch"},
		"drop the declaration":   {true, "folders", "shop", "wiki"},
	} {
		spec, verdict := resolveProject(tt.hasProjects, tt.targetPath, tt.project, tt.role)
		assert.Nil(t, spec, want)
		assert.Equal(t, v1alpha1.ReasonSettingNotPermitted, verdict.Reason)
		assert.Contains(t, verdict.Message, want)
	}
}
