// Package search serves sandboxclaims/search.
package search

import (
	"context"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/sandboxspec"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/scheduling"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/callers"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim"
)

// REST serves sandboxclaims/-/search, which lists a runtime's sandboxes for callers who may not list claims.
type REST struct {
	restutil.Subresource[sandbox.SandboxSearch]
	claims    *sandboxclaim.Store
	sandboxes sandboxclaim.SandboxReader
	classes   sandboxclaim.ClassFinder
}

func NewREST(shared sandboxclaim.Shared) *REST {
	return &REST{claims: shared.Claims, sandboxes: shared.Sandboxes, classes: shared.Classes}
}

var _ rest.NamedCreater = &REST{}

func (r *REST) Create(ctx context.Context, name string, obj runtime.Object, admit rest.ValidateObjectFunc,
	_ *metav1.CreateOptions) (runtime.Object, error) {
	body := obj.(*sandbox.SandboxSearch)
	if name != v1alpha1.AnyClaim {
		return nil, apierrors.NewBadRequest("send a SandboxSearch to sandboxclaims/-/search")
	}
	if err := callers.CheckBody(ctx, name, body, validation.ValidateSandboxSearch(body), admit); err != nil {
		return nil, err
	}
	owner, err := r.claims.Callers.Authorize(ctx, request.NamespaceValue(ctx), body.Spec.AgentRuntime)
	if err != nil {
		return nil, err
	}
	body.ManagedFields = nil
	if body.Spec.Declared {
		body.Status, err = r.declared(ctx, owner)
		return body, err
	}
	if body.Spec.Sandbox == v1alpha1.OnlySandbox {
		registry, err := r.claims.Callers.ToolRegistry(ctx, owner)
		if err != nil {
			return nil, err
		}
		if body.Spec.Sandbox, err = callers.OnlySandbox(registry); err != nil {
			return nil, err
		}
	}
	found, err := r.find(ctx, owner, &body.Spec)
	if err != nil {
		return nil, err
	}
	if body.Status, err = r.page(ctx, found, &body.Spec); err != nil {
		return nil, err
	}
	if body.Spec.UID != "" && len(body.Status.Items) == 1 {
		body.Status.WithinLimit, err = r.withinLimit(ctx, owner, found[0])
	}
	return body, err
}

func (r *REST) find(ctx context.Context, owner *omniav1alpha1.AgentRuntime,
	spec *sandbox.SandboxSearchSpec) (found []*v1alpha1.SandboxClaim, _ error) {
	selector := fields.Set{"spec.agentRuntimeRef.name": owner.Name}
	if spec.SessionID != "" {
		selector[sandboxclaim.SessionField] = spec.SessionID
	}
	if spec.UID != "" {
		selector[sandboxclaim.UidField] = string(spec.UID)
	}
	list, err := r.claims.Main.List(sandboxclaim.WithoutSubresource(ctx),
		&internalversion.ListOptions{FieldSelector: selector.AsSelector()})
	if err != nil {
		return nil, fmt.Errorf("listing the runtime's claims: %w", err)
	}
	for _, stored := range list.(*sandbox.SandboxClaimList).Items {
		if claim := sandboxclaim.Versioned(&stored); !callers.OfEarlier(claim, owner) && matches(claim, spec) {
			found = append(found, claim)
		}
	}
	return found, nil
}

func (r *REST) withinLimit(ctx context.Context, owner *omniav1alpha1.AgentRuntime,
	claim *v1alpha1.SandboxClaim) (bool, error) {
	if !lifecycle.WaitsForCapacity(claim) {
		return claim.Status.Phase != v1alpha1.PhaseQueued, nil
	}
	all, err := r.find(ctx, owner, &sandbox.SandboxSearchSpec{})
	return scheduling.ClaimsAhead(claim, all) < int(owner.MaxConcurrent()), err
}

// declared returns the sandboxes of the runtime's ToolRegistry.
func (r *REST) declared(ctx context.Context,
	owner *omniav1alpha1.AgentRuntime) (out sandbox.SandboxSearchStatus, _ error) {
	registry, err := r.claims.Callers.ToolRegistry(ctx, owner)
	if err != nil {
		return out, err
	}
	volumes := sets.New[string]()
	for _, declared := range registry.Spec.Sandboxes {
		class, _, err := r.classes(ctx, owner.Namespace, sandboxspec.ClassOf(declared), txn.FromCache)
		if err != nil {
			return out, err
		}
		entry := sandbox.DeclaredSandbox{Name: declared.Name, CreatedAt: registry.CreationTimestamp}
		if class != nil {
			entry.SandboxSize = sandbox.SandboxSize(sandboxclaim.SizeOf(class))
			for _, volume := range class.Volumes {
				volumes.Insert(volume.Name)
			}
		}
		out.Declared = append(out.Declared, entry)
	}
	out.Volumes = sets.List(volumes)
	return out, nil
}

func matches(claim *v1alpha1.SandboxClaim, spec *sandbox.SandboxSearchSpec) bool {
	for key, wanted := range spec.Metadata {
		if value, found := claim.Spec.Metadata[key]; !found || value != wanted {
			return false
		}
	}
	state, live := lifecycle.StateOf(claim)
	return live &&
		(len(spec.States) == 0 || slices.Contains(spec.States, sandbox.SandboxState(state))) &&
		(spec.Sandbox == "" || spec.Sandbox == lifecycle.SandboxOf(claim.Spec.Handle)) &&
		(spec.CreatedAfter == nil || !sandboxclaim.CreatedAt(claim).Time.Before(spec.CreatedAfter.Time))
}

func positionOf(claim *v1alpha1.SandboxClaim) restutil.PagePosition {
	return restutil.PagePosition{CreatedAt: sandboxclaim.CreatedAt(claim).UnixMicro(), UID: claim.UID}
}

func (r *REST) page(ctx context.Context, found []*v1alpha1.SandboxClaim,
	spec *sandbox.SandboxSearchSpec) (out sandbox.SandboxSearchStatus, err error) {
	found, out.Continue, err = restutil.Page(found, positionOf,
		restutil.PageRequest{After: spec.Continue, Limit: spec.Limit, OldestFirst: spec.OldestFirst})
	if err != nil {
		return out, err
	}
	for _, claim := range found {
		var s *v1alpha1.Sandbox
		if claim.Status.SandboxName != "" {
			if s, err = r.sandboxes.Of(ctx, claim); err != nil && !apierrors.IsNotFound(err) {
				return out, err
			}
		}
		out.Items = append(out.Items, *sandboxclaim.InternalInfo(sandboxclaim.InfoOf(claim, s)))
	}
	return out, nil
}
