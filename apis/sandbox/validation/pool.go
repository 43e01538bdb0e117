package validation

import (
	"slices"

	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	metav1validation "k8s.io/apimachinery/pkg/apis/meta/v1/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
)

// maxTenantMeta is how many bytes the metadata of a pool, an Agent or a session may have. Tenants write those, and every replica holds them in memory.
const maxTenantMeta = 16 << 10

// validateMetaSize refuses metadata that grow too large, beside the copy of the spec that kubectl apply keeps. They may always shrink, so that a
// finalizer can be removed. old is nil for a new object.
func validateMetaSize(meta, old *metav1.ObjectMeta, spec any) field.ErrorList {
	if size := meta.Size(); size <= max(maxTenantMeta, old.Size()) || size <= maxTenantMeta+len(encoded(spec)) {
		return nil
	}
	return field.ErrorList{field.Forbidden(field.NewPath("metadata"), "must be at most 16 KiB in total: remove unneeded annotations and labels")}
}

func ValidateSandboxPool(pool *sandbox.SandboxPool) field.ErrorList {
	spec, at := &pool.Spec, field.NewPath("spec")
	errs := append(validateMeta(&pool.ObjectMeta, true, apivalidation.NameIsDNSLabel), validateMetaSize(&pool.ObjectMeta, nil, nil)...)
	switch {
	case spec.AgentRef == nil:
		errs = slices.Concat(errs, validateRuntimeName(spec.AgentRuntimeRef.Name, at.Child("agentRuntimeRef", "name")),
			validateLabel(spec.Sandbox, "name a sandbox of the runtime's ToolRegistry", at.Child("sandbox")))
	case spec.AgentRuntimeRef.Name != "" || spec.Sandbox != "":
		errs = append(errs, field.Forbidden(at.Child("agentRef"), "cannot be combined with agentRuntimeRef and sandbox: remove either this field or those two"))
	default:
		errs = append(errs, validateLabel(spec.AgentRef.Name, "name an Agent of this namespace", at.Child("agentRef", "name"))...)
	}
	return append(errs, validatePoolSize(spec, at)...)
}

func validatePoolSize(spec *sandbox.SandboxPoolSpec, at *field.Path) field.ErrorList {
	if spec.MaxReplicas == nil || *spec.MaxReplicas >= ptr.Deref(spec.Replicas, 0) {
		return nil
	}
	return field.ErrorList{field.Invalid(at.Child("maxReplicas"), *spec.MaxReplicas, "must be at least replicas: raise it, or drop it for a pool of a fixed size")}
}

// ValidateSandboxPoolUpdate checks a changed pool, whose size alone may change.
func ValidateSandboxPoolUpdate(pool, old *sandbox.SandboxPool) field.ErrorList {
	spec, before, at := &pool.Spec, &old.Spec, field.NewPath("spec")
	errs := append(validateMetaUpdate(&pool.ObjectMeta, &old.ObjectMeta), validateMetaSize(&pool.ObjectMeta, &old.ObjectMeta, nil)...)
	const immutable = "is immutable: create another pool"
	if spec.AgentRuntimeRef != before.AgentRuntimeRef {
		errs = append(errs, field.Forbidden(at.Child("agentRuntimeRef"), immutable))
	}
	if !ptr.Equal(spec.AgentRef, before.AgentRef) {
		errs = append(errs, field.Forbidden(at.Child("agentRef"), immutable))
	}
	if spec.Sandbox != before.Sandbox {
		errs = append(errs, field.Forbidden(at.Child("sandbox"), immutable))
	}
	return append(errs, validatePoolSize(spec, at)...)
}

// ValidateSandboxPoolStatusUpdate checks a changed status.
func ValidateSandboxPoolStatusUpdate(pool, old *sandbox.SandboxPool) field.ErrorList {
	errs := validateMetaUpdate(&pool.ObjectMeta, &old.ObjectMeta)
	return append(errs, uncovered(metav1validation.ValidateConditions(pool.Status.Conditions, field.NewPath("status", "conditions")))...)
}
