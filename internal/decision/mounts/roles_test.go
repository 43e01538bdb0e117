package mounts

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

func TestParseRoles_ARoleThatIsWrong_IsNamedWithItsFault(t *testing.T) {
	at := func(path string) string { return fmt.Sprintf(`[{name: a, path: %q}]`, path) }
	const placeholders, relative = "exactly one whole segment {id}, at most one {user}", "must be relative"
	tests := map[string]string{
		`{}`: "a JSON list of {name, path, mustExist, minRole}",
		`[{name: a, path: "a/{id}", role: owner}]`:    `unknown field "role"`,
		`[{name: a, path: "a/{id}", minRole: admin}]`: "viewer, editor or owner",
		`[{name: session, path: "a/{id}"}]`:           "other than scratch and session",
		`[{name: A, path: "a/{id}"}]`:                 "must be a DNS label",

		`[{name: a, path: "a/{id}"}, {name: a, path: "b/{id}"}]`:   "another role has the same name",
		`[{name: a, path: "a/{id}"}, {name: b, path: "a/{id}"}]`:   `role "b": path "a/{id}" overlaps a/{id} of the mount role a`,
		`[{name: a, path: "a/b/{id}"}, {name: b, path: "a/{id}"}]`: "overlaps",

		at("a"): placeholders, at("a/{id}/{id}"): placeholders, at("a/x{id}"): placeholders, at("a/{id}/{user}/{user}"): placeholders,
		at("a/{id}/{team}"): placeholders, at("/a/{id}"): relative, at("a/../{id}"): relative, at("a//{id}"): relative, at("a\n/{id}"): relative,
		at(strings.Repeat("a", 508) + "/{id}"): "at most 512 bytes", at("{id}"): "reserved", at("arena/{id}"): "reserved", at("{user}/a/{id}"): "reserved",
	}
	for directory := range strings.FieldsSeq("sandboxes sessions arena/sources arena/repos arena/snapshots arena/deployed " +
		"arena/template-sources arena/template-indexes skills manifests") {
		tests[at(directory+"/{id}")] = "the reserved directory " + directory + "/"
	}
	for text, says := range tests {
		_, err := ParseRoles(text)
		assert.ErrorContains(t, err, says, text)
	}
}

func rolesWith(t *testing.T, own ...omniav1alpha1.MountRole) Roles {
	t.Helper()
	roles, err := ParseRoles(DefaultRoles)
	require.NoError(t, err)
	in := roles.In(&omniav1alpha1.Workspace{Spec: omniav1alpha1.WorkspaceSpec{SandboxMountRoles: own}})
	require.Equal(t, "arena/workspaces/{id}/{user}", roles.In(nil)[0].Path, "a Workspace changes nothing for the others")
	return in
}

func TestFind_InAWorkspace(t *testing.T) {
	for name, tt := range map[string]struct {
		own        Roles
		role, path string
		reason     metav1.StatusReason
	}{
		"the server's role":        {nil, "project", "arena/workspaces/a/ann", ""},
		"no such role":             {nil, "data", "", v1alpha1.StatusReasonUnknownMountRole},
		"an added role":            {Roles{{Name: "data", Path: "data/{id}"}}, "data", "data/a", ""},
		"a replaced role":          {Roles{{Name: "project", Path: "arena/workspaces/{id}"}}, "project", "arena/workspaces/a", ""},
		"an invalid replacement":   {Roles{{Name: "project", Path: "{id}"}}, "project", "", v1alpha1.StatusReasonInvalidMountRole},
		"around the server's":      {Roles{{Name: "all", Path: "arena/workspaces/{id}"}}, "all", "", v1alpha1.StatusReasonInvalidMountRole},
		"the server's beside that": {Roles{{Name: "all", Path: "arena/workspaces/{id}"}}, "project", "arena/workspaces/a/ann", ""},
		"after an invalid role":    {Roles{{Name: "all", Path: "{id}"}, {Name: "data", Path: "data/{id}"}}, "data", "data/a", ""},
	} {
		t.Run(name, func(t *testing.T) {
			role, refused := rolesWith(t, tt.own...).Find(tt.role)
			require.Equal(t, tt.reason, reasonOf(refused))
			if refused == nil {
				assert.Equal(t, omniav1alpha1.RoleEditor, role.MinRole)
				assert.Equal(t, v1alpha1.SandboxMount{Role: tt.role, ID: "a", Path: tt.path, MustExist: true}, Resolve(role, "a", "ann"))
			}
		})
	}
}

func TestResolve_AnIDLikeAPlaceholder_IsNotReplacedAgain(t *testing.T) {
	role := omniav1alpha1.MountRole{Name: "a", Path: "a/{id}/{user}", MustExist: ptr.To(false)}
	assert.Equal(t, v1alpha1.SandboxMount{Role: "a", ID: "{user}", Path: "a/{user}/ann"}, Resolve(role, "{user}", "ann"))
}

func TestCheckSandbox_ATargetPath_ReachesNobodysDirectory(t *testing.T) {
	roles := rolesWith(t)
	require.NoError(t, roles.CheckSandbox(omniav1alpha1.RegistrySandbox{Workspace: "session", TargetPath: "sessions-old/a"}))
	require.ErrorContains(t, roles.CheckSandbox(omniav1alpha1.RegistrySandbox{Workspace: "project"}), "neither scratch nor session")
	for target, says := range map[string]string{
		"sandboxes": "reserved", "sessions/a": "reserved", "arena": "reserved", ".": "relative", "a/../sessions": "relative",
		"arena/workspaces": "mount role project", "arena/workspaces/a/ann/src": "mount role project",
	} {
		assert.ErrorContains(t, roles.CheckSandbox(omniav1alpha1.RegistrySandbox{TargetPath: target}), says, target)
	}
}

func TestOverlapAndNested_CompareBySegment(t *testing.T) {
	for _, tt := range []struct {
		a, b            string
		overlap, nested bool
	}{{"a/b", "a/b", true, false}, {"a", "a/b", true, true}, {"a/b", "a/bc", false, false}, {"a/{id}", "a/b/c", true, false}, {"a", "", false, false}} {
		assert.Equal(t, []bool{tt.overlap, tt.overlap}, []bool{Overlap(tt.a, tt.b), Overlap(tt.b, tt.a)}, "%+v", tt)
		assert.Equal(t, []bool{tt.nested, tt.nested}, []bool{Nested(tt.a, tt.b), Nested(tt.b, tt.a)}, "%+v", tt)
	}
}
