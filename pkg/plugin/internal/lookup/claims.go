// Package lookup finds the objects that a command line names or implies, and lists names for completion.
package lookup

import (
	"context"
	"errors"
	"fmt"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/explain"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
)

// ErrNoClaim is part of the error of ClaimOrOnlyOfSession if there is no such claim.
var ErrNoClaim = errors.New("no claim or session")

// Claim reads the claim with this name.
func Claim(ctx context.Context, c *cluster.Client, name string) (*v1alpha1.SandboxClaim, error) {
	claim := &v1alpha1.SandboxClaim{}
	err := c.Get(ctx, name, claim)
	if apierrors.IsNotFound(err) && !apimeta.IsNoMatchError(err) {
		return nil, fmt.Errorf("namespace %s has no claim %s: kubectl sandbox ls -A lists all claims",
			c.Namespace, name)
	}
	return claim, err
}

// Claims lists the namespace's claims.
func Claims(ctx context.Context, c *cluster.Client, which ...client.ListOption) ([]v1alpha1.SandboxClaim, error) {
	var claims v1alpha1.SandboxClaimList
	err := c.Objects.List(ctx, &claims, append(which, client.InNamespace(c.Namespace))...)
	return claims.Items, err
}

// ClaimOrOnlyOfSession finds the claim with this name, or else the only claim of the session with this ID.
func ClaimOrOnlyOfSession(ctx context.Context, c *cluster.Client, name string) (*v1alpha1.SandboxClaim, error) {
	claim := &v1alpha1.SandboxClaim{}
	if err := c.Get(ctx, name, claim); !apierrors.IsNotFound(err) || apimeta.IsNoMatchError(err) {
		return claim, err
	}
	claims, err := Claims(ctx, c, client.MatchingFields{"spec.sessionID": name})
	switch {
	case err != nil:
		return nil, err
	case len(claims) == 0:
		return nil, fmt.Errorf("namespace %s has %w %s: kubectl sandbox ls -A lists all claims",
			c.Namespace, ErrNoClaim, name)
	case len(claims) > 1:
		return nil, fmt.Errorf("session %s has the claims %s: name one",
			name, strings.Join(namesOfClaims(claims), ", "))
	}
	return &claims[0], nil
}

// SandboxOf reads the Sandbox that a claim or a session names; nil if it has none.
func SandboxOf(ctx context.Context, c *cluster.Client, holder metav1.Object, name string) (*v1alpha1.Sandbox, error) {
	if name == "" {
		return nil, nil
	}
	s := &v1alpha1.Sandbox{}
	if err := c.Get(ctx, name, s); err != nil || !s.IsFor(holder) {
		return nil, client.IgnoreNotFound(err)
	}
	return s, nil
}

// PodOf finds a claim, and its Sandbox if that has a pod. The pod need not be ready: that is when a person wants to
// look into it.
func PodOf(ctx context.Context, c *cluster.Client, name string) (*v1alpha1.SandboxClaim, *v1alpha1.Sandbox, error) {
	claim, err := Claim(ctx, c, name)
	if err != nil {
		return nil, nil, err
	}
	s, err := RunningSandbox(ctx, c, claim)
	return claim, s, err
}

// RunningSandbox returns a claim's Sandbox, or an error if that has no pod.
func RunningSandbox(ctx context.Context, c *cluster.Client, claim *v1alpha1.SandboxClaim) (*v1alpha1.Sandbox, error) {
	s, err := SandboxOf(ctx, c, claim, claim.Status.SandboxName)
	if err == nil && (s == nil || s.Suspends()) {
		err = fmt.Errorf("claim %s has no pod. It is %s\nSee kubectl sandbox why %[1]s -n %[3]s",
			claim.Name, explain.Progress(explain.Facts{Claim: claim}), c.Namespace)
	}
	return s, err
}

// ClaimNames returns the names of the namespace's claims.
func ClaimNames(ctx context.Context, c *cluster.Client) ([]string, error) {
	claims, err := Claims(ctx, c)
	return namesOfClaims(claims), err
}

func namesOfClaims(claims []v1alpha1.SandboxClaim) (names []string) {
	for i := range claims {
		names = append(names, claims[i].Name)
	}
	return names
}
