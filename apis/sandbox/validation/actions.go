package validation

import (
	"slices"
	"strings"
	"unicode/utf8"

	utilvalidation "k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// The bodies of acquire, touch and release are not stored, so no +k8s tag checks these limits.
const (
	maxReferenceLength = 253
	maxDeclared        = 1
)

func ValidateSandboxAcquire(acquire *sandbox.SandboxAcquire) field.ErrorList {
	spec, at := &acquire.Spec, field.NewPath("spec")
	errs := validateRuntimeName(spec.AgentRuntime, at.Child("agentRuntime"))
	errs = append(errs, validateSessionID(spec.SessionID, at.Child("sessionID"))...)
	if spec.Handle == "" {
		errs = append(errs, field.Required(at.Child("handle"), "name the sandbox and its instance, for example shell/default"))
	} else {
		errs = append(errs, validateAskedHandle(spec.Handle, at.Child("handle"))...)
	}
	if spec.Declaration != nil {
		errs = append(errs, validateDeclaration(spec, at.Child("declaration"))...)
	}
	if spec.UsedAt != nil && !spec.MustExist {
		errs = append(errs, field.Forbidden(at.Child("usedAt"), "applies only to an existing sandbox: set mustExist too, or omit this field"))
	}
	if spec.UID != "" && !spec.MustExist {
		errs = append(errs, field.Forbidden(at.Child("uid"), "applies only to an existing claim: set mustExist too, or omit this field"))
	}
	errs = append(errs, validateSettings(spec.Settings, at.Child("settings"))...)
	errs = append(errs, validateFork(spec, at)...)
	errs = append(errs, validateGroup(spec, at)...)
	errs = append(errs, validateLifetime(spec.KeepUntil, spec.EndAt, at)...)
	if by := spec.RequestedBy; by != nil {
		errs = append(errs, validateRequestedBy(by, at.Child("requestedBy"))...)
	}
	return append(errs, validateWait(spec.WaitSeconds, at.Child("waitSeconds"))...)
}

// validateAskedHandle is validateHandle, but that the sandbox may be OnlySandbox.
func validateAskedHandle(handle string, at *field.Path) field.ErrorList {
	if instance, ok := strings.CutPrefix(handle, v1alpha1.OnlySandbox+"/"); ok {
		if msgs := utilvalidation.IsDNS1123Label(instance); len(msgs) > 0 {
			return field.ErrorList{field.Invalid(at, handle, "the instance must be a DNS label: "+strings.Join(msgs, "; "))}
		}
		return nil
	}
	return validateHandle(handle, at)
}

func validateWait(seconds *int32, at *field.Path) field.ErrorList {
	if seconds == nil || *seconds >= 0 {
		return nil
	}
	return field.ErrorList{field.Invalid(at, *seconds, "must not be negative: set 0 to return immediately, or omit it to wait for the maximum time")}
}

func validateDeclaration(spec *sandbox.SandboxAcquireSpec, at *field.Path) field.ErrorList {
	var errs field.ErrorList
	mounts := spec.Declaration.Mounts
	if len(mounts) > maxDeclared {
		return append(errs, field.TooMany(at.Child("mounts"), len(mounts), maxDeclared))
	}
	for i, m := range mounts {
		mount := at.Child("mounts").Index(i)
		if m.Role == "" {
			errs = append(errs, field.Required(mount.Child("role"), "name the mount's role: scratch, session or a configured one"))
		}
		errs = append(errs, validateRoleAndID(m.Role, m.ID, mount)...)
		errs = append(errs, validateLength(m.ID, maxReferenceLength, mount.Child("id"))...)
	}
	if replaced := spec.Declaration.ReplacesSession; replaced != "" {
		errs = append(errs, validateLabelValue(replaced, at.Child("replacesSession"))...)
		if replaced == spec.SessionID {
			errs = append(errs, field.Invalid(at.Child("replacesSession"), replaced, "must differ from sessionID: drop it"))
		}
	}
	return errs
}

// ValidateSandboxRelease checks the body of a release. anyClaim says that the URL has - instead of a claim's name.
func ValidateSandboxRelease(release *sandbox.SandboxRelease, anyClaim bool) field.ErrorList {
	spec, at := &release.Spec, field.NewPath("spec")
	if spec.Now && spec.Cancel {
		return field.ErrorList{field.Forbidden(at.Child("now"), "cannot be combined with cancel: set one of the two")}
	}
	if anyClaim {
		errs := validateRuntimeName(spec.AgentRuntime, at.Child("agentRuntime"))
		errs = append(errs, validateSessionID(spec.SessionID, at.Child("sessionID"))...)
		if spec.Handle != "" {
			errs = append(errs, validateAskedHandle(spec.Handle, at.Child("handle"))...)
		}
		if spec.UID != "" {
			errs = append(errs, field.Forbidden(at.Child("uid"), "applies only when releasing a single claim: put the claim's name in the URL instead of -"))
		}
		return errs
	}
	var errs field.ErrorList
	const session = "applies only when releasing a session's claims: put - in the URL instead of the claim's name"
	if spec.AgentRuntime != "" {
		errs = append(errs, field.Forbidden(at.Child("agentRuntime"), session))
	}
	if spec.SessionID != "" {
		errs = append(errs, field.Forbidden(at.Child("sessionID"), session))
	}
	if spec.Handle != "" {
		errs = append(errs, field.Forbidden(at.Child("handle"), session))
	}
	return errs
}

func validateRequestedBy(by *sandbox.RequestedBy, at *field.Path) field.ErrorList {
	errs := validateLength(by.Subject, maxReferenceLength, at.Child("subject"))
	return append(errs, validateLength(by.Agent, maxReferenceLength, at.Child("agent"))...)
}

func validateLength(value string, limit int, at *field.Path) field.ErrorList {
	if utf8.RuneCountInString(value) <= limit {
		return nil
	}
	return field.ErrorList{field.TooLongCharacters(at, value, limit)}
}

// ValidateDeclaredClass checks the classRef of a ToolRegistry's sandbox before it is copied to a claim. If the claim were refused instead,
// the caller would not learn what to fix.
func ValidateDeclaredClass(ref sandbox.ClassReference) field.ErrorList {
	return validateClassRef(ref, field.NewPath("classRef"))
}

func validateClassRef(ref sandbox.ClassReference, at *field.Path) field.ErrorList {
	errs := validateClassName(ref.Name, at.Child("name"))
	kinds := []sandbox.ClassKind{sandbox.SandboxClassKind, sandbox.ClusterSandboxClassKind}
	if !slices.Contains(kinds, ref.Kind) {
		errs = append(errs, field.NotSupported(at.Child("kind"), ref.Kind, kinds))
	}
	return errs
}
