package console

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"slices"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
)

// maxProjectClaims is how many of a project's sandboxes are listed.
const maxProjectClaims = 10

type projectsPage struct {
	Projects                       []*project
	ClaimsProblem, VersionsProblem string
}

// project is a directory that sandboxes work on copies of.
type project struct {
	Namespace, Path string
	// Claims are the first of ClaimCount claims that work on it.
	Claims     []row
	ClaimCount int
	Versions   []versionRow
}

type versionRow struct {
	*v1alpha1.ProjectVersion
	Buttons []button
}

func (c *Console) projects(r *http.Request) (view, error) {
	ctx, now := r.Context(), c.Clock.Now()
	found := map[[2]string]*project{}
	projectAt := func(namespace, path string) *project {
		key := [2]string{namespace, path}
		if found[key] == nil {
			found[key] = &project{Namespace: namespace, Path: path}
		}
		return found[key]
	}
	claims, claimsProblem := c.claims.all(ctx)
	for _, claim := range claims {
		if claim.Spec.TargetPath == "" {
			continue
		}
		p := projectAt(claim.Namespace, claim.Spec.TargetPath)
		if p.ClaimCount++; p.ClaimCount <= maxProjectClaims {
			p.Claims = append(p.Claims, claimRow(claim, now))
		}
	}
	versions, versionsProblem := c.versions.all(ctx)
	slices.SortStableFunc(versions, func(a, b *v1alpha1.ProjectVersion) int { return cmp.Compare(b.Spec.Number, a.Spec.Number) })
	for _, version := range versions {
		if !version.Spec.Preview && version.DeletionTimestamp == nil {
			p := projectAt(version.Namespace, version.Spec.Project)
			p.Versions = append(p.Versions, c.versionRow(ctx, version))
		}
	}
	page := &projectsPage{ClaimsProblem: claimsProblem, VersionsProblem: versionsProblem}
	page.Projects = slices.SortedFunc(maps.Values(found), func(a, b *project) int {
		return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Path, b.Path))
	})
	return view{Template: "projects", Title: "Projects", Section: "/projects", Data: page}, nil
}

func (c *Console) versionRow(ctx context.Context, version *v1alpha1.ProjectVersion) versionRow {
	shown, path := versionRow{ProjectVersion: version}, pathOf("projects", version)
	if workspacerules.IsPending(version) {
		shown.Buttons = append(shown.Buttons, c.offer(ctx,
			button{Label: "Review…", Path: path + "/review", Busy: busyComparing}, version, mayReview))
	}
	if workspacerules.Undoable(version) {
		shown.Buttons = append(shown.Buttons, c.offer(ctx,
			button{Label: "Undo…", Path: path + "/undo", Busy: busyComparing}, version, mayUndo))
	}
	if workspacerules.Retriable(version) {
		shown.Buttons = append(shown.Buttons, c.offer(ctx,
			button{Label: "Retry…", Path: path + "/retry", Busy: busyComparing}, version, mayRetry))
	}
	return shown
}
