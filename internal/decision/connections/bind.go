// Package connections decides which Connections a sandbox gets (bind.go), which browser sessions (sessions.go, enrolment.go), and what they
// allow it now (rules.go). It is pure, and never sees a credential.
package connections

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/patterns"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
)

// ProxyPrefix begins the name of every egress proxy.
const ProxyPrefix = "egress-"

// maxIgnored is how many ignored bindings a warning names.
const maxIgnored = 4

// Refusal says why a sandbox cannot have its Connections. It refuses an acquire, fails a claim, or keeps a pool empty.
type Refusal struct {
	Reason  metav1.StatusReason
	Message string
}

func refuse(reason metav1.StatusReason, format string, args ...any) *Refusal {
	return &Refusal{reason, fmt.Sprintf(format, args...)}
}

// IsRefusal says whether Bind or Sessions.Add refuses with this reason.
func IsRefusal(reason string) bool {
	return slices.Contains([]metav1.StatusReason{v1alpha1.StatusReasonConnectionNotFound, v1alpha1.StatusReasonConnectionRequired,
		v1alpha1.StatusReasonConnectionsConflict, v1alpha1.StatusReasonConnectionVariableReserved, v1alpha1.StatusReasonConnectionKindNotAccepted,
		v1alpha1.StatusReasonNotEnrolled, v1alpha1.StatusReasonUserNotVerified, v1alpha1.StatusReasonInvalidClass}, metav1.StatusReason(reason))
}

// Resolve gives the binding of each role of a class: the AgentRuntime's, else the ToolRegistry sandbox's. Bindings of
// other roles are ignored, so that one runtime serves several classes. The runtime has sandboxes enabled.
func Resolve(class *v1alpha1.SandboxClassSpec, runtime *omniav1alpha1.AgentRuntime, declared omniav1alpha1.RegistrySandbox) []v1alpha1.ConnectionBinding {
	all := slices.Concat(runtime.Spec.Sandbox.Connections, declared.Connections)
	var out []v1alpha1.ConnectionBinding
	for _, offered := range class.Connections {
		if i := slices.IndexFunc(all, func(b omniav1alpha1.ConnectionBinding) bool { return b.Role == offered.Role }); i >= 0 {
			out = append(out, v1alpha1.ConnectionBinding{Role: offered.Role, Connection: all[i].Connection})
		}
	}
	return out
}

// Ignored returns the warning for a claim whose class lacks the role of a binding; nil if it has them all, or does not exist.
func Ignored(class *v1alpha1.SandboxClassSpec, runtime *omniav1alpha1.AgentRuntime, declared omniav1alpha1.RegistrySandbox) *metav1.Condition {
	if class == nil {
		return nil
	}
	var ignored []string
	for _, b := range slices.Concat(runtime.Spec.Sandbox.Connections, declared.Connections) {
		offered := slices.ContainsFunc(class.Connections, func(c v1alpha1.ClassConnection) bool { return c.Role == b.Role })
		if !offered && len(ignored) < maxIgnored {
			ignored = append(ignored, fmt.Sprintf("Connection %.253q (role %.253q)", b.Connection, b.Role))
		}
	}
	if len(ignored) == 0 {
		return nil
	}
	return &metav1.Condition{
		Type: v1alpha1.ConditionConnectionsIgnored, Status: metav1.ConditionTrue, Reason: v1alpha1.ReasonRoleNotOffered,
		Message: "the sandbox cannot use " + strings.Join(ignored, ", ") + ", because its class does not offer the role: " +
			"add the role to the class's spec.connections, and use a new sandbox",
	}
}

// Finder gives a Connection of a sandbox's namespace; nil if there is none.
type Finder func(name string) *v1alpha1.Connection

// live gives a Connection unless it is being deleted: a finalizer must not delay a revocation.
func (find Finder) live(name string) *v1alpha1.Connection {
	if len(validation.IsDNS1123Subdomain(name)) > 0 {
		return nil
	}
	if c := find(name); c != nil && c.DeletionTimestamp == nil {
		return c
	}
	return nil
}

// Bind checks bindings against a class, and gives the egress of a new Sandbox; nil if no role is bound.
func Bind(class *v1alpha1.SandboxClassSpec, bindings []v1alpha1.ConnectionBinding, find Finder, seal keys.Seal) (*v1alpha1.SandboxEgress, *Refusal) {
	bound, refusal := boundTo(class, bindings, find)
	if len(bound) == 0 {
		return nil, refusal
	}
	if refusal := CheckNetwork(class, bound); refusal != nil {
		return nil, refusal
	}
	out := &v1alpha1.SandboxEgress{}
	for i, c := range bound {
		if refusal := cmp.Or(reserved(class, c), Conflict(bound[:i], c)); refusal != nil {
			return nil, refusal
		}
		out.Connections = append(out.Connections, v1alpha1.BoundConnection{Name: c.Name, UID: c.UID, ConnectionAccess: c.Spec.ConnectionAccess})
		out.Env = append(out.Env, c.Spec.Env...)
	}
	out.Proxy = proxyName(out.Connections, seal)
	out.CAFingerprint = keys.Fingerprint(&seal.ProxyKey(out.Proxy).PublicKey)
	return out, nil
}

// boundTo gives the Connections of a class's roles, each once and sorted by name.
func boundTo(class *v1alpha1.SandboxClassSpec, bindings []v1alpha1.ConnectionBinding, find Finder) ([]*v1alpha1.Connection, *Refusal) {
	const where = "in the AgentRuntime's spec.sandbox.connections"
	byName := map[string]*v1alpha1.Connection{}
	for _, offered := range class.Connections {
		i := slices.IndexFunc(bindings, func(b v1alpha1.ConnectionBinding) bool { return b.Role == offered.Role })
		switch {
		case i < 0 && offered.Required:
			return nil, refuse(v1alpha1.StatusReasonConnectionRequired, "the class requires a Connection for its role %q: bind one %s", offered.Role, where)
		case i < 0:
			continue
		}
		name := bindings[i].Connection
		if byName[name] = find.live(name); byName[name] == nil {
			return nil, refuse(v1alpha1.StatusReasonConnectionNotFound,
				"Connection %q, which is bound to the class's role %q, does not exist: create it, or bind another %s", name, offered.Role, where)
		}
	}
	return slices.SortedFunc(maps.Values(byName), func(a, b *v1alpha1.Connection) int { return cmp.Compare(a.Name, b.Name) }), nil
}

// Conflict refuses a Connection that a sandbox cannot have together with the others.
func Conflict(others []*v1alpha1.Connection, c *v1alpha1.Connection) *Refusal {
	for _, other := range others {
		if refusal := cmp.Or(besideAllHosts(other, c), besideAllHosts(c, other)); refusal != nil {
			return refusal
		}
		if refusal := cmp.Or(bypassedByTCP(other, c), bypassedByTCP(c, other)); refusal != nil {
			return refusal
		}
		if both := patterns.Common(other.Spec.Hosts, c.Spec.Hosts); len(both) > 0 {
			return refuse(v1alpha1.StatusReasonConnectionsConflict,
				"Connections %s and %s both name %s, so it is not clear whose rules and credentials apply: drop the host from one of them", other.Name, c.Name, both[0])
		}
		for _, e := range c.Spec.Env {
			if value, set := valueOf(other.Spec.Env, e.Name); set && value != e.Value {
				return refuse(v1alpha1.StatusReasonConnectionsConflict,
					"Connections %s and %s give %s different values: drop the variable from one of them", other.Name, c.Name, e.Name)
			}
		}
	}
	return nil
}

// besideAllHosts refuses what a sandbox may not have together with a Connection that allows all public hosts.
func besideAllHosts(all, other *v1alpha1.Connection) *Refusal {
	switch {
	case !all.Spec.AllPublicHosts:
	case other.Spec.AllPublicHosts:
		return refuse(v1alpha1.StatusReasonConnectionsConflict, "Connections %s and %s both allow all public hosts: bind only one of them", all.Name, other.Name)
	case other.Spec.BrowserSession != nil:
		return refuse(v1alpha1.StatusReasonConnectionsConflict,
			"Connection %s allows all public hosts, to which the sandbox could send the browser session of Connection %s: bind only one of them", all.Name, other.Name)
	}
	return nil
}

// proxyName is the same for Sandboxes with the same Connections. It changes with the seal, because the proxy's certificate authority does.
func proxyName(bound []v1alpha1.BoundConnection, seal keys.Seal) string {
	text, _ := json.Marshal(bound) // it has only texts and numbers
	return ProxyPrefix + nameDigits(seal.Derive("name of "+string(text)))
}
