package options

import (
	"cmp"
	"fmt"
	"net/url"
	"time"

	"github.com/spf13/pflag"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/server/broker"
)

// minTokenTTL leaves two minutes after a renewal at 80%. The kubelet shows a changed Secret within 90 seconds.
const minTokenTTL, maxTokenTTL = 10 * time.Minute, 24 * time.Hour

// Sessions are the options of AgentSessions. The help of their flags describes them.
type Sessions struct {
	DefaultTTL, TokenTTL       time.Duration
	Audience, TrustDomain      string
	BrokerURL, BrokerTokenFile string
	AttestURL, AttestPodURL    string
	UsageURL, UsageTokenFile   string
}

func DefaultSessions() Sessions {
	return Sessions{
		DefaultTTL: time.Hour, TokenTTL: 15 * time.Minute, Audience: "omnia-gateway", TrustDomain: "cluster.local", UsageTokenFile: "/var/run/secrets/omnia/usage/token",
	}
}

func (o *Sessions) AddFlags(fs *pflag.FlagSet) {
	fs.DurationVar(&o.DefaultTTL, "default-session-ttl", o.DefaultTTL, "How long an AgentSession without a ttl may live once it is admitted: 1m to 720h.")
	fs.DurationVar(&o.TokenTTL, "session-token-ttl", o.TokenTTL, "How long a session's token is valid: 10m to 24h. A new token is minted after 80% of this time.")
	fs.StringVar(&o.Audience, "session-token-audience", o.Audience, "Audience of the tokens that this server mints.")
	fs.StringVar(&o.TrustDomain, "trust-domain", o.TrustDomain, "Trust domain in the SPIFFE IDs of session tokens.")
	fs.StringVar(&o.BrokerURL, "broker-url", o.BrokerURL, "URL of a broker that mints the tokens of sessions in place of this server.")
	fs.StringVar(&o.BrokerTokenFile, "broker-token-file", o.BrokerTokenFile,
		"File with the bearer token for --broker-url and for the attestation service. It is read at each call.")
	fs.StringVar(&o.AttestURL, "attest-url", o.AttestURL, "URL of the attestation service, for TrustTiers with attestation. It needs --broker-url.")
	fs.StringVar(&o.AttestPodURL, "attest-pod-url", o.AttestPodURL,
		"URL at which pods reach the attestation service. Its host must be <service>.<namespace>.svc. Defaults to --attest-url.")
	fs.StringVar(&o.UsageURL, "usage-report-url", o.UsageURL, "URL to which the usage of each session is posted once it has ended.")
	fs.StringVar(&o.UsageTokenFile, "usage-token-file", o.UsageTokenFile, "File with the bearer token for --usage-report-url. If empty, none is sent.")
}

func (o *Sessions) Validate() []error {
	var errs []error
	require := func(holds bool, format string, args ...any) {
		if !holds {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}
	require(o.DefaultTTL >= v1alpha1.MinSessionTTL && o.DefaultTTL <= v1alpha1.MaxSessionTTL,
		"--default-session-ttl is %s: it must be between 1m and 720h", o.DefaultTTL)
	require(o.TokenTTL >= minTokenTTL && o.TokenTTL <= maxTokenTTL, "--session-token-ttl is %s: it must be between 10m and 24h", o.TokenTTL)
	require(o.Audience != "" && o.Audience != hostobjects.Audience,
		"--session-token-audience is %q: name the gateway or the tools that accept the tokens", o.Audience)
	err := broker.ValidateTrustDomain(o.TrustDomain)
	require(err == nil, "--trust-domain: %w", err)
	for _, flag := range [][2]string{{"broker-url", o.BrokerURL}, {"attest-url", o.AttestURL}, {"usage-report-url", o.UsageURL}} {
		require(flag[1] == "" || isURL(flag[1]), "--%s is %q: give a URL that begins with https:// or http://", flag[0], flag[1])
	}
	require(o.BrokerURL != "" || o.AttestURL+o.BrokerTokenFile == "", "--attest-url and --broker-token-file need --broker-url: this server's own broker would see each token")
	require(o.AttestURL != "" || o.AttestPodURL == "", "--attest-pod-url needs --attest-url: set that too")
	host, _, ok := v1alpha1.HostOf(cmp.Or(o.AttestPodURL, o.AttestURL))
	service, _ := v1alpha1.ServiceOf(host, "")
	require(o.AttestURL == "" || ok && service.Namespace != "", "pods cannot reach the attestation service: give --attest-pod-url a URL such as http://attest.attestation.svc:8080")
	return errs
}

func isURL(text string) bool {
	u, err := url.Parse(text)
	return err == nil && u.Host != "" && (u.Scheme == "https" || u.Scheme == "http")
}
