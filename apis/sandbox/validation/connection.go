package validation

import (
	"cmp"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"golang.org/x/net/http/httpguts"
	"golang.org/x/net/publicsuffix"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1validation "k8s.io/apimachinery/pkg/apis/meta/v1/validation"
	utilvalidation "k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/patterns"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

const (
	// MaxCredentials is how many credentials a Connection may have.
	MaxCredentials = 8
	// maxConnectionSpec is how many bytes a Connection's spec may have without its caBundle. A Sandbox has a copy of most of it, for up to 16 Connections.
	maxConnectionSpec = 32 << 10
)

// framingHeaders say where a request goes or ends, so no credential may set them.
var framingHeaders = []string{"Connection", "Content-Length", "Expect", "Host", "Keep-Alive", "Te", "Trailer", "Transfer-Encoding", "Upgrade"}

// ValidateConnection checks a new Connection.
func ValidateConnection(c *sandbox.Connection) field.ErrorList {
	return append(validateMeta(&c.ObjectMeta, true, apivalidation.NameIsDNSSubdomain), validateConnectionSpec(c.Spec)...)
}

// ValidateConnectionUpdate checks a changed Connection, or its status. Errors that the stored one has too are ignored, because the list of public suffixes grows.
func ValidateConnectionUpdate(c, old *sandbox.Connection) field.ErrorList {
	return slices.Concat(validateMetaUpdate(&c.ObjectMeta, &old.ObjectMeta), NewErrors(validateConnectionSpec(old.Spec), validateConnectionSpec(c.Spec)),
		uncovered(metav1validation.ValidateConditions(c.Status.Conditions, field.NewPath("status", "conditions"))))
}

func validateConnectionSpec(spec sandbox.ConnectionSpec) field.ErrorList {
	at := field.NewPath("spec")
	errs := validateCABundle(spec.CABundle, at.Child("caBundle"))
	withoutBundle := spec
	withoutBundle.CABundle = ""
	if text, err := json.Marshal(withoutBundle); err != nil || len(text) > maxConnectionSpec {
		return append(errs, field.Forbidden(at, "must be at most 32 KiB, not counting its caBundle: split the Connection, or use patterns for hosts and paths"))
	}
	if len(spec.TCP) > 0 {
		return validateTCP(&spec, at)
	}
	if spec.AllPublicHosts {
		if conflicts := validateAllPublicHosts(&spec, at); len(conflicts) > 0 {
			return append(errs, conflicts...)
		}
	} else if len(spec.Hosts) == 0 {
		errs = append(errs, field.Required(at.Child("hosts"),
			"name at least one host, such as api.example.com, or set allPublicHosts or tcp"))
	}
	const unread = "cannot be set with tls: Passthrough, because the proxy then cannot read requests: drop one of the two"
	if spec.TLS == sandbox.TLSPassthrough && len(spec.Requests) > 0 {
		errs = append(errs, field.Forbidden(at.Child("requests"), unread))
	}
	switch {
	case len(spec.Credentials) == 0, len(spec.Credentials) > MaxCredentials: // the field's tag reports that
	case spec.BrowserSession != nil:
		errs = append(errs, field.Forbidden(at.Child("credentials"), "cannot be set with browserSession, where a person signs in: drop one of the two"))
	case spec.TLS == sandbox.TLSPassthrough:
		errs = append(errs, field.Forbidden(at.Child("credentials"), unread))
	case spec.ClientCredentials == sandbox.ClientCredentialsKeep:
		errs = append(errs, field.Forbidden(at.Child("credentials"), "cannot be set with clientCredentials: Keep: drop one of the two"))
	default:
		errs = append(errs, validateCredentials(&spec, at.Child("credentials"))...)
	}
	return slices.Concat(errs, validateHosts(spec.Hosts, at.Child("hosts")),
		validateRequests(spec.Requests, at.Child("requests")), validateEnvOfConnection(spec.Env, at.Child("env")),
		validateBrowserSession(&spec, at), validateTransparent(&spec, at.Child("transparent")))
}

func validateEnvOfConnection(env []sandbox.EnvVar, at *field.Path) field.ErrorList {
	var errs field.ErrorList
	for i, e := range env {
		if e.Name == v1alpha1.JavaVariable || slices.Contains(v1alpha1.BundleVariables, e.Name) {
			errs = append(errs, field.Forbidden(at.Index(i).Child("name"),
				e.Name+" makes the sandbox trust its egress proxy: drop it, and use caBundle"))
		}
	}
	return slices.Concat(errs, forbidVisibleGPUs(env, at), validateEnv(env, at))
}

func validateTransparent(spec *sandbox.ConnectionSpec, at *field.Path) field.ErrorList {
	var why string
	switch {
	case !spec.Transparent:
		return nil
	case !spec.AllPublicHosts:
		why = "applies only to allPublicHosts: for named hosts, set tls: Passthrough instead"
	case len(spec.Requests) > 0:
		why = "cannot be set with requests, because the proxy then does not read them all: drop one of the two"
	case spec.ClientCredentials == sandbox.ClientCredentialsRemove:
		why = "cannot be set with clientCredentials: Remove, because the proxy then does not read all requests: " +
			"drop one of the two"
	case spec.Port != v1alpha1.HTTPSPort:
		why = "applies only to the port 443: drop it, or drop port"
	default:
		return nil
	}
	return field.ErrorList{field.Forbidden(at, why)}
}

// validateAllPublicHosts refuses the fields that need named hosts.
func validateAllPublicHosts(spec *sandbox.ConnectionSpec, at *field.Path) field.ErrorList {
	var errs field.ErrorList
	if len(spec.Hosts) > 0 {
		errs = append(errs, field.Forbidden(at.Child("hosts"), "cannot be set with allPublicHosts: drop one of the two"))
	}
	if len(spec.Credentials) > 0 {
		errs = append(errs, field.Forbidden(at.Child("credentials"),
			"cannot be set with allPublicHosts, because any host would get them: put them into a Connection that names its hosts"))
	}
	if spec.BrowserSession != nil {
		errs = append(errs, field.Forbidden(at.Child("browserSession"),
			"cannot be set with allPublicHosts, because the session could be sent to any host: name the site's hosts"))
	} else if spec.TLS == sandbox.TLSPassthrough { // the default with a browser session
		errs = append(errs, field.Forbidden(at.Child("tls"),
			"cannot be Passthrough with allPublicHosts, because any name could then be used to reach a host that another Connection restricts: "+
				"name the hosts that need it"))
	}
	return errs
}

func validateHosts(hosts []string, at *field.Path) field.ErrorList {
	var errs field.ErrorList
	for i, host := range hosts {
		name, wildcard := strings.CutPrefix(host, patterns.Wildcard)
		switch why := notAHost(host); {
		case why != "":
			errs = append(errs, field.Invalid(at.Index(i), host, why))
		case wildcard && anybodyRegistersBelow(name):
			errs = append(errs, field.Invalid(at.Index(i), host, "anybody can register a name under this domain: list the individual hosts instead of a wildcard"))
		case slices.Index(hosts, host) < i:
			errs = append(errs, field.Duplicate(at.Index(i), host))
		}
	}
	return errs
}

func anybodyRegistersBelow(name string) bool {
	suffix, _ := publicsuffix.PublicSuffix("any." + name)
	return len(suffix) >= len(name)
}

func validateRequests(requests []sandbox.RequestRule, at *field.Path) field.ErrorList {
	var errs field.ErrorList
	for i, rule := range requests {
		if len(rule.Methods)+len(rule.Paths) == 0 {
			errs = append(errs, field.Required(at.Index(i), "name methods or paths: an empty entry would allow everything"))
		}
		if rule.WebSocket && len(rule.Methods) > 0 && !slices.Contains(rule.Methods, "GET") {
			errs = append(errs, field.Invalid(at.Index(i).Child("methods"), rule.Methods, "must include GET, because a WebSocket is opened with a GET request"))
		}
		for j, method := range rule.Methods {
			if !patterns.IsMethod(method) {
				errs = append(errs, field.Invalid(at.Index(i).Child("methods").Index(j), method, "must be a method in upper case, such as GET, and not TRACE, TRACK or CONNECT"))
			}
		}
		for j, pattern := range rule.Paths {
			err := patterns.CheckPath(pattern)
			if strings.ContainsAny(strings.TrimSuffix(pattern, "/*"), "*?#") {
				err = errors.New("must not contain a query, and may contain * only as its last segment")
			}
			if err != nil {
				errs = append(errs, field.Invalid(at.Index(i).Child("paths").Index(j), pattern, err.Error()+": write a path such as /v1/me or /v1/issues/*"))
			}
		}
	}
	return errs
}

func validateCredentials(spec *sandbox.ConnectionSpec, at *field.Path) field.ErrorList {
	var errs field.ErrorList
	taken := map[string][]string{} // the hosts that have a credential, by its header
	for i, c := range spec.Credentials {
		hostsAt := at.Index(i).Child("hosts")
		errs = slices.Concat(errs, validateCredential(c, at.Index(i)), validateHosts(c.Hosts, hostsAt))
		for j, host := range c.Hosts {
			if !patterns.Covers(spec.Hosts, host) {
				errs = append(errs, field.Invalid(hostsAt.Index(j), host, "is not among spec.hosts: add it there, or drop it here"))
			}
		}
		hosts, header := patterns.CredentialHosts(c.Hosts, spec.Hosts), http.CanonicalHeaderKey(cmp.Or(c.Header, "Authorization"))
		if len(hosts) == 0 && len(spec.Hosts) > 0 {
			errs = append(errs, field.Required(hostsAt, "a credential is sent to wildcard hosts (*.) only if it lists them: list the hosts that should receive it"))
		}
		if both := patterns.Common(taken[header], hosts); len(both) > 0 {
			errs = append(errs, field.Forbidden(at.Index(i), fmt.Sprintf("an earlier credential sets %s for %s too: give them different hosts", header, both[0])))
		}
		taken[header] = append(taken[header], hosts...)
	}
	return errs
}

func validateCredential(c sandbox.Credential, at *field.Path) field.ErrorList {
	errs := invalid(at.Child("secretRef", "name"), c.SecretRef.Name, utilvalidation.IsDNS1123Subdomain(c.SecretRef.Name))
	errs = append(errs, invalid(at.Child("secretRef", "key"), c.SecretRef.Key, utilvalidation.IsConfigMapKey(c.SecretRef.Key))...)
	switch username := at.Child("username"); {
	case c.Type != sandbox.CredentialBasic && c.Username != "":
		errs = append(errs, field.Forbidden(username, "applies only to the type Basic: drop it"))
	case c.Type == sandbox.CredentialBasic && (c.Username == "" || strings.Contains(c.Username, ":")):
		errs = append(errs, field.Invalid(username, c.Username, "the type Basic needs a user: name one, without a colon"))
	}
	switch header := at.Child("header"); {
	case c.Type != sandbox.CredentialHeader && c.Header != "":
		errs = append(errs, field.Forbidden(header, "applies only to the type Header: drop it"))
	case c.Type == sandbox.CredentialHeader && (!httpguts.ValidHeaderFieldName(c.Header) || slices.Contains(framingHeaders, http.CanonicalHeaderKey(c.Header))):
		errs = append(errs, field.Invalid(header, c.Header, "the type Header needs a header that HTTP does not use itself: name one such as X-Api-Key"))
	}
	return errs
}

// validateCABundle never quotes the value, in which somebody may have put a private key.
func validateCABundle(bundle string, at *field.Path) field.ErrorList {
	if bundle == "" || x509.NewCertPool().AppendCertsFromPEM([]byte(bundle)) && !strings.Contains(bundle, "PRIVATE KEY") {
		return nil
	}
	return field.ErrorList{field.Invalid(at, field.OmitValueType{},
		"must be PEM certificates without a private key: paste the text starting at -----BEGIN CERTIFICATE-----, not in base64")}
}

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
