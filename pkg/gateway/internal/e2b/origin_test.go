package e2b

import (
	"cmp"
	"encoding/json"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

func startedFrom(snapshot string) v1alpha1.SandboxInfo {
	info := sandboxIn(v1alpha1.StateRunning)
	info.Settings = &v1alpha1.SandboxSettings{Snapshot: snapshot}
	info.Metadata = map[string]string{"from": snapshot}
	return info
}

// withSandboxesFrom returns a fixture whose searches have pages, with one sandbox for each snapshot.
func withSandboxesFrom(t *testing.T, snapshots ...string) *fixture {
	f := newFixture(t)
	f.onSearch = func(spec v1alpha1.SandboxSearchSpec) (page v1alpha1.SandboxSearchStatus) {
		first, _ := strconv.Atoi(spec.Continue)
		end := min(first+int(cmp.Or(spec.Limit, v1alpha1.MaxSearchLimit)), len(snapshots))
		for _, snapshot := range snapshots[first:end] {
			page.Items = append(page.Items, startedFrom(snapshot))
		}
		if end < len(snapshots) {
			page.Continue = strconv.Itoa(end)
		}
		return page
	}
	return f
}

// listed returns the snapshots that the sandboxes of one page have started from.
func (f *fixture) listed(query string) (snapshots []string, nextToken string) {
	response := f.send("GET /v2/sandboxes?"+query, "")
	var items []details
	require.NoError(f.t, json.Unmarshal(response.Body.Bytes(), &items), response.Body.String())
	for _, item := range items {
		snapshots = append(snapshots, item.Metadata["from"])
	}
	return snapshots, response.Header().Get("X-Next-Token")
}

func TestList_TemplateSelectsOnlyItsOwnSandboxes(t *testing.T) {
	f := withSandboxesFrom(t, "", "web", "web:v2", "web2", "Task_1", "snap-1", "snap-2", "shell", "base")
	f.stored.Items = []v1alpha1.SnapshotInfo{snapshotNamed("web:v2")}
	for template, want := range map[string][]string{
		"base":           {""},
		"shell":          {""},
		"base:default":   {"base"},
		"shell:default":  {"shell"},
		"web":            {"web", "web:v2", "snap-1"},
		"web:default":    {"web"},
		"web:v2":         {"web:v2", "snap-1"},
		"Task_1":         {"Task_1"},
		"snap-2:default": {"snap-2"},
		"unknown":        nil,
		":default":       nil,
		"not/valid":      nil,
	} {
		got, _ := f.listed("template=" + template)
		assert.Equal(t, want, got, template)
	}
}

func TestList_TemplateFillsItsPages(t *testing.T) {
	snapshots := make([]string, 1000)
	for _, i := range []int{150, 420, 421, 422, 999} {
		snapshots[i] = "web:" + strconv.Itoa(i)
	}
	f := withSandboxesFrom(t, snapshots...)
	var got []string
	var token string
	for _, want := range [][]string{{"web:150", "web:420"}, {"web:421", "web:422"}, {"web:999"}} {
		got, token = f.listed("template=web&limit=2&nextToken=" + token)
		assert.Equal(t, want, got)
	}
	assert.Empty(t, token)
	assert.Less(t, len(f.searches), 20)
}

func TestTemplateID_IsInheritedByForks(t *testing.T) {
	for snapshot, want := range map[string]string{
		"": "shell", "web": "web", "web:v2": "web", "snap-2": "snap-2", "shell": "shell:default", "base:v2": "base:v2",
	} {
		for range 3 {
			f := newFixture(t, startedFrom(snapshot))
			assert.Contains(t, f.send("GET "+sandboxURL, "").Body.String(), `"templateID":"`+want+`"`)
			f.send(forkRoute, "{}")
			snapshot = f.acquires[0].Settings.Snapshot
		}
	}
}

func TestFork_TemplateWithTheLongestName_IsStillForked(t *testing.T) {
	f := newFixture(t, startedFrom(strings.Repeat("n", 128)))
	f.send(forkRoute, "{}")
	assert.Empty(t, f.takes[0].Name)
	assert.Equal(t, "snap-1", f.acquires[0].Settings.Snapshot)
}
