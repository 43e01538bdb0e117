package sandboxclaim

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	apiequality "k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/storage"
	"k8s.io/client-go/tools/cache"
	"k8s.io/utils/clock"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/accounting"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/jsonlog"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/e2bid"
	"github.com/altairalabs/omnia-sandboxes/internal/server/access"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/callers"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
)

type strategy struct {
	rest.DeclarativeValidation // checks the +k8s tags of v1alpha1, besides Validate and ValidateUpdate
	restutil.WithStatus
	clock clock.PassiveClock
}

var _ rest.RESTGracefulDeleteStrategy = strategy{}

// PrepareForCreate clears the status, except for what acquire sets, and sets queuedAt and createdBy.
func (s strategy) PrepareForCreate(ctx context.Context, obj runtime.Object) {
	claim := obj.(*sandbox.SandboxClaim)
	now := s.clock.Now()
	claim.UID = e2bid.For(claim.Spec.SessionID, claim.UID)
	claim.Generation = 1
	claim.Status = sandbox.SandboxClaimStatus{QueuedAt: &metav1.MicroTime{Time: now}}
	if claim.Spec.Enrolment == nil { // whoever signs in is known only by a pseudonym
		claim.Status.CreatedBy = jsonlog.Clip(userOf(ctx), accounting.MaxName)
	}
	if o, ok := originOf(ctx); ok {
		claim.Status.Wait = o.Wait
		claim.Status.Replaces = o.Replaces
		claim.Status.Conditions = []metav1.Condition{provenance(claim.Generation, metav1.Time{Time: now})}
		claim.Status.LastDisruption = (*sandbox.Disruption)(o.Disruption)
		claim.Status.KeepUntil, claim.Status.EndAt = o.Lifetime.KeepUntil, o.Lifetime.EndAt
		claim.Status.Variables = o.Variables
		claim.Status.Hosts = o.Hosts
		if key := access.CallerOf(ctx).Key; key != nil {
			claim.Status.KeyUID = key.UID
			claim.Status.KeyName = key.Name
		}
		for _, warning := range o.Warnings {
			if warning != nil {
				warning.ObservedGeneration, warning.LastTransitionTime = claim.Generation, metav1.Time{Time: now}
				claim.Status.Conditions = append(claim.Status.Conditions, *warning)
			}
		}
		if o.Sandbox != nil {
			bindTo(claim, o.Sandbox, metav1.MicroTime{Time: now})
		}
	}
}

// bindTo sets the status that the controllers give a claim whose Sandbox is Ready, so that they need not write it.
func bindTo(claim *sandbox.SandboxClaim, ready *v1alpha1.Sandbox, now metav1.MicroTime) {
	versioned := Versioned(claim)
	lifecycle.NameSandbox(versioned, ready)
	lifecycle.NoteDisruption(versioned, ready, now.Time)
	lifecycle.CopyIsolation(versioned, ready)
	lifecycle.NoteHosts(versioned, ready)
	lifecycle.SetStatus(versioned, lifecycle.FollowFor(versioned, ready), now)
	CopyStatus(versioned, claim)
}

func (strategy) Validate(_ context.Context, obj runtime.Object) field.ErrorList {
	return validation.ValidateSandboxClaim(obj.(*sandbox.SandboxClaim))
}

// PrepareForUpdate keeps the status, and increments the generation if the spec changes, which validation then refuses.
func (strategy) PrepareForUpdate(_ context.Context, obj, old runtime.Object) {
	claim, before := obj.(*sandbox.SandboxClaim), old.(*sandbox.SandboxClaim)
	claim.Status = before.Status
	claim.Generation = before.Generation
	// Only the server sets these fields, so an update may leave them out.
	claim.Spec.SnapshotRef = cmp.Or(claim.Spec.SnapshotRef, before.Spec.SnapshotRef)
	claim.Spec.Settings = cmp.Or(claim.Spec.Settings, before.Spec.Settings)
	if !apiequality.Semantic.DeepEqual(claim.Spec, before.Spec) {
		claim.Generation++
	}
}

func (strategy) ValidateUpdate(_ context.Context, obj, old runtime.Object) field.ErrorList {
	return validation.ValidateSandboxClaimUpdate(obj.(*sandbox.SandboxClaim), old.(*sandbox.SandboxClaim))
}

func (strategy) WarningsOnCreate(_ context.Context, obj runtime.Object) []string {
	if obj.(*sandbox.SandboxClaim).Spec.Mount != nil {
		return []string{"spec.mount: deprecated: use spec.mounts"}
	}
	return nil
}

// CheckGracefulDelete adds a finalizer to a claim that is deleted by propagationPolicy Foreground or Orphan, so that the controller does what the
// policy says. The garbage collector cannot do it, because the claim's Sandbox has no owner reference. A deletion never has a grace period.
func (strategy) CheckGracefulDelete(_ context.Context, obj runtime.Object, options *metav1.DeleteOptions) bool {
	claim := obj.(*sandbox.SandboxClaim)
	if claim.Status.SandboxName == "" {
		return false
	}
	finalizer := ""
	switch policy := ptr.Deref(options.PropagationPolicy, metav1.DeletePropagationBackground); {
	case policy == metav1.DeletePropagationForeground:
		finalizer = v1alpha1.FinalizerForeground
	case policy == metav1.DeletePropagationOrphan, ptr.Deref(options.OrphanDependents, false): //nolint:staticcheck // clients may still set it
		finalizer = v1alpha1.FinalizerOrphan
	default:
		return false
	}
	if !slices.Contains(claim.Finalizers, finalizer) {
		claim.Finalizers = append(claim.Finalizers, finalizer)
	}
	return false
}

// keepForStatus restores what a write of the status may not change: the spec, and what only a create sets.
func keepForStatus(claim, before *sandbox.SandboxClaim) {
	claim.Spec = before.Spec
	claim.Status.QueuedAt = before.Status.QueuedAt
	claim.Status.Replaces = before.Status.Replaces
	claim.Status.CreatedBy = before.Status.CreatedBy
	claim.Status.KeyName = before.Status.KeyName
	claim.Status.Allocation = cmp.Or(claim.Status.Allocation, before.Status.Allocation)
	if claim.Status.Variables == nil { // a client that does not know the field must not drop it
		claim.Status.Variables = before.Status.Variables
	}
	if claim.Status.SnapshotRef == nil { // nor this one, without which the archive is deleted
		claim.Status.SnapshotRef = before.Status.SnapshotRef
	}
	if claim.Status.Hosts == nil { // nor this one, without which a new Sandbox would reach more
		claim.Status.Hosts = before.Status.Hosts
	}
	claim.Status.GroupUID = cmp.Or(before.Status.GroupUID, claim.Status.GroupUID)
	claim.Status.Conditions = keepProvenance(claim.Status.Conditions, before.Status.Conditions)
}

// keepProvenance gives the new conditions, but with ProvenanceVerified as it is stored, or without it if it is not.
func keepProvenance(conditions, stored []metav1.Condition) []metav1.Condition {
	isProvenance := func(c metav1.Condition) bool { return c.Type == v1alpha1.ConditionProvenanceVerified }
	if i := slices.IndexFunc(stored, isProvenance); i >= 0 {
		if j := slices.IndexFunc(conditions, isProvenance); j >= 0 {
			conditions[j] = stored[i]
			return conditions
		}
		return append(conditions, stored[i])
	}
	return slices.DeleteFunc(conditions, isProvenance)
}

// selectable returns the fields for selectors, besides the name and the namespace.
func selectable(claim *sandbox.SandboxClaim) fields.Set {
	return fields.Set{
		"spec.agentRuntimeRef.name": callers.RuntimeOf(claim),
		SessionField:                claim.Spec.SessionID,
		"spec.handle":               claim.Spec.Handle,
		"status.phase":              string(claim.Status.Phase),
		UidField:                    string(claim.UID),
	}
}

// The watch cache indexes these fields, so that a session's claims, or the claim of a preview or of an E2B sandbox's
// ID, are found without reading all claims. Clients cannot select by the UID.
const SessionField, UidField = "spec.sessionID", "metadata.uid"

func indexBy(value func(*sandbox.SandboxClaim) string) cache.IndexFunc {
	return func(obj any) ([]string, error) {
		claim, ok := obj.(*sandbox.SandboxClaim)
		if !ok {
			return nil, fmt.Errorf("indexing claims: got a %T", obj)
		}
		return []string{value(claim)}, nil
	}
}

func predicate(label labels.Selector, field fields.Selector) storage.SelectionPredicate {
	return storage.SelectionPredicate{Label: label, Field: field, GetAttrs: restutil.Attributes(selectable),
		IndexFields: []string{UidField, SessionField}}
}
