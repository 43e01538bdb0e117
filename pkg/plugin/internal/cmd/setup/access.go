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
	"github.com/altairalabs/omnia-sandboxes/pkg/connections"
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
	secret, username, header string
	port                     int32
	caFile                   string
	// tcp are the values of --tcp, and endpoints are the same after check.
	tcp       []string
	endpoints []v1alpha1.TCPEndpoint
}

func (a *access) addFlags(flags *pflag.FlagSet) {
	flags.BoolVar(&a.internet, "internet", false, "Allow all public hosts, without any credential")
	flags.BoolVar(&a.transparent, transparentFlag, false, "Let programs reach the allowed hosts without proxy "+
		"variables. With --internet, the proxy also leaves TLS unread where no rule needs it")
	flags.StringVar(&a.secret, "secret", "",
		"Send the credential in the Secret `NAME[:KEY]` to the hosts as a bearer token. The default key is token")
	flags.StringVar(&a.username, "username", "",
		"Send the credential as this user's password instead, as git and package indexes expect")
	flags.StringVar(&a.header, "header", "",
		"Send the credential as the value of this header instead, such as X-Api-Key")
	flags.Int32Var(&a.port, "port", 0, "The TLS port of the hosts, if it is not 443")
	flags.StringSliceVar(&a.tcp, "tcp", nil, "Allow plain TCP to `HOST:PORT`, for SSH, databases and other protocols. "+
		"It needs a transparent network. Repeat the flag for each host and port")
	flags.StringVar(&a.caFile, "ca-file", "",
		"A PEM file with the hosts' certificate authority, if they use a private one")
}

// check refuses flags that do not go together, and puts the hosts into their usual form.
func (a *access) check() (err error) {
	switch {
	case a.secret == "" && a.username+a.header != "":
		return errors.New("--username and --header say how a credential is sent: name its Secret with --secret")
	case a.username != "" && a.header != "":
		return errors.New("give either --username or --header")
	case len(a.hosts) == 0 && a.hasSettings():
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
	return err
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

// checkTogether refuses the Connections of a class if they would make every acquire fail.
func checkTogether(class *v1alpha1.SandboxClassSpec, bound, wanted []*v1alpha1.Connection) error {
	all := slices.DeleteFunc(slices.Clone(bound), func(other *v1alpha1.Connection) bool {
		return slices.ContainsFunc(wanted, func(c *v1alpha1.Connection) bool { return c.Name == other.Name })
	})
	for _, c := range wanted {
		c = defaulted(c)
		if refusal := connections.Conflict(all, c); refusal != nil {
			return errors.New(refusal.Message)
		}
		all = append(all, c)
	}
	if refusal := connections.CheckNetwork(class, all); refusal != nil {
		return errors.New(refusal.Message)
	}
	return nil
}

func (a *access) allowsAny() bool { return a.internet || len(a.hosts)+len(a.tcp) > 0 }

func (a *access) hasSettings() bool { return a.secret != "" || a.port != 0 || a.caFile != "" }

// connections returns one Connection each for the hosts, for plain TCP and for all public hosts, as far as they were
// asked for. Their names begin with the runtime's, so that no other runtime gets a credential by accident. name, unless
// it is empty, is that of the first.
func (a *access) connections(runtime, name string) ([]*v1alpha1.Connection, error) {
	var out []*v1alpha1.Connection
	add := func(suffix string, spec v1alpha1.ConnectionSpec) {
		out = append(out, &v1alpha1.Connection{
			TypeMeta:   metav1.TypeMeta{APIVersion: v1alpha1.SchemeGroupVersion.String(), Kind: "Connection"},
			ObjectMeta: metav1.ObjectMeta{Name: runtime + "-" + suffix}, Spec: spec,
		})
	}
	if len(a.hosts) > 0 {
		spec, err := a.hostsSpec()
		if err != nil {
			return nil, err
		}
		add(strings.Replace(a.hosts[0], patterns.Wildcard, "any.", 1), spec)
	}
	if len(a.endpoints) > 0 {
		first := a.endpoints[0]
		plain := v1alpha1.ConnectionAccess{TCP: a.endpoints}
		add(fmt.Sprintf("%s-%d", first.Host, first.Port), v1alpha1.ConnectionSpec{ConnectionAccess: plain})
	}
	if a.internet {
		all := v1alpha1.ConnectionAccess{AllPublicHosts: true, Transparent: a.transparent}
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

func (a *access) hostsSpec() (v1alpha1.ConnectionSpec, error) {
	spec := v1alpha1.ConnectionSpec{ConnectionAccess: v1alpha1.ConnectionAccess{Hosts: a.hosts, Port: a.port}}
	if a.caFile != "" {
		bundle, err := os.ReadFile(a.caFile)
		if err != nil {
			return spec, fmt.Errorf("reading --ca-file: %w", err)
		}
		if len(bundle) == 0 {
			return spec, fmt.Errorf("--ca-file %s is empty: give a file with PEM certificates", a.caFile)
		}
		spec.CABundle = string(bundle)
	}
	if a.secret == "" {
		return spec, nil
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
	return spec, nil
}

// validateConnection finds what the server would refuse, so that init does not apply half of its objects.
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
