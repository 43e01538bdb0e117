package e2b

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/internal/edge"
)

// Whatever a create accepts exists as a template, and is listed: the sandboxes of the ToolRegistry, and the snapshots.

// templateInfo has all the fields that the Python SDK requires.
type templateInfo struct {
	TemplateID  string    `json:"templateID"`
	Aliases     []string  `json:"aliases"`
	Names       []string  `json:"names"`
	BuildID     string    `json:"buildID"`
	BuildStatus string    `json:"buildStatus"`
	CPUCount    int64     `json:"cpuCount"`
	MemoryMB    int64     `json:"memoryMB"`
	DiskSizeMB  int64     `json:"diskSizeMB"`
	CreatedAt   time.Time `json:"createdAt"`
	UpdatedAt   time.Time `json:"updatedAt"`
	EnvdVersion string    `json:"envdVersion"`
	Public      bool      `json:"public"`
	// These are not recorded.
	CreatedBy     any `json:"createdBy"`
	LastSpawnedAt any `json:"lastSpawnedAt"`
	SpawnCount    int `json:"spawnCount"`
	BuildCount    int `json:"buildCount"`
}

func newTemplateInfo(names []string, size v1alpha1.SandboxSize, createdAt time.Time) templateInfo {
	return templateInfo{
		TemplateID: names[0], Aliases: names, Names: names, BuildStatus: "ready", EnvdVersion: envdVersion,
		CPUCount: valueOf(size.CPU), MemoryMB: valueOf(size.Memory) >> 20, DiskSizeMB: valueOf(size.Disk) >> 20,
		CreatedAt: createdAt, UpdatedAt: createdAt,
	}
}

// toolRegistry holds the sandboxes that a runtime declares.
type toolRegistry []v1alpha1.DeclaredSandbox

func (x exchange) toolRegistry() (toolRegistry, error) {
	page, err := x.runtime.Search(x.r.Context(), v1alpha1.SandboxSearchSpec{Declared: true})
	if v1alpha1.IsUnknownSandbox(err) { // the runtime has none
		return nil, nil
	}
	return page.Declared, err
}

// namesOf returns the templates that mean a declared sandbox, beginning with its own name.
func (r toolRegistry) namesOf(declared v1alpha1.DeclaredSandbox) []string {
	names := []string{declared.Name}
	for _, name := range defaultTemplates {
		if len(r) == 1 && name != "" && name != declared.Name {
			names = append(names, name)
		}
	}
	return names
}

func (r toolRegistry) find(template string) (_ v1alpha1.DeclaredSandbox, found bool) {
	for _, declared := range r {
		if slices.Contains(r.namesOf(declared), template) {
			return declared, true
		}
	}
	return v1alpha1.DeclaredSandbox{}, false
}

// describe gives a snapshot the shortest name by which a create finds it.
func (r toolRegistry) describe(snapshot v1alpha1.SnapshotInfo) templateInfo {
	name := cmp.Or(snapshot.Name, snapshot.ID)
	if _, hidden := r.find(name); hidden || strings.Contains(name, ":") {
		name = referenceTo(name)
	}
	class, _ := r.find(sandboxOf(snapshot))
	size := v1alpha1.SandboxSize{
		CPU:    cmp.Or(snapshot.CPU, class.CPU),
		Memory: cmp.Or(snapshot.Memory, class.Memory),
		Disk:   cmp.Or(snapshot.Disk, class.Disk),
	}
	info := newTemplateInfo([]string{name}, size, snapshot.CreatedAt.Time)
	info.BuildID = snapshot.BuildID
	return info
}

// templates returns all templates in the order of their IDs.
func (x exchange) templates() ([]templateInfo, error) {
	registry, registryErr := x.toolRegistry()
	snapshots, snapshotsErr := x.allSnapshots(v1alpha1.SnapshotSearchSpec{})
	all := []templateInfo{}
	for _, declared := range registry {
		all = append(all, newTemplateInfo(registry.namesOf(declared), declared.SandboxSize, declared.CreatedAt.Time))
	}
	for _, snapshot := range snapshots {
		if !forkPrefix.MatchString(snapshot.Name) {
			all = append(all, registry.describe(snapshot))
		}
	}
	slices.SortFunc(all, func(a, b templateInfo) int { return cmp.Compare(a.TemplateID, b.TemplateID) })
	return all, cmp.Or(registryErr, ignoreForbidden(snapshotsErr))
}

func (x exchange) listTemplates() error {
	query, err := x.query()
	if err != nil {
		return err
	}
	var limit int
	for name := range query {
		switch name {
		case "teamID", "nextToken": // the key decides whose templates are listed
		case "limit":
			if limit, err = strconv.Atoi(query.Get(name)); err != nil || limit < 1 {
				return refuseParameter(name)
			}
		default:
			return refuseParameter(name)
		}
	}
	page, err := x.templates()
	if err != nil {
		return err
	}
	page = slices.DeleteFunc(page, func(info templateInfo) bool { return info.TemplateID < query.Get("nextToken") })
	var next string
	if limit > 0 && len(page) > limit {
		next = page[limit].TemplateID
		page = page[:limit]
	}
	x.writePage(page, next)
	return nil
}

func (x exchange) findAlias(alias string) error {
	if exists, err := x.templateExists(alias); err != nil || !exists {
		return cmp.Or(err, refuseTemplate(alias))
	}
	template, _, _ := strings.Cut(alias, ":")
	edge.WriteJSON(x.w, http.StatusOK, map[string]any{"templateID": template, "public": false})
	return nil
}

// templateExists is also true for a template that has only other tags than the default, as at E2B.
func (x exchange) templateExists(alias string) (bool, error) {
	registry, err := x.toolRegistry()
	if _, declared := registry.find(alias); declared || err != nil {
		return declared, err
	}
	if snapshot, _, err := x.findSnapshot(alias); snapshot != nil || err != nil {
		return snapshot != nil, err
	}
	tags, err := x.taggedAs(alias)
	return len(tags) > 0, ignoreForbidden(err)
}
