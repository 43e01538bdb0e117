package delegation

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apiserver/pkg/authentication/serviceaccount"
	"k8s.io/apiserver/pkg/authentication/user"
)

// Pseudonym is a person's {user}: the first 16 hex digits of the SHA-256 of the name.
func Pseudonym(name string) string {
	sum := sha256.Sum256([]byte(name))
	return hex.EncodeToString(sum[:8])
}

// IsServiceAccount says whether a caller is one.
func IsServiceAccount(caller user.Info) bool {
	return strings.HasPrefix(caller.GetName(), serviceaccount.ServiceAccountUsernamePrefix)
}

// person returns the caller's pseudonym, if the caller is a person who may declare the mount.
func person(r Request, now time.Time) (string, error) {
	if r.Caller == nil || r.Caller.GetName() == "" || r.Caller.GetName() == user.Anonymous {
		return "", errors.New("the caller is anonymous, but only a known user can declare a mount: sign in to the cluster")
	}
	name := r.Caller.GetName()
	switch {
	case IsServiceAccount(r.Caller):
		return "", fmt.Errorf("%s is a ServiceAccount, and this server accepts no delegation tokens: declare the mount as a person, "+
			"or start the server with --delegation-issuer and --delegation-jwks", name)
	case r.MinRole != "" && r.Workspace == nil:
		return "", errNoWorkspace
	case r.MinRole != "" && !hasMinRole(r, now):
		return "", fmt.Errorf("user %q needs at least the role %s in Workspace %s: ask its owner for an entry in spec.roleBindings or "+
			"spec.directGrants", name, r.MinRole, r.Workspace.Name)
	}
	return Pseudonym(name), nil
}

func hasMinRole(r Request, now time.Time) bool {
	isMember := func(group string) bool { return slices.Contains(r.Caller.GetGroups(), group) }
	for _, binding := range r.Workspace.Spec.RoleBindings {
		if binding.Role.Includes(r.MinRole) && slices.ContainsFunc(binding.Groups, isMember) {
			return true
		}
	}
	for _, grant := range r.Workspace.Spec.DirectGrants {
		if grant.Role.Includes(r.MinRole) && grant.User == r.Caller.GetName() && (grant.Expires == nil || now.Before(grant.Expires.Time)) {
			return true
		}
	}
	return false
}
