package sandboxclaim

import (
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/podstate"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/sandboxpod"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/mounts"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/refusal"
	"github.com/altairalabs/omnia-sandboxes/internal/server/delegation"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
	"github.com/altairalabs/omnia-sandboxes/registry/projectversion"
	"github.com/altairalabs/omnia-sandboxes/registry/workspacedirectory"
)

// RetryAfterSeconds and RetryUnfixedAfterSeconds say when a caller should ask again for a claim that is not Bound.
const (
	RetryAfterSeconds        = 1 // the next call waits too
	RetryUnfixedAfterSeconds = 5 // somebody must fix something first, so an acquire does not wait
)

// AuditAnnotation is the audit annotation that names the claims of a request, because its URL may have - instead.
const AuditAnnotation = "sandbox.omnia/claim"

// Shared is what the subresources of claims, snapshots and builds are built from. Each takes the parts that it needs.
type Shared struct {
	Claims      *Store
	Classes     ClassFinder
	Connections ConnectionFinder
	Sandboxes   SandboxReader
	Pods        PodFinder
	Keys        func() keys.Ring
	Workspaces  Workspaces
	Variables   *Variables
	Grants      *Grants
	MaxKeep     time.Duration // how far ahead keepUntil may be
}

// Workspaces is what claims need to mount directories, and to have their work promoted.
type Workspaces struct {
	Roles       mounts.Roles
	Users       *delegation.Verifier
	Directories *workspacedirectory.Directories
	Versions    *projectversion.Versions
	// Sandboxes reads a Sandbox of the namespace of ctx.
	Sandboxes func(ctx context.Context, name string) (*v1alpha1.Sandbox, error)
}

// ClassFinder reads the class that a claim of this namespace refers to, txn.FromCache or txn.FromStore; nil if there is
// none. The conditions are true while the class is as it was read.
type ClassFinder func(ctx context.Context, namespace string, ref v1alpha1.ClassReference,
	version string) (*v1alpha1.SandboxClassSpec, []txn.Condition, error)

// ConnectionFinder reads a Connection of the namespace of ctx, as a ClassFinder reads a class.
type ConnectionFinder func(ctx context.Context, name, version string) (*v1alpha1.Connection, []txn.Condition, error)

// PodFinder reads a Sandbox of the namespace of ctx, and the pod that its status names.
type PodFinder func(ctx context.Context, sandbox string) (*v1alpha1.Sandbox, *corev1.Pod, error)

// PodAddresses returns a claim's Sandbox and its pod's own addresses, not the claim's. Every sandbox lets this server
// and the gateway in, so whoever may write EndpointSlices could otherwise lead them to the sandbox of another
// namespace.
func PodAddresses(ctx context.Context, find PodFinder,
	claim *sandbox.SandboxClaim) (*v1alpha1.Sandbox, map[string]string, error) {
	s, pod, err := find(ctx, claim.Status.SandboxName)
	if err != nil && !apierrors.IsNotFound(err) {
		return nil, nil, fmt.Errorf("finding the pod of claim %s: %w", claim.Name, err)
	}
	versioned := Versioned(claim)
	if err != nil || !s.IsFor(versioned) || !sandboxpod.Serves(s, pod) ||
		podstate.DisruptionPending(versioned, s, pod) {
		return nil, nil, PodNotReady(claim)
	}
	return s, hostobjects.Addresses(s, pod.Status.PodIP), nil
}

func PodNotReady(claim *sandbox.SandboxClaim) error {
	return refusal.New(v1alpha1.StatusReasonNotBound, claim.Name,
		"the pod of claim %s is no longer ready; acquire it and wait", claim.Name)
}

// Remembering makes a finder that reads each object once.
func Remembering[T any](ctx context.Context, into *txn.Evidence,
	find func(context.Context, string, string) (*T, []txn.Condition, error), version string) func(string) *T {
	known := map[string]*T{}
	return func(name string) *T {
		if _, ok := known[name]; !ok {
			found, same, err := find(ctx, name, version)
			known[name] = found
			into.Add(same, err)
		}
		return known[name]
	}
}
