package validation

import (
	"bytes"
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"unicode"

	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	metav1validation "k8s.io/apimachinery/pkg/apis/meta/v1/validation"
	"k8s.io/apimachinery/pkg/util/sets"
	utilvalidation "k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

const maxResultMessage = 1 << 10

// ValidateAgentSession checks a new session. What its ConfigMap holds is checked when that is read.
func ValidateAgentSession(s *sandbox.AgentSession) field.ErrorList {
	spec, at := &s.Spec, field.NewPath("spec")
	errs := slices.Concat(validateMeta(&s.ObjectMeta, true, apivalidation.NameIsDNSLabel), validateMetaSize(&s.ObjectMeta, nil, spec),
		validateLabel(spec.AgentRef.Name, "name an Agent of this namespace", at.Child("agentRef", "name")),
		validateKeyReference(spec.UserAssertionRef, at.Child("userAssertionRef")), validateScopes(spec.Scopes, "", at.Child("scopes")),
		validateTTL(spec.TTL, at.Child("ttl")), validateInput(&spec.Input, at.Child("input")))
	if spec.User != strings.TrimSpace(spec.User) || strings.ContainsFunc(spec.User, unicode.IsControl) {
		errs = append(errs, field.Invalid(at.Child("user"), spec.User, "must not contain control characters, or begin or end with white space: drop them"))
	}
	switch source := at.Child("fork", "sessionName"); {
	case spec.Fork == nil:
	case spec.Fork.SessionName == s.Name:
		errs = append(errs, field.Invalid(source, s.Name, "is this session's own name: give the fork a different name"))
	default:
		errs = append(errs, validateLabel(spec.Fork.SessionName, "name the session whose files are copied", source)...)
	}
	return errs
}

// ValidateAgentSessionUpdate checks a changed session.
func ValidateAgentSessionUpdate(s, old *sandbox.AgentSession) field.ErrorList {
	errs := append(validateMetaUpdate(&s.ObjectMeta, &old.ObjectMeta), validateMetaSize(&s.ObjectMeta, &old.ObjectMeta, &s.Spec)...)
	next := s.Spec
	if next.Suspend = old.Spec.Suspend; !SameSpec(&next, &old.Spec) {
		errs = append(errs, field.Forbidden(field.NewPath("spec"), "is immutable, except for suspend: create another session"))
	}
	return errs
}

// ValidateAgentSessionStatusUpdate guards what is written once.
func ValidateAgentSessionStatusUpdate(s, old *sandbox.AgentSession) field.ErrorList {
	at := field.NewPath("status")
	errs := uncovered(metav1validation.ValidateConditions(s.Status.Conditions, at.Child("conditions")))
	if before := old.Status.Outcome; before != nil && (s.Status.Outcome == nil || s.Status.Outcome.Result != before.Result) {
		errs = append(errs, field.Forbidden(at.Child("outcome", "result"), "cannot be changed once it is set"))
	}
	if before := old.Status.ExpiresAt; before != nil && !before.Equal(s.Status.ExpiresAt) {
		errs = append(errs, field.Forbidden(at.Child("expiresAt"), "cannot be changed once it is set"))
	}
	return errs
}

// ValidateAgentSessionResult checks an agent's own verdict.
func ValidateAgentSessionResult(r *sandbox.AgentSessionResult) field.ErrorList {
	var errs field.ErrorList
	at, results := field.NewPath("spec"), []v1alpha1.SessionResult{v1alpha1.ResultSucceeded, v1alpha1.ResultFailed}
	if !slices.Contains(results, v1alpha1.SessionResult(r.Spec.Result)) {
		errs = append(errs, field.NotSupported(at.Child("result"), r.Spec.Result, results))
	}
	if len(r.Spec.Message) > maxResultMessage {
		errs = append(errs, field.TooLong(at.Child("message"), "", maxResultMessage))
	}
	return errs
}

// SameSpec compares two specs. Unlike apimachinery it tells an empty list from none, which mean the opposite in scopes and policies.
func SameSpec(a, b any) bool { return bytes.Equal(encoded(a), encoded(b)) }

func encoded(spec any) []byte {
	text, _ := json.Marshal(spec) // API types can always be encoded
	return text
}

func validateInput(input *sandbox.SessionInput, at *field.Path) field.ErrorList {
	errs := append(validateKeyReference(input.ConfigMapRef, at.Child("configMapRef")), validateAgentEnv(input.Env, at.Child("env"))...)
	switch task := at.Child("task"); {
	case input.Task != "" && input.ConfigMapRef != nil:
		errs = append(errs, field.Forbidden(task, "may not be set together with configMapRef: drop one of the two"))
	case len(input.Task) > v1alpha1.MaxTaskBytes:
		errs = append(errs, field.TooLong(task, "", v1alpha1.MaxTaskBytes))
	case strings.ContainsRune(input.Task, 0):
		errs = append(errs, field.Forbidden(task, "must be text: drop its NUL characters"))
	}
	if i := slices.IndexFunc(input.Env, func(e sandbox.EnvVar) bool { return e.Name == "ATTEST_EVIDENCE_URL" }); i >= 0 {
		errs = append(errs, field.Forbidden(at.Child("env").Index(i).Child("name"),
			"only the Agent may name the source of a pod's attestation evidence: set it there"))
	}
	errs = append(errs, forbidVisibleGPUs(input.Env, at.Child("env"))...)
	if len(encoded(input.Env)) > v1alpha1.MaxTaskBytes {
		errs = append(errs, field.TooLong(at.Child("env"), "", v1alpha1.MaxTaskBytes))
	}
	return errs
}

func validateAgentEnv(env []sandbox.EnvVar, at *field.Path) field.ErrorList {
	errs, seen := validateEnv(env, at), sets.Set[string]{}
	for i, e := range env {
		switch name := at.Index(i).Child("name"); {
		case strings.HasPrefix(e.Name, "OMNIA_"):
			errs = append(errs, field.Forbidden(name, "names that begin with OMNIA_ are reserved for the server: choose another"))
		case seen.Has(e.Name):
			errs = append(errs, field.Duplicate(name, e.Name))
		case strings.ContainsRune(e.Value, 0):
			errs = append(errs, field.Forbidden(at.Index(i).Child("value"), "must be text: drop its NUL characters"))
		}
		seen.Insert(e.Name)
	}
	return errs
}

func validateKeyReference(ref *sandbox.KeyReference, at *field.Path) field.ErrorList {
	if ref == nil {
		return nil
	}
	return append(invalid(at.Child("name"), ref.Name, utilvalidation.IsDNS1123Subdomain(ref.Name)), invalid(at.Child("key"), ref.Key, utilvalidation.IsConfigMapKey(ref.Key))...)
}

// validateLabel requires a DNS-1123 label.
func validateLabel(name, ifMissing string, at *field.Path) field.ErrorList {
	if name == "" {
		return field.ErrorList{field.Required(at, ifMissing)}
	}
	return invalid(at, name, utilvalidation.IsDNS1123Label(name))
}

func validateTTL(ttl *metav1.Duration, at *field.Path) field.ErrorList {
	if ttl == nil || ttl.Duration >= v1alpha1.MinSessionTTL && ttl.Duration <= v1alpha1.MaxSessionTTL {
		return nil
	}
	return field.ErrorList{field.Invalid(at, ttl.Duration.String(), "must be from 1m to 720h")}
}

// scope has no space, because a token joins its scopes by spaces.
var scope = regexp.MustCompile(`^[A-Za-z0-9:/._@+=-]{1,128}$`)

const scopeFormat = "must have 1 to 128 letters, digits and :/._@+=-"

// validateScopes lets each scope end with the wildcard, if one is given.
func validateScopes(scopes []string, wildcard string, at *field.Path) field.ErrorList {
	var errs field.ErrorList
	for i, one := range scopes {
		if !scope.MatchString(strings.TrimSuffix(one, wildcard)) && (one == "" || one != wildcard) {
			errs = append(errs, field.Invalid(at.Index(i), one, scopeFormat+", as in tools:git. Only a TrustTier's scopes may end with *"))
		}
	}
	return errs
}
