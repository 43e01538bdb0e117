package validation

import (
	"regexp"

	apiequality "k8s.io/apimachinery/pkg/api/equality"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
)

var keyHash = regexp.MustCompile(`^[0-9a-f]{64}$`)

// ValidateSandboxKey checks a new key.
func ValidateSandboxKey(key *sandbox.SandboxKey) field.ErrorList {
	at := field.NewPath("spec")
	errs := validateMeta(&key.ObjectMeta, true, apivalidation.NameIsDNSLabel)
	errs = append(errs, validateRuntimeName(key.Spec.AgentRuntimeRef.Name, at.Child("agentRuntimeRef", "name"))...)
	if !keyHash.MatchString(key.Spec.Hash) { // not quoted, because it may be the key itself
		errs = append(errs, field.Invalid(at.Child("hash"), field.OmitValueType{}, "must be a SHA-256 in 64 hexadecimal digits: use kubectl sandbox key create"))
	}
	if key.Spec.ExpiresAt != nil {
		errs = append(errs, validateTime(key.Spec.ExpiresAt.Time, at.Child("expiresAt"))...)
	}
	return errs
}

// ValidateSandboxKeyUpdate allows changes of the metadata only.
func ValidateSandboxKeyUpdate(key, old *sandbox.SandboxKey) field.ErrorList {
	errs := validateMetaUpdate(&key.ObjectMeta, &old.ObjectMeta)
	if !apiequality.Semantic.DeepEqual(key.Spec, old.Spec) {
		errs = append(errs, field.Forbidden(field.NewPath("spec"), "is immutable: revoke the key and create another"))
	}
	return errs
}
