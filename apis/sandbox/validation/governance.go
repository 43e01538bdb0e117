package validation

import (
	"slices"
	"strings"
	"time"

	"github.com/distribution/reference"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilvalidation "k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/patterns"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

const (
	// MaxAgentSpec is how many bytes an Agent's spec may have. Each of its sessions has a copy.
	MaxAgentSpec   = 32 << 10
	minIdleTimeout = 10 * time.Second
)

// ValidateGoverningMeta checks the metadata of an Agent, a TrustTier, a SovereigntyPolicy or an AgentRevocation. old is nil for a new one.
func ValidateGoverningMeta(meta, old *metav1.ObjectMeta, namespaced bool, spec any) field.ErrorList {
	if old == nil {
		return append(validateMeta(meta, namespaced, apivalidation.NameIsDNSLabel), validateMetaSize(meta, nil, spec)...)
	}
	return append(validateMetaUpdate(meta, old), validateMetaSize(meta, old, spec)...)
}

// ValidateAgent checks an Agent's spec.
func ValidateAgent(agent *sandbox.Agent) field.ErrorList {
	spec, at := &agent.Spec, field.NewPath("spec")
	if len(encoded(spec)) > MaxAgentSpec {
		return field.ErrorList{field.Forbidden(at, "must be at most 32 KiB: put long texts into the image, or into a session's input")}
	}
	class := &sandbox.SandboxClassSpec{
		Image: spec.Image, ImagePullPolicy: spec.ImagePullPolicy, ImagePullSecrets: spec.ImagePullSecrets, Resources: spec.Resources, Trusted: true,
	}
	errs := slices.Concat(validateImage(class, at), validateAgentEnv(spec.Env, at.Child("env")), validateResources(class, at.Child("resources")),
		validateFilesystem(spec.Filesystem, at.Child("filesystem")), validateAgentVolumes(spec.Filesystem, at.Child("filesystem")),
		validateLabel(spec.TrustTierRef.Name, "name the TrustTier that says how the agent is isolated", at.Child("trustTierRef", "name")),
		validateModelAndTools(spec, at), validateScopes(spec.Scopes, "", at.Child("scopes")), validateTTL(spec.MaxSessionTTL, at.Child("maxSessionTTL")))
	if limits := spec.Resources.Limits; limits.Cpu().IsZero() || limits.Memory().IsZero() {
		errs = append(errs, field.Required(at.Child("resources", "limits"), "limit both cpu and memory"))
	}
	if idle := spec.IdleTimeout; idle != nil && idle.Duration != 0 && idle.Duration < minIdleTimeout {
		errs = append(errs, field.Invalid(at.Child("idleTimeout"), idle.Duration.String(), "must be at least 10s, or 0s to disable it"))
	}
	if v1alpha1.AgentBootstrap(spec.Bootstrap) == v1alpha1.BootstrapWrapper && len(spec.Command) == 0 {
		errs = append(errs, field.Required(at.Child("command"), "the wrapper cannot know the image's entrypoint: set the command that it should start"))
	}
	return errs
}

// validateAgentVolumes refuses volumes that are in the way of the server's.
func validateAgentVolumes(fs *sandbox.Filesystem, at *field.Path) field.ErrorList {
	return validateNotReserved(fs, "is reserved for the files of the session: choose another", at,
		[]string{v1alpha1.ToolsVolume, v1alpha1.IdentityVolume, v1alpha1.SessionVolume, v1alpha1.InputVolume}, []string{v1alpha1.ToolsPath, "/var/run/omnia", "/run/omnia"})
}

func validateModelAndTools(spec *sandbox.AgentSpec, at *field.Path) field.ErrorList {
	var errs field.ErrorList
	if model := spec.Model; model != nil {
		errs = validateURL(model.Endpoint, at.Child("model", "endpoint"))
		if model.Route == "" || !scope.MatchString(v1alpha1.ModelScope(model.Route)) {
			errs = append(errs, field.Invalid(at.Child("model", "route"), model.Route, "becomes the scope models:<route>, which "+scopeFormat))
		}
	}
	for i, tool := range spec.Tools {
		one := at.Child("tools").Index(i)
		errs = slices.Concat(errs, validateLabel(tool.Name, "name the tool", one.Child("name")), validateURL(tool.URL, one.Child("url")))
		if slices.ContainsFunc(spec.Tools[:i], func(other sandbox.AgentTool) bool { return other.Name == tool.Name }) {
			errs = append(errs, field.Duplicate(one.Child("name"), tool.Name))
		}
	}
	return errs
}

// validateURL never quotes the value, in which somebody may have put a password.
func validateURL(text string, at *field.Path) field.ErrorList {
	if _, _, ok := v1alpha1.HostOf(text); ok {
		return nil
	}
	return field.ErrorList{field.Invalid(at, field.OmitValueType{}, "must be a URL such as http://search.tools.svc:8080, with its host in lower case and without a password")}
}

// ValidateTrustTier checks a tier's spec.
func ValidateTrustTier(tier *sandbox.TrustTier) field.ErrorList {
	spec, at := &tier.Spec, field.NewPath("spec")
	return slices.Concat(validatePlacement(&sandbox.SandboxClassSpec{NodeSelector: spec.NodeSelector, Tolerations: spec.Tolerations}, at),
		validateTTL(spec.MaxSessionTTL, at.Child("maxSessionTTL")), validateScopes(spec.Scopes, "*", at.Child("scopes")))
}

// ValidateSovereigntyPolicy checks a policy's name and spec.
func ValidateSovereigntyPolicy(policy *sandbox.SovereigntyPolicy) field.ErrorList {
	var errs field.ErrorList
	if policy.Name != v1alpha1.SovereigntyPolicyName {
		errs = append(errs, field.Invalid(field.NewPath("metadata", "name"), policy.Name,
			"must be default, because only the SovereigntyPolicy with that name is applied"))
	}
	each := func(name string, list []string, remedy string, valid func(string) bool) {
		for i, one := range list {
			if !valid(one) {
				errs = append(errs, field.Invalid(field.NewPath("spec", name).Index(i), one, remedy))
			}
		}
	}
	const host = "must be a host in lower case, such as llm.example.com or *.example.com: write no scheme, port or path"
	isHost := func(text string) bool {
		return len(utilvalidation.IsDNS1123Subdomain(strings.TrimPrefix(text, patterns.Wildcard))) == 0
	}
	each("modelHosts", policy.Spec.ModelHosts, host, isHost)
	each("toolHosts", policy.Spec.ToolHosts, host, isHost)
	each("jurisdictions", policy.Spec.Jurisdictions, "is empty: drop it", func(text string) bool { return text != "" })
	each("images", policy.Spec.Images, "must be a registry or a repository, such as registry.example.com/agents: write no tag, digest or *", func(text string) bool {
		_, err := reference.ParseNormalizedNamed(strings.TrimSuffix(text, "/") + "/below")
		return err == nil
	})
	return errs
}

// ValidateAgentRevocation refuses a revocation that can match nothing, because its writer would believe that agents were stopped.
func ValidateAgentRevocation(revocation *sandbox.AgentRevocation) field.ErrorList {
	match, at := revocation.Spec.Match, field.NewPath("spec", "match")
	if match == (sandbox.RevocationMatch{}) {
		return field.ErrorList{field.Required(at, "set at least one of namespace, agent, user, trustTier and session")}
	}
	var errs field.ErrorList
	for name, value := range map[string]string{"namespace": match.Namespace, "agent": match.Agent, "trustTier": match.TrustTier, "session": match.Session} {
		if value != "" {
			errs = append(errs, invalid(at.Child(name), value, utilvalidation.IsDNS1123Label(value))...)
		}
	}
	return sorted(errs)
}
