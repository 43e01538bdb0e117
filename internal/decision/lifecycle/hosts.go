package lifecycle

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/connections"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
)

// A list of hosts is in no Sandbox's spec, so any free Sandbox will do. The list goes from the claim's status to the
// Sandbox's, and from there to the egress proxy. The proxy's confirmation comes back the same way.

// CurrentSettings is SettingsOf with the claim's current list of hosts.
func CurrentSettings(claim *v1alpha1.SandboxClaim) v1alpha1.SandboxSettings {
	settings := SettingsOf(&claim.Spec)
	settings.Hosts = claim.Hosts()
	return settings
}

// HostsRefusal returns why a sandbox of this class and egress cannot honour the list of hosts in its settings; empty
// if it can. A list is checked only when a caller sets it.
func HostsRefusal(class *v1alpha1.SandboxClassSpec, settings v1alpha1.SandboxSettings, egress *v1alpha1.SandboxEgress,
	find connections.Finder) string {
	list := settings.Hosts
	switch {
	case list == nil:
		return ""
	case class.ToolServer == nil:
		return "a list of hosts needs a class with toolServer: add toolServer: {} to the class"
	case settings.NoNetwork && len(list.Allow) > 0:
		return "a sandbox that is created without network can reach no hosts: create it with a list of hosts instead"
	case list.Restricts() && AllowsEgress(class) && !settings.NoNetwork:
		return bypassMessage(class)
	}
	var allowed rules.Set
	if egress != nil {
		allowed.Connections = connections.Rules(egress, find)
	}
	missing := slices.DeleteFunc(slices.Clone(list.Allow), func(pattern string) bool {
		return pattern == v1alpha1.AllHosts || allowed.AllowsAnyOf(pattern)
	})
	if len(missing) == 0 {
		return ""
	}
	return fmt.Sprintf("no Connection of the sandbox allows %s: remove that from the list of hosts, "+
		"or run kubectl sandbox allow and use a new sandbox", Clip(strings.Join(missing, ", "), 600))
}

func bypassMessage(class *v1alpha1.SandboxClassSpec) string {
	field := "egress.allowedServices"
	if class.Egress.DNS {
		field = "egress.dns"
	}
	return fmt.Sprintf("the class's %s bypasses the egress proxy, which enforces a list of hosts: "+
		"use a class without it", field)
}

// HostsUnconfirmed means that a Sandbox is not Ready until its list of hosts is in force. The cause may be empty.
func HostsUnconfirmed(cause string) Obstacle {
	cause = cmp.Or(cause, "the egress proxy has not confirmed the list of hosts yet")
	return Obstacle{v1alpha1.ReasonWaitingForEgressProxy, cause}
}

// NoteHosts records on a claim whether its Sandbox has its list of hosts in force. That stays true, because no later
// pod serves the claim without it.
func NoteHosts(claim *v1alpha1.SandboxClaim, s *v1alpha1.Sandbox) {
	if hosts := claim.Status.Hosts; hosts != nil && !hosts.InForce {
		noted := *hosts
		noted.InForce, noted.Message = hostsInForce(claim, s)
		claim.Status.Hosts = &noted
	}
}

func hostsInForce(claim *v1alpha1.SandboxClaim, s *v1alpha1.Sandbox) (inForce bool, whyNot string) {
	switch {
	case claim.Hosts().Restricts() && AllowsEgress(&s.Spec.Class): // the Sandbox was replaced while the list was set
		return false, bypassMessage(&s.Spec.Class)
	case claim.Status.Hosts == nil, s.Spec.Egress == nil, s.AtRest() && claim.Status.Phase != v1alpha1.PhaseBound:
		return true, ""
	case s.Status.Hosts == nil, s.Status.Hosts.Generation != claim.Status.Hosts.Generation:
		return false, ""
	}
	return s.Status.Hosts.InForce, s.Status.Hosts.Message
}

// AllowsEgress reports whether a class allows DNS or a Service.
func AllowsEgress(class *v1alpha1.SandboxClassSpec) bool {
	return class.Egress != nil && (class.Egress.DNS || len(class.Egress.AllowedServices) > 0)
}
