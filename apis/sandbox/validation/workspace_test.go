package validation

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

func TestValidateSandboxSync(t *testing.T) {
	type spec = sandbox.SandboxSyncSpec
	excluding := func(paths ...string) func(*spec) { return func(s *spec) { s.Exclude = paths } }
	const noPath = "must be a name such as node_modules, or a path in the project"
	for name, tt := range map[string]struct {
		change func(*spec)
		says   string // empty: valid
	}{
		"nothing: good":                 {func(*spec) {}, ""},
		"a digest and KeepBoth: good":   {func(s *spec) { s.Expect, s.Conflicts = characters(64), sandbox.ConflictsKeepBoth }, ""},
		"a name and a path: good":       {excluding(".env", "web/dist", characters(256)), ""},
		"32 exclusions: good":           {excluding(slices.Repeat([]string{"a"}, 32)...), ""},
		"33 exclusions":                 {excluding(make([]string, 33)...), "spec.exclude: Too many: 33"},
		"an exclusion that is too long": {excluding(characters(257)), "spec.exclude[0]: Too long"},
		"an empty exclusion":            {excluding(""), noPath},
		"the whole project":             {excluding("."), noPath},
		"a pattern":                     {excluding("*.log"), noPath},
		"an absolute path":              {excluding("/a"), noPath},
		"a path that climbs":            {excluding("../a"), noPath},
		"a slash at the end":            {excluding("a/"), noPath},
		"a control character":           {excluding("a\n"), noPath},
		"no digest":                     {func(s *spec) { s.Expect = "latest" }, "must be the status.digest of a preview"},
		"a preview with a digest":       {func(s *spec) { s.Preview, s.Expect = true, "9f" }, "drop it, or drop preview"},
		"an unknown policy":             {func(s *spec) { s.Conflicts = "Overwrite" }, `supported values: "Refuse", "KeepBoth"`},
		"a version that is no name":     {func(s *spec) { s.Version = "../a" }, "spec.version"},
		"a negative wait":               {func(s *spec) { s.WaitSeconds = ptr.To[int32](-1) }, "set 0 to return immediately"},
	} {
		t.Run(name, func(t *testing.T) {
			body := &sandbox.SandboxSync{}
			tt.change(&body.Spec)
			requireValidOrSays(t, ValidateSandboxSync(body), tt.says)
		})
	}
}

func requireValidOrSays(t *testing.T, errs field.ErrorList, words string) {
	t.Helper()
	if words == "" {
		require.Empty(t, errs)
		return
	}
	requireSays(t, errs, words)
}

var storedRecord = metav1.ObjectMeta{Namespace: "agents", Name: "a", ResourceVersion: "1"}

func TestValidateWorkspaceDirectoryUpdate(t *testing.T) {
	type spec = sandbox.WorkspaceDirectorySpec
	for name, tt := range map[string]struct {
		old, next spec
		says      string
	}{
		"another mount and user: good": {spec{}, spec{Mount: sandbox.SandboxMount{Role: "session"}, DeclaredBy: "ann"}, ""},
		"the first sessionPath: good":  {spec{}, spec{SessionPath: "sessions/a"}, ""},
		"another sessionPath":          {spec{SessionPath: "sessions/a"}, spec{SessionPath: "sessions/b"}, "sessionPath can be set once"},
		"the sessionPath is dropped":   {spec{SessionPath: "sessions/a"}, spec{}, "sessionPath can be set once"},
		"another session":              {spec{SessionID: "s"}, spec{SessionID: "t"}, "is immutable, except for mount"},
	} {
		t.Run(name, func(t *testing.T) {
			with := func(s spec) *sandbox.WorkspaceDirectory {
				return &sandbox.WorkspaceDirectory{ObjectMeta: storedRecord, Spec: s}
			}
			requireValidOrSays(t, ValidateWorkspaceDirectoryUpdate(with(tt.next), with(tt.old)), tt.says)
		})
	}
}

func TestValidateProjectVersionUpdate_KeepsItsSpec_AndEndsOnce(t *testing.T) {
	running := &sandbox.ProjectVersion{ObjectMeta: storedRecord}
	ended := running.DeepCopy()
	ended.Status.EndedAt = &metav1.MicroTime{Time: time.Unix(1, 0)}
	requireRefused(t, ValidateProjectVersionUpdate(ended, running))
	requireRefused(t, ValidateProjectVersionUpdate(running, ended), "status")
	next := ended.DeepCopy()
	next.Labels = map[string]string{"a": "b"}
	requireRefused(t, ValidateProjectVersionUpdate(next, ended))
	next.Spec.Project = "other"
	requireRefused(t, ValidateProjectVersionUpdate(next, ended), "spec")
}

func TestValidateFilesystem_AScratchVolumeNamedAsTheWorkspace_IsRefusedBesideOne(t *testing.T) {
	const reserved = "is reserved for the workspace volume: choose another name"
	filesystem := &sandbox.Filesystem{Scratch: []sandbox.ScratchVolume{{Name: v1alpha1.WorkspaceVolumeName, MountPath: "/cache"}}}
	assert.NotContains(t, fmt.Sprint(validateFilesystem(filesystem, nil)), reserved)
	filesystem.Workspace = &sandbox.WorkspaceMount{MountPath: "/workspace"}
	assert.Contains(t, fmt.Sprint(validateFilesystem(filesystem, nil)), reserved)
}
