package sandboxclaim

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/util/dryrun"
	"k8s.io/utils/ptr"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/pkg/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/registry/records"
	"github.com/altairalabs/omnia-sandboxes/registry/refusal"
	"github.com/altairalabs/omnia-sandboxes/registry/txn"
)

// snapshotActions is what the actions on snapshots and builds share. Whoever may acquire for a runtime may use them.
type snapshotActions struct {
	claims    *claims
	callers   *callers
	classes   ClassFinder
	sandboxes SandboxFinder
	snapshots *records.Snapshots
	builds    *records.Builds
}

func (snapshotActions) Destroy() {} // the main resource destroys the store

// SnapshotTakeREST serves sandboxclaims/{name}/snapshot.
type SnapshotTakeREST struct{ snapshotActions }

// SnapshotSearchREST serves sandboxsnapshots/-/search.
type SnapshotSearchREST struct{ snapshotActions }

// SnapshotRemoveREST serves sandboxsnapshots/-/remove.
type SnapshotRemoveREST struct{ snapshotActions }

var _, _, _ rest.NamedCreater = &SnapshotTakeREST{}, &SnapshotSearchREST{}, &SnapshotRemoveREST{}

func (*SnapshotTakeREST) New() runtime.Object   { return &sandbox.SnapshotTake{} }
func (*SnapshotSearchREST) New() runtime.Object { return &sandbox.SnapshotSearch{} }
func (*SnapshotRemoveREST) New() runtime.Object { return &sandbox.SnapshotRemove{} }

func (r *SnapshotTakeREST) Create(ctx context.Context, name string, obj runtime.Object, admit rest.ValidateObjectFunc,
	options *metav1.CreateOptions) (runtime.Object, error) {
	body, ok := obj.(*sandbox.SnapshotTake)
	if !ok || name == v1alpha1.AnyClaim {
		return nil, apierrors.NewBadRequest(
			"send a SnapshotTake, and put the claim's name (status.claimName of the acquire) in the URL")
	}
	if err := checkBody(ctx, "SnapshotTake", name, body, validation.ValidateSnapshotTake(body), admit); err != nil {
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
func (r *SnapshotTakeREST) take(ctx context.Context, name string, asked v1alpha1.SnapshotTakeSpec,
	options *metav1.CreateOptions) (*v1alpha1.SandboxSnapshot, error) {
	claim, owner, err := claimToUse(ctx, r.claims, r.callers, name, asked.UID)
	if err != nil {
		return nil, err
	}
	snapshot, _, err := r.snapshots.Find(ctx, lifecycle.SnapshotID(versionedClaim(claim), asked.RequestID), txn.FromStore)
	if err == nil && snapshot == nil {
		snapshot, err = r.start(ctx, claim, owner, asked, options)
	}
	if err != nil || dryrun.IsDryRun(options.DryRun) {
		return snapshot, err
	}
	// If the claim can no longer be used, the snapshot's status tells what has become of it.
	_, _ = r.claims.touch(ctx, claim, owner.IdleTimeout(), true)
	seconds := min(ptr.Deref(asked.WaitSeconds, v1alpha1.MaxWaitSeconds), v1alpha1.MaxWaitSeconds)
	return r.snapshots.Await(ctx, snapshot.Name, time.Duration(seconds)*time.Second)
}

func (r *SnapshotTakeREST) start(ctx context.Context, claim *sandbox.SandboxClaim, owner *omniav1alpha1.AgentRuntime,
	asked v1alpha1.SnapshotTakeSpec, options *metav1.CreateOptions) (*v1alpha1.SandboxSnapshot, error) {
	if claim.Status.SandboxName == "" {
		return nil, checkBound(claim)
	}
	s, err := r.sandboxes(ctx, claim.Status.SandboxName)
	if err != nil {
		return nil, err
	}
	if why := lifecycle.SnapshotRefusal(&s.Spec); why != "" {
		return nil, refusal.New(v1alpha1.StatusReasonSnapshotsUnavailable, claim.Name, "%s", why)
	}
	versioned := versionedClaim(claim)
	snapshot := lifecycle.NewSnapshot(versioned, s, asked, r.claims.clock.Now())
	if lifecycle.Asleep(versioned) && usable(claim) == nil && versioned.Snapshot() != nil {
		snapshot.Spec.CopyOf = versioned.Snapshot()
	} else if err := cmp.Or(awake(claim), checkBound(claim)); err != nil {
		return nil, err
	}
	snapshot.Spec.AgentRuntimeUID = owner.UID
	snapshot.OwnerReferences = ownedBy(owner)
	return snapshot, r.snapshots.Add(ctx, snapshot, options)
}

func ownedBy(owner *omniav1alpha1.AgentRuntime) []metav1.OwnerReference {
	return []metav1.OwnerReference{{
		APIVersion: omniav1alpha1.SchemeGroupVersion.String(), Kind: "AgentRuntime", Name: owner.Name, UID: owner.UID,
	}}
}

func (r *SnapshotSearchREST) Create(ctx context.Context, name string, obj runtime.Object, admit rest.ValidateObjectFunc,
	_ *metav1.CreateOptions) (runtime.Object, error) {
	body, ok := obj.(*sandbox.SnapshotSearch)
	if !ok || name != v1alpha1.AnyClaim {
		return nil, apierrors.NewBadRequest("send a SnapshotSearch to sandboxsnapshots/-/search")
	}
	if err := checkBody(ctx, "SnapshotSearch", name, body, validation.ValidateSnapshotSearch(body), admit); err != nil {
		return nil, err
	}
	spec := &body.Spec
	_, all, err := r.ofRuntime(ctx, spec.AgentRuntime)
	if err != nil {
		return nil, err
	}
	found, _ := lifecycle.SplitSuperseded(all)
	found = slices.DeleteFunc(found, func(s *v1alpha1.SandboxSnapshot) bool {
		untagged, _, _ := strings.Cut(s.Spec.Name, ":")
		return spec.Snapshot != "" && !s.IsCalled(spec.Snapshot) || spec.Untagged != "" && spec.Untagged != untagged ||
			spec.ClaimUID != "" && spec.ClaimUID != s.Spec.Origin.ClaimUID
	})
	positionOf := func(s *v1alpha1.SandboxSnapshot) position { return position{s.Spec.RequestedAt.UnixMicro(), s.UID} }
	body.ManagedFields = nil
	body.Status = sandbox.SnapshotSearchStatus{}
	found, body.Status.Continue, err = pageOf(found, positionOf, paging{after: spec.Continue, limit: spec.Limit})
	for _, snapshot := range found {
		body.Status.Items = append(body.Status.Items, *internalSnapshotInfo(snapshot))
	}
	return body, err
}

func (r *SnapshotRemoveREST) Create(ctx context.Context, name string, obj runtime.Object, admit rest.ValidateObjectFunc,
	options *metav1.CreateOptions) (runtime.Object, error) {
	body, ok := obj.(*sandbox.SnapshotRemove)
	if !ok || name != v1alpha1.AnyClaim {
		return nil, apierrors.NewBadRequest("send a SnapshotRemove to sandboxsnapshots/-/remove")
	}
	if err := checkBody(ctx, "SnapshotRemove", name, body, validation.ValidateSnapshotRemove(body), admit); err != nil {
		return nil, err
	}
	owner, all, err := r.ofRuntime(ctx, body.Spec.AgentRuntime)
	if err != nil {
		return nil, err
	}
	body.ManagedFields = nil
	if body.Status.Deleted, err = r.removeBuilds(ctx, owner, body.Spec.Snapshot, options.DryRun); err != nil {
		return nil, err
	}
	for _, snapshot := range lifecycle.ToRemove(all, body.Spec.Snapshot) {
		if err := r.snapshots.Remove(ctx, snapshot, options.DryRun); err != nil {
			return nil, err
		}
		body.Status.Deleted = true
	}
	return body, nil
}

// ofRuntime returns a runtime for which the caller may act, and its snapshots.
func (a snapshotActions) ofRuntime(ctx context.Context,
	name string) (*omniav1alpha1.AgentRuntime, []*v1alpha1.SandboxSnapshot, error) {
	owner, err := a.callers.authorize(ctx, request.NamespaceValue(ctx), name)
	if err != nil {
		return nil, nil, err
	}
	all, err := a.snapshots.OfRuntime(ctx, owner.UID)
	return owner, all, err
}

func internalSnapshotInfo(snapshot *v1alpha1.SandboxSnapshot) *sandbox.SnapshotInfo {
	return convert(new(snapshot.Info()), v1alpha1.Convert_v1alpha1_SnapshotInfo_To_sandbox_SnapshotInfo)
}
