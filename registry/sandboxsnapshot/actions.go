package sandboxsnapshot

import (
	"context"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/snapshotrules"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/callers"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim"
)

// actions is what the subresources of snapshots share. Whoever may acquire for a runtime may use them.
type actions struct {
	claims    *sandboxclaim.Store
	snapshots *Snapshots
}

// SearchREST serves sandboxsnapshots/-/search.
type SearchREST struct {
	restutil.Subresource[sandbox.SnapshotSearch]
	actions
}

func NewSearchREST(shared sandboxclaim.Shared, store *Snapshots) *SearchREST {
	return &SearchREST{actions: actions{shared.Claims, store}}
}

// BuildRemover deletes a runtime's build with an ID, or its finished builds with a name. It reports whether there were
// any.
type BuildRemover func(ctx context.Context, runtime types.UID, nameOrID string, dryRun []string) (bool, error)

// RemoveREST serves sandboxsnapshots/-/remove.
type RemoveREST struct {
	restutil.Subresource[sandbox.SnapshotRemove]
	actions
	removeBuilds BuildRemover
}

func NewRemoveREST(shared sandboxclaim.Shared, store *Snapshots, removeBuilds BuildRemover) *RemoveREST {
	return &RemoveREST{actions: actions{shared.Claims, store}, removeBuilds: removeBuilds}
}

var _, _ rest.NamedCreater = &SearchREST{}, &RemoveREST{}

func (r *SearchREST) Create(ctx context.Context, name string, obj runtime.Object, admit rest.ValidateObjectFunc,
	_ *metav1.CreateOptions) (runtime.Object, error) {
	body := obj.(*sandbox.SnapshotSearch)
	if name != v1alpha1.AnyClaim {
		return nil, apierrors.NewBadRequest("send a SnapshotSearch to sandboxsnapshots/-/search")
	}
	if err := callers.CheckBody(ctx, name, body, validation.ValidateSnapshotSearch(body), admit); err != nil {
		return nil, err
	}
	spec := &body.Spec
	_, all, err := r.ofRuntime(ctx, spec.AgentRuntime)
	if err != nil {
		return nil, err
	}
	found, _ := snapshotrules.SplitSuperseded(all)
	found = slices.DeleteFunc(found, func(s *v1alpha1.SandboxSnapshot) bool {
		untagged, _, _ := strings.Cut(s.Spec.Name, ":")
		return spec.Snapshot != "" && !s.IsCalled(spec.Snapshot) || spec.Untagged != "" && spec.Untagged != untagged ||
			spec.ClaimUID != "" && spec.ClaimUID != s.Spec.Origin.ClaimUID
	})
	positionOf := func(s *v1alpha1.SandboxSnapshot) restutil.PagePosition {
		return restutil.PagePosition{CreatedAt: s.Spec.RequestedAt.UnixMicro(), UID: s.UID}
	}
	body.ManagedFields = nil
	body.Status = sandbox.SnapshotSearchStatus{}
	found, body.Status.Continue, err = restutil.Page(found, positionOf,
		restutil.PageRequest{After: spec.Continue, Limit: spec.Limit})
	for _, snapshot := range found {
		body.Status.Items = append(body.Status.Items, *internalSnapshotInfo(snapshot))
	}
	return body, err
}

func (r *RemoveREST) Create(ctx context.Context, name string, obj runtime.Object, admit rest.ValidateObjectFunc,
	options *metav1.CreateOptions) (runtime.Object, error) {
	body := obj.(*sandbox.SnapshotRemove)
	if name != v1alpha1.AnyClaim {
		return nil, apierrors.NewBadRequest("send a SnapshotRemove to sandboxsnapshots/-/remove")
	}
	if err := callers.CheckBody(ctx, name, body, validation.ValidateSnapshotRemove(body), admit); err != nil {
		return nil, err
	}
	owner, all, err := r.ofRuntime(ctx, body.Spec.AgentRuntime)
	if err != nil {
		return nil, err
	}
	body.ManagedFields = nil
	if body.Status.Deleted, err = r.removeBuilds(ctx, owner.UID, body.Spec.Snapshot, options.DryRun); err != nil {
		return nil, err
	}
	for _, snapshot := range snapshotrules.ToRemove(all, body.Spec.Snapshot) {
		if err := r.snapshots.Remove(ctx, snapshot, options.DryRun); err != nil {
			return nil, err
		}
		body.Status.Deleted = true
	}
	return body, nil
}

// ofRuntime returns a runtime for which the caller may act, and its snapshots.
func (a actions) ofRuntime(ctx context.Context,
	name string) (*omniav1alpha1.AgentRuntime, []*v1alpha1.SandboxSnapshot, error) {
	owner, err := a.claims.Callers.Authorize(ctx, request.NamespaceValue(ctx), name)
	if err != nil {
		return nil, nil, err
	}
	all, err := a.snapshots.OfRuntime(ctx, owner.UID)
	return owner, all, err
}

func internalSnapshotInfo(snapshot *v1alpha1.SandboxSnapshot) *sandbox.SnapshotInfo {
	return restutil.Convert(new(snapshot.Info()), v1alpha1.Convert_v1alpha1_SnapshotInfo_To_sandbox_SnapshotInfo)
}
