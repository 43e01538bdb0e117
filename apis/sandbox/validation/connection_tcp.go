package validation

import (
	"slices"
	"strings"

	utilvalidation "k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/patterns"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// validateTCP checks the spec of a Connection with tcp.
func validateTCP(spec *sandbox.ConnectionSpec, at *field.Path) field.ErrorList {
	errs := validateEnvOfConnection(spec.Env, at.Child("env"))
	for i, endpoint := range spec.TCP {
		entry := at.Child("tcp").Index(i)
		hostProblem := notAnExactHost(endpoint.Host)
		portProblems := utilvalidation.IsValidPortNum(int(endpoint.Port))
		switch {
		case hostProblem != "":
			errs = append(errs, field.Invalid(entry.Child("host"), endpoint.Host, hostProblem))
		case len(portProblems) > 0:
			errs = append(errs, field.Invalid(entry.Child("port"), endpoint.Port, portProblems[0]))
		case slices.Index(spec.TCP, endpoint) < i:
			errs = append(errs, field.Duplicate(entry, v1alpha1.TCPEndpoint(endpoint).String()))
		}
	}
	forbid := func(name string, isSet bool) {
		if isSet {
			errs = append(errs, field.Forbidden(at.Child(name), "cannot be set with tcp, because it applies only to "+
				"HTTP and TLS: drop it, or move it to another Connection"))
		}
	}
	forbid("hosts", len(spec.Hosts) > 0)
	forbid("allPublicHosts", spec.AllPublicHosts)
	forbid("transparent", spec.Transparent)
	forbid("port", spec.Port != v1alpha1.HTTPSPort)
	forbid("requests", len(spec.Requests) > 0)
	forbid("credentials", len(spec.Credentials) > 0)
	forbid("caBundle", spec.CABundle != "")
	forbid("browserSession", spec.BrowserSession != nil)
	forbid("perUser", spec.PerUser)
	if !spec.AllPublicHosts && spec.BrowserSession == nil { // these two change the defaults
		forbid("tls", spec.TLS == sandbox.TLSPassthrough)
		forbid("clientCredentials", spec.ClientCredentials == sandbox.ClientCredentialsKeep)
	}
	return errs
}

func notAnExactHost(host string) string {
	switch {
	case strings.HasPrefix(host, patterns.Wildcard):
		return "cannot be a wildcard, because plain TCP does not carry the host's name: list each host"
	case !patterns.IsHost(host):
		return "must be a DNS name in lower case, such as git.example.com: write no address, scheme, user or port"
	}
	return notAHost(host)
}
