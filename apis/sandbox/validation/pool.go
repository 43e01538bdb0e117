package validation

import (
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1validation "k8s.io/apimachinery/pkg/apis/meta/v1/validation"
	utilvalidation "k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
)

// maxPoolMeta is how many bytes the metadata of a pool may have. Whoever may edit a namespace may write pools, and every replica holds them in memory.
const maxPoolMeta = 16 << 10

// validatePoolMeta refuses metadata that grow too large. They may always shrink, so that a finalizer can be removed.
func validatePoolMeta(pool *sandbox.SandboxPool, sizeBefore int) field.ErrorList {
	if pool.ObjectMeta.Size() <= max(maxPoolMeta, sizeBefore) {
		return nil
	}
	return field.ErrorList{field.Forbidden(field.NewPath("metadata"), "may have 16 KiB in all: drop annotations and labels that nobody needs")}
}

func ValidateSandboxPool(pool *sandbox.SandboxPool) field.ErrorList {
	spec, at := &pool.Spec, field.NewPath("spec")
	errs := append(validateMeta(&pool.ObjectMeta, true, apivalidation.NameIsDNSLabel), validatePoolMeta(pool, 0)...)
	errs = append(errs, validateRuntimeName(spec.AgentRuntimeRef.Name, at.Child("agentRuntimeRef", "name"))...)
	if spec.Sandbox == "" {
		errs = append(errs, field.Required(at.Child("sandbox"), "name a sandbox of the runtime's ToolRegistry"))
	} else {
		errs = append(errs, invalid(at.Child("sandbox"), spec.Sandbox, utilvalidation.IsDNS1123Label(spec.Sandbox))...)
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
	errs := append(validateMetaUpdate(&pool.ObjectMeta, &old.ObjectMeta), validatePoolMeta(pool, old.ObjectMeta.Size())...)
	const immutable = "is immutable: create another pool"
	if spec.AgentRuntimeRef != before.AgentRuntimeRef {
		errs = append(errs, field.Forbidden(at.Child("agentRuntimeRef"), immutable))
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
