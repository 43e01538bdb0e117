package validation

import (
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/patterns"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// Each change sends a proxy the lists of all its sandboxes, so they must stay small.
const maxListedHosts, maxHostListSize = 128, 4 << 10

// ValidateSandboxHosts checks a request to replace a list of hosts.
func ValidateSandboxHosts(body *sandbox.SandboxHosts) field.ErrorList {
	return validateHostList(&body.Spec.AllowedHosts, field.NewPath("spec"))
}

// validateHostList accepts wider wildcards than a Connection may have, because a list grants nothing.
func validateHostList(list *sandbox.AllowedHosts, at *field.Path) field.ErrorList {
	if list == nil {
		return nil
	}
	at = at.Child("allow")
	if size := len(strings.Join(list.Allow, "")); len(list.Allow) > maxListedHosts || size > maxHostListSize {
		return field.ErrorList{field.Invalid(at, field.OmitValueType{}, fmt.Sprintf(
			"has %d hosts in %d bytes, but the limit is %d hosts and %d KiB: use wildcards such as *.example.com",
			len(list.Allow), size, maxListedHosts, maxHostListSize>>10))}
	}
	var errs field.ErrorList
	for i, host := range list.Allow {
		if why := notAHost(host); why != "" && host != v1alpha1.AllHosts {
			errs = append(errs, field.Invalid(at.Index(i), host, why))
		}
	}
	return errs
}

// notAHost returns why a name or a wildcard cannot be reached through an egress proxy; empty if it can.
func notAHost(pattern string) string {
	switch name := strings.TrimPrefix(pattern, patterns.Wildcard); {
	case !patterns.IsHost(name):
		return "must be a DNS name in lower case, such as api.example.com or *.example.com: " +
			"write no address, scheme, port or path"
	case patterns.IsClusterName(name):
		return "is a name within the cluster: to allow a Service, use the class's egress.allowedServices"
	}
	return ""
}
