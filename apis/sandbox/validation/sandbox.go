package validation

import (
	apiequality "k8s.io/apimachinery/pkg/api/equality"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1validation "k8s.io/apimachinery/pkg/apis/meta/v1/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
)

// ValidateSandbox checks a new Sandbox. The server creates it from a claim and a class that were checked before.
func ValidateSandbox(box *sandbox.Sandbox) field.ErrorList {
	return validateMeta(&box.ObjectMeta, true, apivalidation.NameIsDNS1035Label)
}

// ValidateSandboxUpdate checks a changed Sandbox: its claim may be set once for each use, and it may be suspended and
// resumed. A reusable pod may get another image together with its claim.
func ValidateSandboxUpdate(box, old *sandbox.Sandbox) field.ErrorList {
	errs := validateMetaUpdate(&box.ObjectMeta, &old.ObjectMeta)
	next, before := box.Spec, old.Spec
	if before.ClaimRef == nil {
		next.ClaimRef, next.ShutdownTime = nil, nil
	}
	if use := old.Status.Use; use != nil && use.Image != "" && before.ClaimRef == nil && box.Spec.ClaimRef != nil {
		next.Class.Image = before.Class.Image
	}
	if before.Class.Reuse && before.ClaimRef != nil && next.ClaimRef == nil && next.Reuses == before.Reuses+1 {
		next.ClaimRef, next.Reuses = before.ClaimRef, before.Reuses
	}
	next.OperatingMode, next.TerminationGracePeriodSeconds = before.OperatingMode, before.TerminationGracePeriodSeconds
	if !apiequality.Semantic.DeepEqual(next, before) {
		errs = append(errs, field.Forbidden(field.NewPath("spec"), "is immutable, except that claimRef is set once"))
	}
	return errs
}

// ValidateSandboxStatusUpdate checks a changed status.
func ValidateSandboxStatusUpdate(box, old *sandbox.Sandbox) field.ErrorList {
	errs := validateMetaUpdate(&box.ObjectMeta, &old.ObjectMeta)
	return append(errs, uncovered(metav1validation.ValidateConditions(box.Status.Conditions, field.NewPath("status", "conditions")))...)
}
