package step

import (
	"context"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// Claim is what the steps need to know about a Sandbox's claim. It is empty for a free Sandbox.
type Claim struct {
	// BoundAt is when the claim was first Bound, or the session started; zero if that has not happened.
	BoundAt time.Time
	// Snapshot is what the claim starts or resumes from; nil if nothing.
	Snapshot *v1alpha1.SnapshotReference
	// Saved means that the snapshot is that of a suspension, and Suspended that the claim wants no pod.
	Saved, Suspended bool
	// Builds means that the claim is a build's, in which the snapshot's start command must not run.
	Builds bool
	// Hosts is the claim's list of hosts; nil if it has none. It belongs to the cache.
	Hosts *v1alpha1.HostsStatus
}

// ReadOwner reads the claim or the session that a Sandbox is bound to. It returns nil if that no longer exists, even if
// there is another of its name.
func ReadOwner(ctx context.Context, from client.Reader, s *v1alpha1.Sandbox) (client.Object, error) {
	var owner client.Object = &v1alpha1.AgentSession{}
	options := []client.GetOption{client.UnsafeDisableDeepCopy}
	if s.Spec.ClaimRef.Kind != v1alpha1.AgentSessionKind {
		owner = &v1alpha1.SandboxClaim{}
		// A new Sandbox would wait for the write that makes its claim Pending. An earlier state does no harm, because
		// a claim's end is final.
		options = append(options, client.DisableReadYourWritesConsistency)
	}
	err := from.Get(ctx, client.ObjectKey{Namespace: s.Namespace, Name: s.Spec.ClaimRef.Name}, owner, options...)
	if err != nil || !s.IsFor(owner) {
		return nil, client.IgnoreNotFound(err)
	}
	return owner, nil
}
