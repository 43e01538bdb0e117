package sandboxspec

import (
	"fmt"
	"path"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
)

// TargetPath returns the targetPath of a new claim, given that of its sandbox in the ToolRegistry.
func TargetPath(declared string, settings v1alpha1.SandboxSettings) string {
	if declared == "" {
		return ""
	}
	return path.Join(declared, settings.Project)
}

// projectNotPermitted returns why a request's project does not suit a class; empty if it does.
func projectNotPermitted(class *v1alpha1.SandboxClassSpec, request Request) string {
	name, chosen := request.ClassRef.Name, request.Settings.Project != ""
	switch {
	case class.Projects == nil && chosen:
		return fmt.Sprintf("settings.project is set, but class %s has no projects: leave it out, or use a class from "+
			"kubectl sandbox init --work", name)
	case class.Projects == nil:
		return ""
	case !chosen:
		return fmt.Sprintf("class %s has projects, so it needs settings.project: set that, or use kubectl sandbox work", name)
	case request.TargetPath == "":
		return fmt.Sprintf("class %s has projects, but sandbox %s has no targetPath to keep them in: set one in the "+
			"ToolRegistry", name, request.Sandbox)
	case v1alpha1.IsConfiguredRole(request.Mount.Role):
		return "settings.project cannot be combined with a shared directory: drop the declaration"
	}
	return ""
}

// HomeOf returns the home of a Sandbox's project, relative to the workspace's content; empty if it has none. Homes are
// never nested, because a sandbox could then put a link on the path of another's.
func HomeOf(spec *v1alpha1.SandboxSpec) string {
	if spec.Class.Projects == nil || spec.Workspace == nil || spec.Workspace.CopyFrom == "" {
		return ""
	}
	project := spec.Workspace.CopyFrom
	return path.Join(task.Homes, path.Base(project)+"-"+lifecycle.NameDigits(16, project))
}
