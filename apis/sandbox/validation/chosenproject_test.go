package validation

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
)

func TestClass_Projects(t *testing.T) {
	homeAt := func(path string, volumes ...sandbox.DataVolume) func(*class) {
		return func(c *class) {
			c.ToolServer = &sandbox.ToolServer{}
			c.Filesystem = &sandbox.Filesystem{Workspace: &sandbox.WorkspaceMount{MountPath: "/srv/work"}}
			c.Projects = &sandbox.ClassProjects{HomePath: path}
			c.Volumes = volumes
		}
	}
	data := sandbox.DataVolume{Name: "data", PersistentVolumeClaim: "data", MountPath: "/home/a/data", Access: "ReadOnly"}
	tests := map[string]onClass{
		"beside the workspace": {homeAt("/home/a"), nil},
		"around a data volume": {homeAt("/home/a", data), []string{"spec.volumes[0].mountPath"}},
		"no workspace":         {func(c *class) { homeAt("/home/a")(c); c.Filesystem = nil }, []string{"spec.projects"}},
	}
	for _, path := range []string{"", "/", "home", "/srv", "/srv/work", "/srv/work/home", "/tmp/home", "/.omnia"} {
		tests["at "+path] = onClass{homeAt(path), []string{"spec.projects.homePath"}}
	}
	runClass(t, tests)
}

func TestSettings_Project_IsOneDirectory(t *testing.T) {
	at := field.NewPath("settings")
	assert.Empty(t, validateSettings(&sandbox.SandboxSettings{Project: "shop-1"}, at))
	for _, name := range []string{".", "..", "../other", "a/b", ".git", "/"} {
		assert.ErrorContains(t, validateSettings(&sandbox.SandboxSettings{Project: name}, at).ToAggregate(), "settings.project")
	}
}
