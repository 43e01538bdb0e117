package connections

import (
	"cmp"
	"slices"
	"strings"

	"golang.org/x/net/publicsuffix"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/patterns"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/agentapi"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/browsersession"
)

// EnrolmentRole is the role that an enrolment binds: the class's first with a session. It refuses a class that runs no
// enrolments, and one that is nil.
func EnrolmentRole(ref v1alpha1.ClassReference, class *v1alpha1.SandboxClassSpec) (string, *Refusal) {
	if class == nil {
		return "", refuse(v1alpha1.StatusReasonEnrolmentNotConfigured,
			"there is no %s %s for this namespace: ask an administrator for a class with enrolment, such as the sample browser-enrol, or name another", ref.Kind, ref.Name)
	}
	i := slices.IndexFunc(class.Connections, func(role v1alpha1.ClassConnection) bool { return role.Session != nil })
	switch {
	case class.Filesystem != nil && class.Filesystem.Workspace != nil:
		return "", refuse(v1alpha1.StatusReasonWorkspaceNotSupported, "class %s has a filesystem.workspace, and an enrolment has none: name another class", ref.Name)
	case class.Enrolment == nil, class.View == nil, i < 0:
		return "", refuse(v1alpha1.StatusReasonClassNotInteractive,
			"class %s does not support enrolments: name a class that has enrolment, view and a role with a session", ref.Name)
	}
	return class.Connections[i].Role, nil
}

// ToSignIn gives a Connection to which a person can sign in.
func ToSignIn(name string, find Finder) (*v1alpha1.Connection, *Refusal) {
	switch c := find.live(name); {
	case c == nil:
		return nil, refuse(v1alpha1.StatusReasonConnectionNotFound, "Connection %q does not exist: kubectl get connections lists those that do", name)
	case c.Spec.BrowserSession == nil:
		return nil, refuse(v1alpha1.StatusReasonConnectionKindNotAccepted,
			"Connection %s has no browserSession, so nobody can sign in to it: add browserSession, or name another Connection", name)
	default:
		return c, nil
	}
}

// Enrol gives the spec of the Sandbox in which a claim's person signs in.
func Enrol(claim *v1alpha1.SandboxClaimSpec, class *v1alpha1.SandboxClassSpec, find Finder, seal keys.Seal) (*v1alpha1.SandboxSpec, *Refusal) {
	role, ofClass := EnrolmentRole(claim.ClassRef, class)
	c, ofConnection := ToSignIn(claim.Enrolment.Connection, find)
	if refusal := cmp.Or(ofConnection, ofClass); refusal != nil {
		return nil, refusal
	}
	egress, refusal := Bind(class, []v1alpha1.ConnectionBinding{{Role: role, Connection: c.Name}}, find, seal)
	if refusal != nil {
		return nil, refusal
	}
	pages := c.Spec.BrowserSession
	args, refusal := render("enrolment.args", class.Enrolment.Args, map[string]string{
		"Connection": c.Name, "StartURL": cmp.Or(append([]string{pages.SignInURL}, pages.SignedOutURLs...)...),
		"StateDomains": strings.Join(registrableDomains(c.Spec.Hosts), ","), "MaxDuration": claim.Enrolment.MaxDuration.Duration.String(),
		"StateEndpoint": keys.PodEndpointURL + browsersession.StorePath, "TokenFile": browsersession.GrantDir + "/" + agentapi.TokenFile,
	})
	if refusal != nil {
		return nil, refusal
	}
	return &v1alpha1.SandboxSpec{ClassRef: claim.ClassRef, Class: *class, Egress: egress, Enrolment: &v1alpha1.SandboxEnrolment{Args: args}}, nil
}

func registrableDomains(hosts []string) []string {
	var out []string
	for _, host := range hosts {
		host = strings.TrimPrefix(host, patterns.Wildcard)
		domain, _ := publicsuffix.EffectiveTLDPlusOne(host) // a host that is a public suffix itself has none
		out = append(out, cmp.Or(domain, host))
	}
	slices.Sort(out)
	return slices.Compact(out)
}
