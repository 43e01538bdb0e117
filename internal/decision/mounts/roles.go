// Package mounts decides which directory of a workspace a claim mounts: what the mount roles are and what a declaration resolves to (roles.go), and
// what an acquire gets (decide.go). It is pure: it refuses to look at the volume, or to verify who declares.
package mounts

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"unicode"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/yaml"
	"k8s.io/utils/ptr"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
)

const (
	idSegment   = "{id}"
	userSegment = "{user}"

	// maxPathLength is for a targetPath and a role's path. With an id and a user, that still fits into a claim's mount.
	maxPathLength = 512
)

// reserved are the directories that sandboxes and other components own.
var reserved = []string{
	task.Sandboxes, task.Sessions, "arena/sources", "arena/repos", "arena/snapshots", "arena/deployed", "arena/template-sources",
	"arena/template-indexes", "skills", "manifests",
}

// DefaultRoles is the default of --sandbox-mount-roles.
const DefaultRoles = `[{"name":"project","path":"arena/workspaces/{id}/{user}","mustExist":true,"minRole":"editor"}]`

// Refusal says why a mount is refused, and what to do.
type Refusal struct {
	Reason  metav1.StatusReason
	Message string
}

func refuse(reason metav1.StatusReason, format string, args ...any) *Refusal {
	return &Refusal{reason, fmt.Sprintf(format, args...)}
}

// Roles are configured mount roles.
type Roles []omniav1alpha1.MountRole

// ParseRoles reads and checks the server's own roles.
func ParseRoles(text string) (Roles, error) {
	var roles Roles
	if err := yaml.UnmarshalStrict([]byte(text), &roles); err != nil {
		return nil, fmt.Errorf("it must be a JSON list of {name, path, mustExist, minRole}: %w", err)
	}
	for i := range roles {
		if err := roles.check(i); err != nil {
			return nil, fmt.Errorf("role %q: %w", roles[i].Name, err)
		}
	}
	return roles, nil
}

// In gives the roles that hold in a Workspace, which may be nil. Its own replace those of the same names.
func (r Roles) In(workspace *omniav1alpha1.Workspace) Roles {
	if workspace == nil {
		return r
	}
	own := Roles(workspace.Spec.SandboxMountRoles)
	return append(slices.DeleteFunc(slices.Clone(r), func(role omniav1alpha1.MountRole) bool { return own.index(role.Name) >= 0 }), own...)
}

func (r Roles) index(name string) int {
	return slices.IndexFunc(r, func(role omniav1alpha1.MountRole) bool { return role.Name == name })
}

// Find gives the role that a declaration names, with its defaults.
func (r Roles) Find(name string) (omniav1alpha1.MountRole, *Refusal) {
	i := r.index(name)
	if i < 0 {
		known := []string{v1alpha1.MountRoleScratch, v1alpha1.MountRoleSession}
		for _, role := range r {
			known = append(known, role.Name)
		}
		return omniav1alpha1.MountRole{}, refuse(v1alpha1.StatusReasonUnknownMountRole,
			"there is no mount role %s: declare one of %s, or add it to the Workspace's spec.sandboxMountRoles", name, strings.Join(known, ", "))
	}
	role := r[i]
	if err := r.check(i); err != nil {
		return role, refuse(v1alpha1.StatusReasonInvalidMountRole, "mount role %s: %v: fix the Workspace's spec.sandboxMountRoles", name, err)
	}
	role.MinRole = cmp.Or(role.MinRole, omniav1alpha1.RoleEditor)
	return role, nil
}

// check checks one role, also against those before it. So of two roles that overlap the later is refused, and a Workspace's mistake leaves the
// server's roles usable.
func (r Roles) check(i int) error {
	role := r[i]
	if r.index(role.Name) != i {
		return errors.New("another role has the same name")
	}
	if err := checkAlone(role); err != nil {
		return err
	}
	return r[:i].checkApart(role.Path)
}

func checkAlone(role omniav1alpha1.MountRole) error {
	segments := strings.Split(role.Path, "/")
	hasBraces := func(segment string) bool { return !isPlaceholder(segment) && strings.ContainsAny(segment, "{}") }
	switch {
	case !v1alpha1.IsConfiguredRole(role.Name) || len(validation.IsDNS1123Label(role.Name)) > 0:
		return errors.New("its name must be a DNS label other than scratch and session")
	case role.MinRole != "" && !omniav1alpha1.RoleOwner.Includes(role.MinRole):
		return errors.New("its minRole must be viewer, editor or owner")
	case strings.Count(role.Path, idSegment) != 1 || strings.Count(role.Path, userSegment) > 1 || slices.ContainsFunc(segments, hasBraces):
		return fmt.Errorf("path %q must have exactly one whole segment {id}, at most one {user}, and no other braces", role.Path)
	}
	return CheckPath(role.Path)
}

// CheckPath checks the path of a role or a project, which must stay out of the reserved directories.
func CheckPath(p string) error {
	if !fs.ValidPath(p) || p == "." || len(p) > maxPathLength || strings.ContainsFunc(p, unicode.IsControl) {
		return fmt.Errorf("path %q must be relative, of at most %d bytes, and without ., .., empty segments or control characters", p, maxPathLength)
	}
	for _, directory := range reserved {
		if Overlap(p, directory) {
			return fmt.Errorf("path %q reaches or contains the reserved directory %s/", p, directory)
		}
	}
	return nil
}

// checkApart refuses a path that overlaps that of a role which can be declared.
func (r Roles) checkApart(p string) error {
	for _, role := range r {
		if checkAlone(role) == nil && Overlap(p, role.Path) {
			return fmt.Errorf("path %q overlaps %s of the mount role %s", p, role.Path, role.Name)
		}
	}
	return nil
}

// CheckSandbox checks the workspace and the targetPath of a ToolRegistry's sandbox. A promotion needs no user, so it must not reach the
// directories for which a role asks for one.
func (r Roles) CheckSandbox(sandbox omniav1alpha1.RegistrySandbox) error {
	if v1alpha1.IsConfiguredRole(sandbox.Workspace) {
		return fmt.Errorf("workspace: %q is neither scratch nor session", sandbox.Workspace)
	}
	if sandbox.TargetPath == "" {
		return nil
	}
	if err := cmp.Or(CheckPath(sandbox.TargetPath), r.checkApart(sandbox.TargetPath)); err != nil {
		return fmt.Errorf("targetPath: %w", err)
	}
	return nil
}

// Overlap says whether two paths can be the same directory, or one can lie inside the other. {id} and {user} match any segment.
func Overlap(a, b string) bool {
	left, right := strings.Split(a, "/"), strings.Split(b, "/")
	for i := range min(len(left), len(right)) {
		if left[i] != right[i] && !isPlaceholder(left[i]) && !isPlaceholder(right[i]) {
			return false
		}
	}
	return true
}

func isPlaceholder(segment string) bool { return segment == idSegment || segment == userSegment }

// Nested says whether one of two directories lies inside the other. The sandbox of the outer one could then put a link on the path of the inner one.
func Nested(a, b string) bool { return strings.HasPrefix(a, b+"/") || strings.HasPrefix(b, a+"/") }

// Resolve gives the mount of a role for an id and a verified user, each of which is one segment.
func Resolve(role omniav1alpha1.MountRole, id, user string) v1alpha1.SandboxMount {
	return v1alpha1.SandboxMount{
		Role: role.Name, ID: id, MustExist: ptr.Deref(role.MustExist, true),
		Path: strings.NewReplacer(idSegment, id, userSegment, user).Replace(role.Path),
	}
}

// SessionPath is the directory that all claims of this name share, which are those of one runtime, session and handle.
func SessionPath(claim string) string { return path.Join(task.Sessions, claim) }
