package workspacerules

import (
	"fmt"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/mounts"
)

// Projects are the SandboxProjects of a namespace.
type Projects []v1alpha1.SandboxProject

// Rules is what the SandboxProjects say about one directory.
type Rules struct {
	// Guard is the project that requires approval for changes to the directory; nil if none does.
	Guard *v1alpha1.SandboxProject
	// IgnoreFrom is the directory whose .gitignore files apply; empty if none do.
	IgnoreFrom string
	Merge      bool
}

// RulesFor returns the rules for a directory. Approval is required by any project that overlaps it, since a change to
// the directory could be a change to that project. The other rules come from the projects that contain it.
func (p Projects) RulesFor(directory string) (rules Rules) {
	for i := range p {
		spec := &p[i].Spec
		if spec.RequireApproval && mounts.Overlap(spec.Path, directory) && isCloser(&p[i], rules.Guard) {
			rules.Guard = &p[i]
		}
		if !strings.HasPrefix(directory+"/", spec.Path+"/") {
			continue
		}
		rules.Merge = rules.Merge || spec.Merge
		if spec.Gitignore && len(spec.Path) > len(rules.IgnoreFrom) {
			rules.IgnoreFrom = spec.Path
		}
	}
	return rules
}

// isCloser orders projects, so that the order of a list does not matter: the one with the longer path comes first.
func isCloser(project, than *v1alpha1.SandboxProject) bool {
	if than == nil || len(project.Spec.Path) == len(than.Spec.Path) {
		return than == nil || project.Name < than.Name
	}
	return len(project.Spec.Path) > len(than.Spec.Path)
}

// retention returns how long a new proposal waits.
func (r Rules) retention() time.Duration {
	if r.Guard == nil { // It was lifted while the proposal was being stored.
		return v1alpha1.DefaultProposalRetention
	}
	return ptr.Deref(r.Guard.Spec.ProposalRetention,
		metav1.Duration{Duration: v1alpha1.DefaultProposalRetention}).Duration
}

// ApplyTo completes a Sandbox's workspace, or returns why the projects refuse it.
func (p Projects) ApplyTo(workspace *v1alpha1.SandboxWorkspace) (refusal string) {
	if workspace == nil {
		return ""
	}
	if !v1alpha1.IsConfiguredRole(workspace.Role) {
		workspace.KeepBase = workspace.CopyFrom != "" && p.RulesFor(workspace.CopyFrom).Merge
		return ""
	}
	guard := p.RulesFor(workspace.Path).Guard
	switch {
	case guard == nil:
	case workspace.ReadOnly:
		workspace.MustExist = true // Creating the directory would be a change too.
	default:
		return fmt.Sprintf("SandboxProject %s requires approval for changes to %s, "+
			"so %s cannot be mounted for writing: "+
			"work on a copy by targetPath, or give the role ReadOnly access in the class",
			guard.Name, guard.Spec.Path, workspace.Path)
	}
	return ""
}

// ObstacleTo returns what keeps a Sandbox that is older than the projects' rules from getting a new pod.
func (p Projects) ObstacleTo(s *v1alpha1.Sandbox) lifecycle.Obstacle {
	if refusal := p.ApplyTo(s.Spec.Workspace.DeepCopy()); refusal != "" {
		return lifecycle.ProjectProtected(refusal)
	}
	return lifecycle.Obstacle{}
}

// TooManyProposals returns why a directory gets no new claim, or "" if it does. The work of an ended claim whose
// proposal has failed counts too, because it is kept for as long.
func (p Projects) TooManyProposals(directory string, versions []v1alpha1.ProjectVersion) string {
	files := Files{Projects: p}
	for i := range versions {
		files.Versions = append(files.Versions, &versions[i])
	}
	for i := range p {
		spec := &p[i].Spec
		if !spec.RequireApproval || !mounts.Overlap(spec.Path, directory) {
			continue
		}
		var pending int32
		for _, version := range files.Versions {
			if mounts.Overlap(spec.Path, version.Spec.Project) && (IsPending(version) || files.awaitsRetry(version)) {
				pending++
			}
		}
		if limit := ptr.Deref(spec.MaxProposals, v1alpha1.DefaultMaxProposals); pending >= limit {
			return fmt.Sprintf("SandboxProject %s has %d proposals waiting, and its spec.maxProposals is %d: "+
				"decide some (kubectl sandbox review), retry those that failed (kubectl get pver), or raise that limit",
				p[i].Name, pending, limit)
		}
	}
	return ""
}
