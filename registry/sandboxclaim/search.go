package sandboxclaim

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/pkg/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/registry/txn"
)

// SearchREST serves sandboxclaims/-/search, which lists a runtime's sandboxes for callers who may not list claims.
type SearchREST struct {
	claims    *claims
	callers   *callers
	sandboxes SandboxFinder
	classes   ClassFinder
}

var _ rest.NamedCreater = &SearchREST{}

func (*SearchREST) New() runtime.Object { return &sandbox.SandboxSearch{} }

func (*SearchREST) Destroy() {} // the main resource destroys the store

func (r *SearchREST) Create(ctx context.Context, name string, obj runtime.Object, admit rest.ValidateObjectFunc,
	_ *metav1.CreateOptions) (runtime.Object, error) {
	body, ok := obj.(*sandbox.SandboxSearch)
	if !ok || name != v1alpha1.AnyClaim {
		return nil, apierrors.NewBadRequest("send a SandboxSearch to sandboxclaims/-/search")
	}
	if err := checkBody(ctx, "SandboxSearch", name, body, validation.ValidateSandboxSearch(body), admit); err != nil {
		return nil, err
	}
	owner, err := r.callers.authorize(ctx, request.NamespaceValue(ctx), body.Spec.AgentRuntime)
	if err != nil {
		return nil, err
	}
	body.ManagedFields = nil
	if body.Spec.Declared {
		body.Status, err = r.declared(ctx, owner)
		return body, err
	}
	if body.Spec.Sandbox == v1alpha1.OnlySandbox {
		registry, err := toolRegistryOf(ctx, r.callers.neighbours, owner)
		if err != nil {
			return nil, err
		}
		if body.Spec.Sandbox, err = onlySandbox(registry); err != nil {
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

func (r *SearchREST) find(ctx context.Context, owner *omniav1alpha1.AgentRuntime,
	spec *sandbox.SandboxSearchSpec) (found []*v1alpha1.SandboxClaim, _ error) {
	selector := fields.Set{"spec.agentRuntimeRef.name": owner.Name}
	if spec.SessionID != "" {
		selector[sessionField] = spec.SessionID
	}
	if spec.UID != "" {
		selector[uidField] = string(spec.UID)
	}
	list, err := r.claims.store.List(asClaims(ctx), &internalversion.ListOptions{FieldSelector: selector.AsSelector()})
	if err != nil {
		return nil, fmt.Errorf("listing the runtime's claims: %w", err)
	}
	for _, stored := range list.(*sandbox.SandboxClaimList).Items {
		if claim := versionedClaim(&stored); !ofEarlier(claim, owner) && matches(claim, spec) {
			found = append(found, claim)
		}
	}
	return found, nil
}

func (r *SearchREST) withinLimit(ctx context.Context, owner *omniav1alpha1.AgentRuntime,
	claim *v1alpha1.SandboxClaim) (bool, error) {
	if !lifecycle.WaitsForPlace(claim) {
		return claim.Status.Phase != v1alpha1.PhaseQueued, nil
	}
	all, err := r.find(ctx, owner, &sandbox.SandboxSearchSpec{})
	return lifecycle.ClaimsAhead(claim, all) < int(owner.MaxConcurrent()), err
}

// declared returns the sandboxes of the runtime's ToolRegistry.
func (r *SearchREST) declared(ctx context.Context,
	owner *omniav1alpha1.AgentRuntime) (out sandbox.SandboxSearchStatus, _ error) {
	registry, err := toolRegistryOf(ctx, r.callers.neighbours, owner)
	if err != nil {
		return out, err
	}
	for _, declared := range registry.Spec.Sandboxes {
		class, _, err := r.classes(ctx, owner.Namespace, lifecycle.ClassOf(declared), txn.FromCache)
		if err != nil {
			return out, err
		}
		entry := sandbox.DeclaredSandbox{Name: declared.Name, CreatedAt: registry.CreationTimestamp}
		if class != nil {
			entry.SandboxSize = sandbox.SandboxSize(sizeOf(class))
		}
		out.Declared = append(out.Declared, entry)
	}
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
		(spec.CreatedAfter == nil || !createdAt(claim).Time.Before(spec.CreatedAfter.Time))
}

// position is an object's place in the order of a search. It never changes, so pages neither repeat nor skip an object
// that exists all along.
type position struct {
	createdAt int64
	uid       types.UID
}

func positionOf(claim *v1alpha1.SandboxClaim) position {
	return position{createdAt(claim).UnixMicro(), claim.UID}
}

func (p position) String() string { return fmt.Sprintf("%d_%s", p.createdAt, p.uid) }

func (p position) compare(other position, oldestFirst bool) int {
	order := cmp.Or(cmp.Compare(p.createdAt, other.createdAt), cmp.Compare(p.uid, other.uid))
	if oldestFirst {
		return order
	}
	return -order
}

// paging is what a search says about its page.
type paging struct {
	after       string // spec.continue
	limit       int32
	oldestFirst bool
}

// pageOf returns a page of what was found, and what continues the search; empty on the last page.
func pageOf[T any](found []T, positionOf func(T) position, asked paging) (page []T, next string, _ error) {
	if asked.after != "" {
		micros, uid, _ := strings.Cut(asked.after, "_")
		at, err := strconv.ParseInt(micros, 10, 64)
		if err != nil {
			return nil, "", apierrors.NewBadRequest("spec.continue is not valid: send status.continue of the previous page")
		}
		last := position{at, types.UID(uid)}
		found = slices.DeleteFunc(found, func(item T) bool { return positionOf(item).compare(last, asked.oldestFirst) <= 0 })
	}
	slices.SortFunc(found, func(a, b T) int { return positionOf(a).compare(positionOf(b), asked.oldestFirst) })
	if limit := int(cmp.Or(asked.limit, v1alpha1.MaxSearchLimit)); len(found) > limit {
		return found[:limit], positionOf(found[limit-1]).String(), nil
	}
	return found, "", nil
}

func (r *SearchREST) page(ctx context.Context, found []*v1alpha1.SandboxClaim,
	spec *sandbox.SandboxSearchSpec) (out sandbox.SandboxSearchStatus, err error) {
	found, out.Continue, err = pageOf(found, positionOf, paging{spec.Continue, spec.Limit, spec.OldestFirst})
	if err != nil {
		return out, err
	}
	for _, claim := range found {
		var s *v1alpha1.Sandbox
		if claim.Status.SandboxName != "" {
			if s, err = r.sandboxes(ctx, claim.Status.SandboxName); err != nil && !apierrors.IsNotFound(err) {
				return out, err
			}
		}
		out.Items = append(out.Items, *internalInfo(infoOf(claim, s)))
	}
	return out, nil
}
