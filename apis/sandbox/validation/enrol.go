package validation

import (
	"cmp"
	"fmt"
	"net/url"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilvalidation "k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/patterns"
)

// ValidateSandboxEnrol checks the body of an enrol.
func ValidateSandboxEnrol(enrol *sandbox.SandboxEnrol) field.ErrorList {
	spec, at := &enrol.Spec, field.NewPath("spec")
	errs := append(validateWait(spec.WaitSeconds, at.Child("waitSeconds")), validateMaxDuration(spec.MaxDuration, at.Child("maxDuration"))...)
	if spec.ClassRef != nil {
		errs = append(errs, validateClassRef(sandbox.ClassReference{Name: spec.ClassRef.Name, Kind: cmp.Or(spec.ClassRef.Kind, sandbox.SandboxClassKind)}, at.Child("classRef"))...)
	}
	if spec.Connection == "" {
		return append(errs, field.Required(at.Child("connection"), "name the Connection to sign in to"))
	}
	return append(errs, invalid(at.Child("connection"), spec.Connection, utilvalidation.IsDNS1123Subdomain(spec.Connection))...)
}

func validateMaxDuration(duration *metav1.Duration, at *field.Path) field.ErrorList {
	if duration != nil && (duration.Duration < minEnrolment || duration.Duration > maxEnrolment) {
		return field.ErrorList{field.Invalid(at, duration.Duration.String(), "must be between 1m and 20m")}
	}
	return nil
}

// ValidateConnectionSessionUpdate checks a changed ConnectionSession. The server alone writes its spec.
func ValidateConnectionSessionUpdate(session, old *sandbox.ConnectionSession) field.ErrorList {
	return validateMetaUpdate(&session.ObjectMeta, &old.ObjectMeta)
}

func validateBrowserSession(spec *sandbox.ConnectionSpec, at *field.Path) field.ErrorList {
	session, sessionAt := spec.BrowserSession, at.Child("browserSession")
	switch {
	case session == nil && spec.PerUser:
		return field.ErrorList{field.Forbidden(at.Child("perUser"), "needs browserSession: add that, or drop perUser")}
	case session == nil:
		return nil
	case session.SignInURL == "" && len(session.SignedOutURLs) == 0:
		return field.ErrorList{field.Required(sessionAt.Child("signInURL"), "name the page at which a person signs in")}
	}
	var errs field.ErrorList
	if spec.TLS != sandbox.TLSPassthrough && spec.ClientCredentials != sandbox.ClientCredentialsKeep {
		errs = append(errs, field.Invalid(at.Child("clientCredentials"), spec.ClientCredentials, "must be Keep with browserSession, because a browser sends its own cookies"))
	}
	if session.SignInURL != "" {
		errs = append(errs, validatePage(spec, session.SignInURL, sessionAt.Child("signInURL"))...)
	}
	for i, page := range session.SignedOutURLs {
		pageAt := sessionAt.Child("signedOutURLs").Index(i)
		if errs = append(errs, validatePage(spec, page, pageAt)...); strings.Contains(page, ",") {
			errs = append(errs, field.Invalid(pageAt, page,
				"must not contain a comma, because commas separate these URLs in a sandbox's arguments: end it before the comma"))
		}
	}
	return errs
}

// validatePage checks that a browser could open a URL through the Connection. It never quotes one that has a password.
func validatePage(spec *sandbox.ConnectionSpec, page string, at *field.Path) field.ErrorList {
	parsed, err := url.Parse(page)
	switch {
	case err != nil || parsed.Scheme != "https" || parsed.User != nil:
		return field.ErrorList{field.Invalid(at, field.OmitValueType{}, "must be a URL such as https://forum.example.com/login, without a user or a password")}
	case !patterns.IsHost(parsed.Hostname()) || !patterns.Covers(spec.Hosts, parsed.Hostname()):
		return field.ErrorList{field.Invalid(at, page, "its host is not among spec.hosts: add it there")}
	case cmp.Or(parsed.Port(), "443") != strconv.Itoa(int(spec.Port)):
		return field.ErrorList{field.Invalid(at, page, fmt.Sprintf("must have the Connection's port, %d", spec.Port))}
	}
	return nil
}
