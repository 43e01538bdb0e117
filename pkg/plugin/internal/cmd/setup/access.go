package setup

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/patterns"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
)

const (
	transparentFlag = "transparent-network"
	// internetSuffix follows the runtime's name in that of its Connection to all public hosts.
	internetSuffix = "internet"
)

// access is what allow and init are told about hosts outside the cluster.
type access struct {
	hosts                    []string
	internet, transparent    bool
	ownCredentials           bool
	secret, username, header string
	port                     int32
	caFile                   string
	api                      modelAPI
	// tcp are the values of --tcp, and endpoints are the same after check.
	tcp       []string
	endpoints []v1alpha1.TCPEndpoint
	flags     *pflag.FlagSet
}

func (a *access) addFlags(flags *pflag.FlagSet) {
	a.flags = flags
	flags.BoolVar(&a.internet, "internet", false, "Allow all public hosts, without any credential")
	flags.BoolVar(&a.transparent, transparentFlag, false, "Let programs reach the allowed hosts without proxy "+
		"variables. It is on unless the class has turned it off")
	flags.StringVar(&a.secret, "secret", "",
		"Send the credential in the Secret `NAME[:KEY]` to the hosts as a bearer token. The default key is token")
	flags.StringVar(&a.username, "username", "",
		"Send the credential as this user's password instead, as git and package indexes expect")
	flags.StringVar(&a.header, "header", "",
		"Send the credential as the value of this header instead, such as X-Api-Key")
	flags.BoolVar(&a.ownCredentials, "own-credentials", false, "Pass on the credentials and cookies that the sandbox "+
		"itself sends to the hosts. It can then use anybody's account there")
	flags.Int32Var(&a.port, "port", 0, "The TLS port of the hosts, if it is not 443")
	flags.StringSliceVar(&a.tcp, "tcp", nil, "Allow plain TCP to `HOST:PORT`, for SSH, databases and other protocols. "+
		"Repeat the flag for each host and port")
	flags.StringVar(&a.caFile, "ca-file", "",
		"A PEM file with the hosts' certificate authority, if they use a private one")
	a.api.addFlags(flags)
}

// check refuses flags that do not go together, and puts the hosts into their usual form.
func (a *access) check() (err error) {
	switch {
	case a.secret == "" && a.username+a.header != "":
		return errors.New("--username and --header say how a credential is sent: name its Secret with --secret")
	case a.username != "" && a.header != "":
		return errors.New("give either --username or --header")
	case a.ownCredentials && a.secret != "":
		return errors.New("give either --secret or --own-credentials")
	case a.ownCredentials && len(a.hosts) == 0:
		return errors.New("--own-credentials applies to named hosts, and --internet does not need it: name at least one")
	case a.api.name != "" && a.secret != "":
		return errors.New("--secret is for the other hosts, and cannot be combined with --api: name the API's key " +
			"with --api-secret, and add hosts with a credential afterwards, with kubectl sandbox allow")
	case len(a.hosts) == 0 && a.hasSettings() && (a.api.name == "" || a.port != 0):
		return errors.New("--secret, --port and --ca-file apply to named hosts, and not to --internet or --tcp: " +
			"name at least one")
	case a.port < 0 || a.port > 65535:
		return fmt.Errorf("--port is %d: give one from 1 to 65535", a.port)
	}
	var hosts []string
	for _, host := range a.hosts {
		if host = strings.ToLower(strings.TrimSpace(host)); !slices.Contains(hosts, host) {
			hosts = append(hosts, host)
		}
	}
	a.hosts = hosts
	a.endpoints, err = parseEndpoints(a.tcp)
	return cmp.Or(err, a.api.check())
}

// parseEndpoints reads the values of --tcp. The server's validation checks their hosts.
func parseEndpoints(values []string) ([]v1alpha1.TCPEndpoint, error) {
	var out []v1alpha1.TCPEndpoint
	for _, value := range values {
		host, digits, _ := strings.Cut(strings.TrimSpace(value), ":")
		port, err := strconv.ParseUint(digits, 10, 16)
		if err != nil || port == 0 {
			return nil, fmt.Errorf("--tcp is %q: write a host name and a port from 1 to 65535, "+
				"such as git.example.com:22", value)
		}
		endpoint := v1alpha1.TCPEndpoint{Host: strings.ToLower(host), Port: int32(port)}
		if !slices.Contains(out, endpoint) {
			out = append(out, endpoint)
		}
	}
	return out, nil
}

func (a *access) allowsAny() bool {
	return a.internet || a.api.name != "" || len(a.hosts)+len(a.tcp) > 0
}

func (a *access) hasSettings() bool { return a.secret != "" || a.port != 0 || a.caFile != "" }

// connections returns one Connection each for the hosts, a model's API, plain TCP and all public hosts, as far as they
// were asked for. Their names begin with the runtime's, so that no other runtime gets a credential by accident. name,
// unless it is empty, is that of the first.
func (a *access) connections(runtime, name string, transparent bool) ([]*v1alpha1.Connection, error) {
	bundle, err := a.caBundle()
	if err != nil {
		return nil, err
	}
	var out []*v1alpha1.Connection
	add := func(suffix string, spec v1alpha1.ConnectionSpec) {
		out = append(out, &v1alpha1.Connection{
			ObjectMeta: metav1.ObjectMeta{Name: runtime + "-" + suffix}, Spec: spec,
		})
	}
	if len(a.hosts) > 0 {
		add(strings.Replace(a.hosts[0], patterns.Wildcard, "any.", 1), a.hostsSpec(bundle))
	}
	if a.api.name != "" {
		spec, err := a.api.spec(runtime)
		if err != nil {
			return nil, err
		}
		spec.CABundle = bundle
		add(a.api.name, spec)
	}
	if len(a.endpoints) > 0 {
		first := a.endpoints[0]
		plain := v1alpha1.ConnectionAccess{TCP: a.endpoints}
		add(fmt.Sprintf("%s-%d", first.Host, first.Port), v1alpha1.ConnectionSpec{ConnectionAccess: plain})
	}
	if a.internet {
		all := v1alpha1.ConnectionAccess{AllPublicHosts: true, Transparent: transparent}
		add(internetSuffix, v1alpha1.ConnectionSpec{ConnectionAccess: all})
	}
	if len(out) > 0 {
		out[0].Name = cmp.Or(name, out[0].Name)
	}
	for _, c := range out {
		if err := validateConnection(c); err != nil {
			return nil, err
		}
	}
	return out, nil
}

func (a *access) caBundle() (string, error) {
	if a.caFile == "" {
		return "", nil
	}
	bundle, err := os.ReadFile(a.caFile)
	if err != nil {
		return "", fmt.Errorf("reading --ca-file: %w", err)
	}
	if len(bundle) == 0 {
		return "", fmt.Errorf("--ca-file %s is empty: give a file with PEM certificates", a.caFile)
	}
	return string(bundle), nil
}

func (a *access) hostsSpec(caBundle string) v1alpha1.ConnectionSpec {
	spec := v1alpha1.ConnectionSpec{ConnectionAccess: v1alpha1.ConnectionAccess{Hosts: a.hosts, Port: a.port}}
	spec.CABundle = caBundle
	if a.ownCredentials {
		spec.ClientCredentials = v1alpha1.ClientCredentialsKeep
	}
	if a.secret == "" {
		return spec
	}
	name, key, _ := strings.Cut(a.secret, ":")
	credential := v1alpha1.Credential{
		Type: v1alpha1.CredentialBearer, SecretRef: v1alpha1.SecretKeyReference{Name: name, Key: cmp.Or(key, "token")},
		Username: a.username, Header: a.header, Hosts: a.hosts,
	}
	switch {
	case a.username != "":
		credential.Type = v1alpha1.CredentialBasic
	case a.header != "":
		credential.Type = v1alpha1.CredentialHeader
	}
	spec.Credentials = []v1alpha1.Credential{credential}
	return spec
}

// validateConnection finds what the server would refuse, so that init does not print it.
func validateConnection(c *v1alpha1.Connection) error {
	internal := &sandbox.Connection{}
	if err := v1alpha1.Convert_v1alpha1_Connection_To_sandbox_Connection(defaulted(c), internal, nil); err != nil {
		return err
	}
	internal.Namespace = metav1.NamespaceDefault
	errs := validation.ValidateConnection(internal)
	if len(errs) == 0 {
		return nil
	}
	// The name is made of a host, so a fault of the host says more.
	first := errs[0]
	i := slices.IndexFunc(errs, func(err *field.Error) bool { return strings.HasPrefix(err.Field, "spec.") })
	if i >= 0 {
		first = errs[i]
	}
	return fmt.Errorf("the Connection would be invalid: %w", first)
}

// defaulted returns a copy of a Connection as the server would store it.
func defaulted(c *v1alpha1.Connection) *v1alpha1.Connection {
	c = c.DeepCopy()
	v1alpha1.SetObjectDefaults_Connection(c)
	return c
}
