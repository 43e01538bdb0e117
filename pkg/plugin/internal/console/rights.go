package console

import (
	"context"
	"fmt"
	"strings"
	"time"

	authorizationv1 "k8s.io/api/authorization/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// rightsTTL is how long a page may offer a button after its right was withdrawn. The server checks each click anyway.
const rightsTTL = 30 * time.Second

// right is a verb on a resource of our group, or on its subresource.
type right struct{ verb, resource string }

var (
	mayAcquire = right{"create", "sandboxclaims/acquire"}
	mayRelease = right{"create", "sandboxclaims/release"}
	mayTouch   = right{"create", "sandboxclaims/touch"}
	mayProxy   = right{"create", "sandboxclaims/proxy"}
	maySync    = right{"create", "sandboxclaims/sync"}
	mayUndo    = right{"create", "projectversions/undo"}
	mayRetry   = right{"create", "projectversions/retry"}
	mayReview  = right{"create", "projectversions/review"}
	mayApprove = right{"create", "projectversions/approve"}
	mayReject  = right{"create", "projectversions/reject"}
	mayPatch   = right{"patch", "agentsessions"}
	mayRevoke  = right{"create", "agentrevocations"}
)

// button is an action that a page offers, or would offer with a right that the person lacks.
type button struct {
	Label, Path, UID string
	// Warning, if set, must be confirmed.
	Warning string
	// Busy is shown while the action runs.
	Busy string
	// Needs names the missing right.
	Needs string
}

// offer completes a button for an object.
func (c *Console) offer(ctx context.Context, b button, object metav1.Object, needed right) button {
	b.UID = string(object.GetUID())
	resource, subresource, _ := strings.Cut(needed.resource, "/")
	action := authorizationv1.ResourceAttributes{Group: v1alpha1.SchemeGroupVersion.Group, Verb: needed.verb, Resource: resource, Subresource: subresource}
	if needed != mayRevoke { // AgentRevocations have no namespace.
		action.Namespace = object.GetNamespace()
	}
	if !c.may(ctx, action) {
		b.Needs = fmt.Sprintf("%s on %s", needed.verb, needed.resource)
	} else if claim, ok := object.(*v1alpha1.SandboxClaim); ok && !c.mayActFor(ctx, claim) {
		b.Needs = "acquire on AgentRuntime " + claim.RuntimeName()
	}
	return b
}

// mayActFor makes the server's second check for every action on a claim.
func (c *Console) mayActFor(ctx context.Context, claim *v1alpha1.SandboxClaim) bool {
	return c.may(ctx, authorizationv1.ResourceAttributes{
		Group: omniav1alpha1.GroupName, Verb: "acquire", Resource: "agentruntimes", Namespace: claim.Namespace, Name: claim.RuntimeName(),
	})
}

// may reports whether the person has a right. If that is unknown, they may try.
func (c *Console) may(ctx context.Context, action authorizationv1.ResourceAttributes) bool {
	if allowed, known := c.rights.Get(action); known {
		return allowed.(bool)
	}
	allowed, err := c.Commands.May(ctx, action)
	if err != nil {
		return true
	}
	c.rights.Add(action, allowed, rightsTTL)
	return allowed
}
