package agentsession

import (
	"fmt"
	"strings"

	"github.com/distribution/reference"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/patterns"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// ViolationSeparator stands between two violations in the message of the condition SovereigntyViolation.
const ViolationSeparator = "; "

func (g Governance) enforces() bool { return g.Policy.Spec.Mode != v1alpha1.SovereigntyAudit }

// violations names all that the policy does not allow; empty if there is nothing.
func (g Governance) violations() string {
	if g.Policy == nil {
		return ""
	}
	var out []string
	agent, policy, jurisdiction := &g.Agent.Spec, &g.Policy.Spec, g.Tier.Spec.Jurisdiction
	check := func(what, field string, list []string, matches func(string) bool) {
		if !allows(list, matches) {
			out = append(out, fmt.Sprintf("%s is not among the allowed %s", what, field))
		}
	}
	checkHost := func(of, url, field string, list []string) {
		host, _, _ := v1alpha1.HostOf(url)
		if service, ok := v1alpha1.ServiceOf(host, g.Agent.Namespace); ok {
			host = service.Name + "." + service.Namespace + ".svc"
		}
		check(fmt.Sprintf("host %s of %s", host, of), field, list, func(pattern string) bool { return patterns.Covers([]string{pattern}, host) })
	}
	check("image "+agent.Image, "images", policy.Images, func(prefix string) bool { return inRepository(agent.Image, prefix) })
	check(fmt.Sprintf("jurisdiction %q of TrustTier %s", jurisdiction, g.Tier.Name), "jurisdictions", policy.Jurisdictions, func(one string) bool { return one == jurisdiction })
	if agent.Model != nil {
		checkHost("the model", agent.Model.Endpoint, "modelHosts", policy.ModelHosts)
	}
	for _, tool := range agent.Tools {
		checkHost("tool "+tool.Name, tool.URL, "toolHosts", policy.ToolHosts)
	}
	return strings.Join(out, ViolationSeparator)
}

// inRepository compares whole segments of the names as the kubelet completes them. A single word is an image, as it is in a pod.
func inRepository(image, prefix string) bool {
	const below = "/a/b" // with it, a registry's host is not taken for an image
	if strings.ContainsAny(prefix, "./:") {
		prefix = strings.TrimSuffix(prefix, "/") + below
	}
	named, err := reference.ParseNormalizedNamed(image)
	allowed, prefixErr := reference.ParseNormalizedNamed(prefix)
	return err == nil && prefixErr == nil && strings.HasPrefix(named.Name()+"/", strings.TrimSuffix(allowed.Name(), below)+"/")
}
