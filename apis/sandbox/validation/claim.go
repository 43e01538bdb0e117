// Package validation checks objects of the sandbox.omnia group. Lengths, counts, enumerations and unique keys are checked by the +k8s tags
// of v1alpha1. It knows only the object, and the one that it replaces: not who the caller is, which other objects exist, or the time.
package validation

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"time"
	"unicode"

	apiequality "k8s.io/apimachinery/pkg/api/equality"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	metav1validation "k8s.io/apimachinery/pkg/apis/meta/v1/validation"
	utilvalidation "k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// MaxClaimNameLength ensures that a claim's name is still a DNS-1035 label when "-sandbox" is appended.
const MaxClaimNameLength = 63 - len("-sandbox")

const (
	minEnrolment = time.Minute
	maxEnrolment = 20 * time.Minute
)

// ValidateClaimName says what is wrong with a claim's name; empty if nothing is.
func ValidateClaimName(name string, prefix bool) []string {
	if prefix {
		return nil // a generated name is checked once it is complete
	}
	if len(name) > MaxClaimNameLength {
		return []string{fmt.Sprintf("must be no more than %d characters", MaxClaimNameLength)}
	}
	return utilvalidation.IsDNS1035Label(name)
}

func ValidateSandboxClaim(claim *sandbox.SandboxClaim) field.ErrorList {
	errs := validateMeta(&claim.ObjectMeta, true, ValidateClaimName)
	return append(errs, validateClaimSpec(&claim.Spec, field.NewPath("spec"))...)
}

func ValidateSandboxClaimUpdate(claim, old *sandbox.SandboxClaim) field.ErrorList {
	errs := validateMetaUpdate(&claim.ObjectMeta, &old.ObjectMeta)
	if !apiequality.Semantic.DeepEqual(claim.Spec, old.Spec) {
		errs = append(errs, field.Forbidden(field.NewPath("spec"), "is immutable: delete the claim and create it again"))
	}
	return errs
}

func ValidateSandboxClaimStatusUpdate(claim, old *sandbox.SandboxClaim) field.ErrorList {
	errs := validateMetaUpdate(&claim.ObjectMeta, &old.ObjectMeta)
	at := field.NewPath("status")
	errs = append(errs, validateStatusTimes(&claim.Status, at)...)
	return append(errs, uncovered(metav1validation.ValidateConditions(claim.Status.Conditions, at.Child("conditions")))...)
}

func validateMeta(meta *metav1.ObjectMeta, namespaced bool, name apivalidation.ValidateNameFunc) field.ErrorList {
	at := field.NewPath("metadata")
	errs := uncovered(sorted(apivalidation.ValidateObjectMeta(meta, namespaced, name, at)))
	return append(errs, validateFieldOwners(meta.ManagedFields, at.Child("managedFields"))...)
}

func validateMetaUpdate(meta, old *metav1.ObjectMeta) field.ErrorList {
	at := field.NewPath("metadata")
	errs := uncovered(sorted(apivalidation.ValidateObjectMetaUpdate(meta, old, at)))
	return append(errs, validateFieldOwners(meta.ManagedFields, at.Child("managedFields"))...)
}

// sorted sorts errors that were found by ranging over a map, so that the same object always gets the same message.
func sorted(errs field.ErrorList) field.ErrorList {
	slices.SortStableFunc(errs, func(a, b *field.Error) int { return strings.Compare(a.Error(), b.Error()) })
	return errs
}

// uncovered removes apimachinery's mark that a +k8s tag finds the same error. That is only true in Kubernetes' own tree, because validation-gen
// does not read metav1's tags elsewhere, and the store would log each such error as a mismatch.
func uncovered(errs field.ErrorList) field.ErrorList {
	for _, err := range errs {
		err.CoveredByDeclarative = false
	}
	return errs
}

// invalid joins all that is wrong with a value in one error.
func invalid(at *field.Path, value any, msgs []string) field.ErrorList {
	if len(msgs) == 0 {
		return nil
	}
	return field.ErrorList{field.Invalid(at, value, strings.Join(msgs, "; "))}
}

func validateClassName(name string, at *field.Path) field.ErrorList {
	if name == "" {
		return field.ErrorList{field.Required(at, "name the class to create the sandbox from")}
	}
	return invalid(at, name, apivalidation.NameIsDNSSubdomain(name, false))
}

func validateClaimSpec(spec *sandbox.SandboxClaimSpec, at *field.Path) field.ErrorList {
	var errs field.ErrorList
	switch {
	case spec.AgentRuntimeRef == nil && spec.Enrolment == nil:
		errs = append(errs, field.Required(at.Child("agentRuntimeRef"), "name the AgentRuntime that the sandbox belongs to"))
	case spec.AgentRuntimeRef != nil && spec.Enrolment != nil:
		errs = append(errs, field.Forbidden(at.Child("agentRuntimeRef"), "may not be set together with enrolment: drop one of the two"))
	case spec.AgentRuntimeRef != nil:
		errs = append(errs, validateRuntimeName(spec.AgentRuntimeRef.Name, at.Child("agentRuntimeRef", "name"))...)
	}
	errs = append(errs, validateClassName(spec.ClassRef.Name, at.Child("classRef", "name"))...)
	errs = append(errs, validateSessionID(spec.SessionID, at.Child("sessionID"))...)
	if spec.Handle != "" {
		errs = append(errs, validateHandle(spec.Handle, at.Child("handle"))...)
	}
	if spec.TargetPath != "" {
		errs = append(errs, validateContentPath(spec.TargetPath, at.Child("targetPath"))...)
	}
	errs = append(errs, validateMounts(spec, at)...)
	errs = append(errs, validateMetadata(spec.Metadata, at.Child("metadata"))...)
	if by := spec.RequestedBy; by != nil {
		errs = append(errs, validateRequestedBy(by, at.Child("requestedBy"))...)
	}
	for i, b := range spec.Connections {
		binding := at.Child("connections").Index(i)
		if b.Role == "" {
			errs = append(errs, field.Required(binding.Child("role"), "name the class's role"))
		}
		if b.Connection == "" {
			errs = append(errs, field.Required(binding.Child("connection"), "name the Connection"))
		}
	}
	if spec.Enrolment != nil {
		errs = append(errs, validateEnrolment(spec, at)...)
	}
	return errs
}

func validateRuntimeName(name string, at *field.Path) field.ErrorList {
	switch {
	case name == "":
		return field.ErrorList{field.Required(at, "name the AgentRuntime that the sandbox belongs to")}
	case len(name) > utilvalidation.LabelValueMaxLength:
		return field.ErrorList{field.TooLong(at, name, utilvalidation.LabelValueMaxLength)} // it becomes a label
	}
	return invalid(at, name, apivalidation.NameIsDNSSubdomain(name, false))
}

func validateSessionID(id string, at *field.Path) field.ErrorList {
	if id == "" {
		return field.ErrorList{field.Required(at, "name the session that the sandbox is for")}
	}
	return validateLabelValue(id, at)
}

func validateLabelValue(value string, at *field.Path) field.ErrorList {
	if msgs := utilvalidation.IsValidLabelValue(value); len(msgs) > 0 {
		return field.ErrorList{field.Invalid(at, value, "must be a valid label value: "+strings.Join(msgs, "; "))}
	}
	return nil
}

// validateHandle needs no limit for the whole handle: two labels and a slash have at most 127 characters.
func validateHandle(handle string, at *field.Path) field.ErrorList {
	name, instance, found := strings.Cut(handle, "/")
	if !found {
		return field.ErrorList{field.Invalid(at, handle, "must be <sandbox>/<instance>, two DNS labels, for example shell/default")}
	}
	for _, label := range []string{name, instance} {
		if msgs := utilvalidation.IsDNS1123Label(label); len(msgs) > 0 {
			return field.ErrorList{field.Invalid(at, handle,
				fmt.Sprintf("must be <sandbox>/<instance>, two DNS labels: %q: %s", label, strings.Join(msgs, "; ")))}
		}
	}
	return nil
}

func validateContentPath(p string, at *field.Path) field.ErrorList {
	if path.IsAbs(p) || path.Clean(p) == "." || isUnsafe(p) {
		return field.ErrorList{field.Invalid(at, p, "must be a path below the workspace's content, without .. or control characters, for example projects/checkout-service")}
	}
	return nil
}

// isUnsafe says whether a path has .. or a control character in it.
func isUnsafe(p string) bool {
	return slices.Contains(strings.Split(p, "/"), "..") || strings.ContainsFunc(p, unicode.IsControl)
}

func validateMounts(spec *sandbox.SandboxClaimSpec, at *field.Path) field.ErrorList {
	var errs field.ErrorList
	if spec.Mount != nil && len(spec.Mounts) > 0 {
		return append(errs, field.Forbidden(at.Child("mount"), "is deprecated, and may not be set together with mounts: drop mount"))
	}
	if spec.Mount != nil {
		errs = append(errs, validateMount(spec.Mount, at.Child("mount"))...)
	}
	for i := range spec.Mounts {
		errs = append(errs, validateMount(&spec.Mounts[i], at.Child("mounts").Index(i))...)
	}
	return errs
}

func validateMount(m *sandbox.SandboxMount, at *field.Path) field.ErrorList {
	errs := validateRoleAndID(m.Role, m.ID, at)
	switch {
	case v1alpha1.IsConfiguredRole(m.Role) && m.Path == "":
		errs = append(errs, field.Required(at.Child("path"), "a configured role needs the path of its directory"))
	case v1alpha1.IsConfiguredRole(m.Role):
		errs = append(errs, validateContentPath(m.Path, at.Child("path"))...)
	default:
		if m.Path != "" {
			errs = append(errs, onlyConfigured(at.Child("path")))
		}
		if m.MustExist {
			errs = append(errs, onlyConfigured(at.Child("mustExist")))
		}
	}
	return errs
}

// validateRoleAndID checks what a claim's mount and a declared mount have in common.
func validateRoleAndID(role, id string, at *field.Path) field.ErrorList {
	if !v1alpha1.IsConfiguredRole(role) {
		if id != "" {
			return field.ErrorList{onlyConfigured(at.Child("id"))}
		}
		return nil
	}
	errs := invalid(at.Child("role"), role, utilvalidation.IsDNS1123Label(role))
	switch {
	case id == "":
		errs = append(errs, field.Required(at.Child("id"), "a configured role needs the id of its directory"))
	case id == ".", strings.Contains(id, "/"), isUnsafe(id):
		errs = append(errs, field.Invalid(at.Child("id"), id, "is used as one segment of a path: it may not be . or .., or contain / or control characters"))
	}
	return errs
}

func onlyConfigured(at *field.Path) *field.Error {
	return field.Forbidden(at, "may only be set with a configured role, not with scratch or session: drop it")
}

func validateEnrolment(spec *sandbox.SandboxClaimSpec, at *field.Path) field.ErrorList {
	e := spec.Enrolment
	errs := validateMaxDuration(e.MaxDuration, at.Child("enrolment", "maxDuration"))
	for _, workspace := range []struct {
		name string
		set  bool
	}{{"mounts", len(spec.Mounts) > 0}, {"mount", spec.Mount != nil}, {"targetPath", spec.TargetPath != ""}} {
		if workspace.set {
			errs = append(errs, field.Forbidden(at.Child(workspace.name), "an enrolment has no workspace: drop it"))
		}
	}
	if e.Connection == "" {
		return append(errs, field.Required(at.Child("enrolment", "connection"), "name the Connection"))
	}
	if n := len(spec.Connections); n != 1 {
		errs = append(errs, field.Invalid(at.Child("connections"), n, "an enrolment must bind exactly one Connection, the one named in enrolment.connection"))
	} else if bound := spec.Connections[0].Connection; bound != "" && bound != e.Connection {
		errs = append(errs, field.Invalid(at.Child("connections").Index(0).Child("connection"), bound, "must be the Connection that enrolment.connection names"))
	}
	return errs
}
