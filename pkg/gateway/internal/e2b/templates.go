package e2b

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/internal/edge"
)

// A template's ID is its name, and each of its tags is a snapshot called NAME:TAG.

// namesOf returns the names of the snapshots for a template's tags.
func namesOf(template string, tags []string) ([]string, error) {
	var names []string
	for _, tag := range tags {
		name, valid := parseSnapshot(template + ":" + tag)
		if !valid || template == "" || tag == "" || strings.Count(name, ":") > 1 {
			return nil, refuse(http.StatusBadRequest, "the name %.140q with the tag %.140q is not valid: give at most 128 "+
				"letters, digits, '_', '.' and '-' for both, beginning with a letter or a digit", template, tag)
		}
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names, nil
}

func refuseTemplate(template string) error {
	return refuse(http.StatusNotFound,
		"the template %.140q was not found: name a sandbox of the runtime's ToolRegistry, or a snapshot", template)
}

// taggedAs returns the snapshots of all tags of a template.
func (x exchange) taggedAs(template string) ([]v1alpha1.SnapshotInfo, error) {
	if !snapshotPattern.MatchString(template) {
		return nil, nil
	}
	all, err := x.allSnapshots(v1alpha1.SnapshotSearchSpec{Untagged: template})
	// A server that does not know the filter returns all, and these may be deleted.
	return slices.DeleteFunc(all, func(snapshot v1alpha1.SnapshotInfo) bool {
		untagged, _, _ := strings.Cut(snapshot.Name, ":")
		return untagged != template
	}), err
}

func (x exchange) allSnapshots(spec v1alpha1.SnapshotSearchSpec) (all []v1alpha1.SnapshotInfo, _ error) {
	for {
		page, err := x.runtime.SearchSnapshots(x.r.Context(), spec)
		all = append(all, page.Items...)
		spec.Continue = page.Continue
		if err != nil || spec.Continue == "" {
			return all, err
		}
	}
}

// readTemplate serves two routes, whose patterns a mux could not tell apart.
func (x exchange) readTemplate() error {
	switch first, second := x.r.PathValue("first"), x.r.PathValue("second"); {
	case first == "aliases":
		return x.findAlias(second)
	case second == "tags":
		return x.listTags(first)
	}
	return refuse(http.StatusNotImplemented, "%s", noDetails)
}

func tagOf(snapshot v1alpha1.SnapshotInfo) string {
	_, tag, _ := strings.Cut(referenceTo(snapshot.Name), ":")
	return tag
}

func (x exchange) listTags(template string) error {
	snapshots, err := x.taggedAs(template)
	if err != nil {
		return err
	}
	if len(snapshots) == 0 {
		return refuseTemplate(template)
	}
	var tags []map[string]any
	for _, snapshot := range snapshots { // The SDKs need a UUID, also for a snapshot that no build has made.
		buildID := cmp.Or(snapshot.BuildID, string(snapshot.Origin.ClaimUID))
		tags = append(tags, map[string]any{"tag": tagOf(snapshot), "buildID": buildID, "createdAt": snapshot.CreatedAt})
	}
	edge.WriteJSON(x.w, http.StatusOK, tags)
	return nil
}

// assignTags copies the target, since a snapshot has only one name.
func (x exchange) assignTags() error {
	var in struct {
		Target string
		Tags   []string
	}
	if err := x.Decode(x.r, &in); err != nil {
		return err
	}
	template, _, _ := strings.Cut(in.Target, ":")
	names, err := namesOf(template, in.Tags)
	if err != nil {
		return err
	}
	if len(names) == 0 {
		return refuse(http.StatusBadRequest, "tags is empty: give at least one")
	}
	target, _, err := x.findSnapshot(in.Target)
	if target == nil {
		return cmp.Or(err, refuseTemplate(in.Target))
	}
	recipe := &v1alpha1.BuildRecipe{Snapshot: target.ID, Sandbox: sandboxOf(*target)}
	build, err := x.runtime.AwaitBuild(x.r.Context(), v1alpha1.BuildStartSpec{Names: names, Keep: true, Recipe: recipe})
	if err != nil {
		return err
	}
	edge.WriteJSON(x.w, http.StatusCreated, map[string]any{"tags": in.Tags, "buildID": build.ID})
	return nil
}

func (x exchange) removeTags() error {
	var in struct {
		Name string
		Tags []string
	}
	if err := x.Decode(x.r, &in); err != nil {
		return err
	}
	names, err := namesOf(in.Name, in.Tags)
	if err != nil {
		return err
	}
	return x.deleteAll(in.Name, names)
}

// deleteTemplate deletes one snapshot if the reference has a tag, and otherwise those of all tags.
func (x exchange) deleteTemplate() error {
	reference := x.r.PathValue("id")
	var names []string
	if name, valid := parseSnapshot(reference); valid {
		names = append(names, name)
	}
	if !strings.Contains(reference, ":") {
		snapshots, err := x.taggedAs(reference)
		if err != nil {
			return err
		}
		for _, snapshot := range snapshots {
			if snapshot.Name != reference {
				names = append(names, snapshot.Name)
			}
		}
	}
	return x.deleteAll(reference, names)
}

func (x exchange) deleteAll(reference string, names []string) error {
	found := false
	for _, name := range names {
		deleted, err := x.runtime.DeleteSnapshot(x.r.Context(), name)
		if err != nil {
			return err
		}
		found = found || deleted
	}
	if !found {
		return refuse(http.StatusNotFound, "the snapshot or template %.140q was not found", reference)
	}
	x.w.WriteHeader(http.StatusNoContent)
	return nil
}
