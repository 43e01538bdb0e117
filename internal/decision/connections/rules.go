package connections

import (
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/patterns"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
)

// Rules gives what a proxy allows now: what its Connections allowed when they were bound, and still allow. The credentials are those that they name now.
func Rules(egress *v1alpha1.SandboxEgress, find Finder) []rules.Connection {
	var out []rules.Connection
	var live []*v1alpha1.Connection
	named := Hosts(egress) // also those of a Connection that is gone, or else deleting it would lift its rules
	for _, bound := range egress.Connections {
		if c := find.live(bound.Name); c != nil && c.UID == bound.UID {
			live = append(live, c)
			out = append(out, narrowed(&bound.ConnectionAccess, c))
			if !bound.AllPublicHosts {
				named = append(named, c.Spec.Hosts...)
			}
		}
	}
	slices.Sort(named)
	named = slices.Compact(named)
	for i := range out {
		out[i].TCP = withoutBypasses(out[i].TCP, live)
		if out[i].AllPublicHosts {
			out[i].Except = named
			out[i].PassthroughUnlessListed = out[i].PlainHTTP && !needsInspection(out, len(egress.Connections))
		}
	}
	return out
}

// needsInspection reports whether a tunnel to any public host could bypass another Connection, because a request
// inside it can name another site of the same server. A Connection that was bound and is gone allows nothing.
func needsInspection(live []rules.Connection, bound int) bool {
	return len(live) < bound || slices.ContainsFunc(live, func(c rules.Connection) bool {
		return len(c.BoundRequests)+len(c.Requests)+len(c.Credentials) > 0
	})
}

func narrowed(then *v1alpha1.ConnectionAccess, c *v1alpha1.Connection) rules.Connection {
	now := &c.Spec
	out := rules.Connection{
		Name: c.Name, Generation: c.Generation, Port: int(then.Port), CABundle: now.CABundle,
		Passthrough:           then.TLS == v1alpha1.TLSPassthrough && now.TLS == v1alpha1.TLSPassthrough,
		KeepClientCredentials: keepsClientCredentials(then) && keepsClientCredentials(&now.ConnectionAccess),
		BoundRequests:         requests(then.Requests), Requests: requests(now.Requests),
		TCP: commonTCP(then.TCP, now.TCP),
	}
	if then.Port == now.Port {
		out.Hosts = patterns.Common(then.Hosts, now.Hosts)
		out.AllPublicHosts = then.AllPublicHosts && now.AllPublicHosts
		out.PlainHTTP = then.Transparent && now.Transparent
	}
	for _, credential := range now.Credentials {
		out.Credentials = append(out.Credentials, rules.Credential{
			Hosts:     patterns.CredentialHosts(credential.Hosts, now.Hosts),
			Injection: rules.Injection{Secret: rules.Secret(credential.SecretRef), Header: credential.Header, Username: credential.Username},
		})
	}
	return out
}

func keepsClientCredentials(access *v1alpha1.ConnectionAccess) bool {
	return access.TLS == v1alpha1.TLSPassthrough || access.ClientCredentials == v1alpha1.ClientCredentialsKeep
}

func requests(list []v1alpha1.RequestRule) []rules.Request {
	var out []rules.Request
	for _, rule := range list {
		out = append(out, rules.Request(rule))
	}
	return out
}

// Hosts returns the hosts of all bound Connections, without those of plain TCP.
func Hosts(egress *v1alpha1.SandboxEgress) []string {
	var out []string
	for _, bound := range egress.Connections {
		out = append(out, bound.Hosts...)
	}
	return out
}

// AllowsAllHosts reports whether one of the bound Connections allows all public hosts.
func AllowsAllHosts(egress *v1alpha1.SandboxEgress) bool {
	return slices.ContainsFunc(egress.Connections, func(bound v1alpha1.BoundConnection) bool { return bound.AllPublicHosts })
}

// Ready gives the Ready condition of a Connection whose proxy misses these Secrets.
func Ready(c *rules.Connection, missing []rules.Secret) metav1.Condition {
	out := metav1.Condition{Type: v1alpha1.ConditionReady, Status: metav1.ConditionTrue, ObservedGeneration: c.Generation,
		Reason: v1alpha1.ReasonAvailable, Message: "its egress proxy has all that it needs"}
	var messages []string
	for _, credential := range c.Credentials {
		if slices.Contains(missing, credential.Secret) {
			messages = append(messages, credential.Secret.Missing())
		}
	}
	if len(messages) > 0 {
		out.Status, out.Reason, out.Message = metav1.ConditionFalse, v1alpha1.ReasonCredentialMissing, strings.Join(slices.Compact(messages), "; ")
	}
	return out
}

// ListID identifies a Sandbox's list of hosts to its proxy. It is empty while the Sandbox has none.
func ListID(s *v1alpha1.Sandbox) string {
	if s.Spec.ClaimRef == nil || s.Status.Hosts == nil {
		return ""
	}
	return fmt.Sprintf("%s/%d", s.Spec.ClaimRef.UID, s.Status.Hosts.Generation)
}
