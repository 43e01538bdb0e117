package e2b

import (
	"cmp"
	"crypto/rand"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
)

// A sandbox's template is the snapshot that it was created from, or else its name in the ToolRegistry. A claim keeps
// the name by which it has asked for its snapshot, so rebuilding or deleting a template does not change that.

// forkPrefix matches what forkName puts before the origin.
var forkPrefix = regexp.MustCompile(`^e2b-fork-[A-Z2-7]{12}:`)

// forkName returns a name for a fork's temporary snapshot, through which the fork inherits the origin of its source.
// It is empty if that would be too long.
func forkName(source *v1alpha1.SandboxInfo) string {
	return snapshotPattern.FindString("e2b-fork-" + rand.Text()[:12] + ":" + originOf(source))
}

// originOf returns the name or ID of the snapshot that a sandbox was created from, if any.
func originOf(info *v1alpha1.SandboxInfo) string {
	if info.Settings == nil {
		return ""
	}
	return forkPrefix.ReplaceAllString(info.Settings.Snapshot, "")
}

// templateOf returns a sandbox's templateID. It has a tag only if the name alone means a sandbox of the ToolRegistry.
func templateOf(info *v1alpha1.SandboxInfo) string {
	sandbox := path.Dir(info.Handle)
	origin := originOf(info)
	template, _, _ := strings.Cut(origin, ":")
	switch {
	case origin == "":
		return sandbox
	case template == sandbox || slices.Contains(defaultTemplates, template):
		return referenceTo(origin)
	}
	return template
}

// searchTemplate returns a page of a template's sandboxes. A name without a tag stands for all of its tags.
func (x exchange) searchTemplate(spec v1alpha1.SandboxSearchSpec,
	template string) (page v1alpha1.SandboxSearchStatus, err error) {
	if slices.Contains(defaultTemplates, template) {
		for _, spec.Sandbox = range sandboxesOf(template) {
			page, err = x.searchWhere(spec, func(info *v1alpha1.SandboxInfo) bool { return originOf(info) == "" })
			if !v1alpha1.IsUnknownSandbox(err) {
				break
			}
		}
		return page, err
	}
	origins, err := x.originsFor(template)
	if err != nil {
		return page, err
	}
	return x.searchWhere(spec, func(info *v1alpha1.SandboxInfo) bool {
		origin := originOf(info)
		return templateOf(info) == template || origin != "" && slices.Contains(origins, origin)
	})
}

// originsFor returns what the sandboxes of a template may have asked for, other than their templateID.
func (x exchange) originsFor(reference string) (origins []string, _ error) {
	template, tag, hasTag := strings.Cut(reference, ":")
	if hasTag {
		name, _ := parseSnapshot(reference)
		origins = append(origins, name)
	}
	if validation.IsBuildID(tag) {
		_, name, err := x.findSnapshot(reference)
		return append(origins, name), err
	}
	snapshots, err := x.taggedAs(template)
	for _, snapshot := range snapshots {
		if !hasTag || tagOf(snapshot) == tag {
			origins = append(origins, snapshot.ID, snapshot.BuildID)
		}
	}
	return origins, ignoreForbidden(err)
}

// searchWhere applies a filter that the server does not have. It fills the page, because many programs read only one.
func (x exchange) searchWhere(spec v1alpha1.SandboxSearchSpec,
	matches func(*v1alpha1.SandboxInfo) bool) (found v1alpha1.SandboxSearchStatus, _ error) {
	limit := int(cmp.Or(spec.Limit, v1alpha1.MaxSearchLimit))
	for {
		page, err := x.runtime.Search(x.r.Context(), spec)
		if err != nil {
			return page, err
		}
		var matching []int32
		for i := range page.Items {
			if matches(&page.Items[i]) {
				matching = append(matching, int32(i))
			}
		}
		if missing := limit - len(found.Items); len(matching) > missing {
			spec.Limit = matching[missing] // Only the server can make a token that continues at this item.
			continue
		}
		for _, i := range matching {
			found.Items = append(found.Items, page.Items[i])
		}
		found.Continue = page.Continue
		if page.Continue == "" || len(found.Items) == limit {
			return found, nil
		}
		spec.Continue = page.Continue
		spec.Limit = v1alpha1.MaxSearchLimit
	}
}
