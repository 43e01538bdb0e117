package sandboxsnapshot

import (
	"cmp"
	"context"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/util/dryrun"
	"k8s.io/utils/ptr"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/refusal"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/callers"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim"
)

// TakeREST serves sandboxclaims/{name}/snapshot.
type TakeREST struct {
	restutil.Subresource[sandbox.SnapshotTake]
	actions
	sandboxes sandboxclaim.SandboxReader
}

func NewTakeREST(shared sandboxclaim.Shared, store *Snapshots) *TakeREST {
	return &TakeREST{actions: actions{shared.Claims, store}, sandboxes: shared.Sandboxes}
}

var _ rest.NamedCreater = &TakeREST{}

func (r *TakeREST) Create(ctx context.Context, name string, obj runtime.Object, admit rest.ValidateObjectFunc,
	options *metav1.CreateOptions) (runtime.Object, error) {
	body := obj.(*sandbox.SnapshotTake)
	if name == v1alpha1.AnyClaim {
		return nil, apierrors.NewBadRequest("put the claim's name (status.claimName of the acquire) in the URL")
	}
	if err := callers.CheckBody(ctx, name, body, validation.ValidateSnapshotTake(body), admit); err != nil {
		return nil, err
	}
	snapshot, err := r.take(ctx, name, v1alpha1.SnapshotTakeSpec(body.Spec), options)
	if err != nil {
		return nil, err
	}
	if snapshot.DeletionTimestamp != nil && !snapshot.Status.Phase.Ended() {
		return nil, refusal.New(v1alpha1.StatusReasonSnapshotNotFound, name,
			"snapshot %s was deleted before it was finished: take another", snapshot.Name)
	}
	body.ManagedFields = nil
	body.Status = internalSnapshotInfo(snapshot)
	return body, nil
}

// take creates the request's snapshot unless an earlier call has, and waits for it.
func (r *TakeREST) take(ctx context.Context, name string, asked v1alpha1.SnapshotTakeSpec,
	options *metav1.CreateOptions) (*v1alpha1.SandboxSnapshot, error) {
	claim, owner, err := r.claims.GetForUse(ctx, name, asked.UID)
	if err != nil {
		return nil, err
	}
	snapshot, _, err := r.snapshots.Find(ctx, lifecycle.SnapshotID(sandboxclaim.Versioned(claim), asked.RequestID),
		txn.FromStore)
	if err == nil && snapshot == nil {
		snapshot, err = r.start(ctx, claim, owner, asked, options)
	}
	if err != nil || dryrun.IsDryRun(options.DryRun) {
		return snapshot, err
	}
	// If the claim can no longer be used, the snapshot's status tells what has become of it.
	_, _ = r.claims.Touch(ctx, claim, owner.IdleTimeout(), true)
	seconds := min(ptr.Deref(asked.WaitSeconds, v1alpha1.MaxWaitSeconds), v1alpha1.MaxWaitSeconds)
	return r.snapshots.Await(ctx, snapshot.Name, time.Duration(seconds)*time.Second)
}

func (r *TakeREST) start(ctx context.Context, claim *sandbox.SandboxClaim, owner *omniav1alpha1.AgentRuntime,
	asked v1alpha1.SnapshotTakeSpec, options *metav1.CreateOptions) (*v1alpha1.SandboxSnapshot, error) {
	if claim.Status.SandboxName == "" {
		return nil, sandboxclaim.CheckBound(claim)
	}
	versioned := sandboxclaim.Versioned(claim)
	s, err := r.sandboxes.Of(ctx, versioned)
	if err != nil {
		return nil, err
	}
	if why := lifecycle.SnapshotRefusal(&s.Spec); why != "" {
		return nil, refusal.New(v1alpha1.StatusReasonSnapshotsUnavailable, claim.Name, "%s", why)
	}
	snapshot := lifecycle.NewSnapshot(versioned, s, asked, r.claims.Clock.Now())
	if lifecycle.IsSuspended(versioned) && sandboxclaim.Usable(claim) == nil && versioned.Snapshot() != nil {
		snapshot.Spec.CopyOf = versioned.Snapshot()
	} else if err := cmp.Or(sandboxclaim.Awake(claim), sandboxclaim.CheckBound(claim)); err != nil {
		return nil, err
	}
	snapshot.Spec.AgentRuntimeUID = owner.UID
	snapshot.OwnerReferences = callers.OwnedBy(owner)
	return snapshot, r.snapshots.Add(ctx, snapshot, options)
}
