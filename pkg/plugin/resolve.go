package plugin

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/explain"
	"github.com/altairalabs/omnia-sandboxes/pkg/lifecycle"
)

func (p *plugin) get(ctx context.Context, name string, into client.Object) error {
	return p.objects.Get(ctx, client.ObjectKey{Namespace: p.namespace, Name: name}, into)
}

func (p *plugin) claim(ctx context.Context, name string) (*v1alpha1.SandboxClaim, error) {
	claim := &v1alpha1.SandboxClaim{}
	err := p.get(ctx, name, claim)
	if apierrors.IsNotFound(err) && !apimeta.IsNoMatchError(err) {
		return nil, fmt.Errorf("namespace %s has no claim %s: kubectl sandbox ls -A lists all claims", p.namespace, name)
	}
	return claim, err
}

func (p *plugin) claims(ctx context.Context, which ...client.ListOption) ([]v1alpha1.SandboxClaim, error) {
	var claims v1alpha1.SandboxClaimList
	err := p.objects.List(ctx, &claims, append(which, client.InNamespace(p.namespace))...)
	return claims.Items, err
}

// claimOrOnlyOfSession finds the claim with this name, or else the only claim of the session with this ID.
func (p *plugin) claimOrOnlyOfSession(ctx context.Context, name string) (*v1alpha1.SandboxClaim, error) {
	claim := &v1alpha1.SandboxClaim{}
	if err := p.get(ctx, name, claim); !apierrors.IsNotFound(err) || apimeta.IsNoMatchError(err) {
		return claim, err
	}
	claims, err := p.claims(ctx, client.MatchingFields{"spec.sessionID": name})
	switch {
	case err != nil:
		return nil, err
	case len(claims) == 0:
		return nil, fmt.Errorf("namespace %s has no claim or session %s: kubectl sandbox ls -A lists all claims",
			p.namespace, name)
	case len(claims) > 1:
		return nil, fmt.Errorf("session %s has the claims %s: name one", name, strings.Join(namesOfClaims(claims), ", "))
	}
	return &claims[0], nil
}

// sandboxOf reads the Sandbox that a claim or a session names; nil if it has none.
func (p *plugin) sandboxOf(ctx context.Context, holder metav1.Object, name string) (*v1alpha1.Sandbox, error) {
	if name == "" {
		return nil, nil
	}
	s := &v1alpha1.Sandbox{}
	if err := p.get(ctx, name, s); err != nil || !s.IsFor(holder) {
		return nil, client.IgnoreNotFound(err)
	}
	return s, nil
}

// podOf finds a claim, and the name of its pod. The pod need not be ready: that is when a person wants to look into it.
func (p *plugin) podOf(ctx context.Context, name string) (*v1alpha1.SandboxClaim, string, error) {
	claim, err := p.claim(ctx, name)
	if err != nil {
		return nil, "", err
	}
	s, err := p.runningSandbox(ctx, claim)
	if err != nil {
		return nil, "", err
	}
	return claim, s.Status.PodName, nil
}

// runningSandbox returns a claim's Sandbox, or an error if that has no pod.
func (p *plugin) runningSandbox(ctx context.Context, claim *v1alpha1.SandboxClaim) (*v1alpha1.Sandbox, error) {
	s, err := p.sandboxOf(ctx, claim, claim.Status.SandboxName)
	if err == nil && (s == nil || s.Suspends()) {
		err = fmt.Errorf("claim %s has no pod. It is %s\nSee kubectl sandbox why %[1]s -n %[3]s",
			claim.Name, explain.Progress(explain.Facts{Claim: claim}), p.namespace)
	}
	return s, err
}

func (p *plugin) claimNames(ctx context.Context) ([]string, error) {
	claims, err := p.claims(ctx)
	return namesOfClaims(claims), err
}

func namesOfClaims(claims []v1alpha1.SandboxClaim) (names []string) {
	for i := range claims {
		names = append(names, claims[i].Name)
	}
	return names
}

// runtimeNames are the AgentRuntimes that may have sandboxes.
func (p *plugin) runtimeNames(ctx context.Context) (names []string, err error) {
	var runtimes omniav1alpha1.AgentRuntimeList
	err = p.objects.List(ctx, &runtimes, client.InNamespace(p.namespace))
	for i := range runtimes.Items {
		if runtimes.Items[i].SandboxesEnabled() || runtimes.Items[i].Invalid != "" { // whoever uses that one is told why it fails
			names = append(names, runtimes.Items[i].Name)
		}
	}
	return names, err
}

// runtime is the AgentRuntime that was given, or else the only one of the namespace.
func (p *plugin) runtime(ctx context.Context, given string) (string, error) {
	if given != "" {
		return given, nil
	}
	switch names, err := p.runtimeNames(ctx); {
	case err != nil:
		return "", fmt.Errorf("looking for an AgentRuntime, because --runtime is not set: %w", err)
	case len(names) == 0:
		return "", fmt.Errorf("namespace %s has no AgentRuntime with sandboxes enabled: "+
			"choose another namespace with -n, or run kubectl sandbox init --apply", p.namespace)
	case len(names) > 1:
		return "", fmt.Errorf("namespace %s has the AgentRuntimes %s: choose one with --runtime", p.namespace, strings.Join(names, ", "))
	default:
		return names[0], nil
	}
}

func (p *plugin) runtimeAndRegistry(ctx context.Context, name string) (*omniav1alpha1.AgentRuntime, *omniav1alpha1.ToolRegistry, error) {
	runtime, registry := &omniav1alpha1.AgentRuntime{}, &omniav1alpha1.ToolRegistry{}
	err := p.get(ctx, name, runtime)
	if err != nil {
		return nil, nil, err
	}
	if runtime.Invalid != "" {
		return nil, nil, errors.New(runtime.Invalid)
	}
	if ref := runtime.Spec.ToolRegistryRef; ref != nil {
		err = p.get(ctx, ref.Name, registry)
	}
	if runtime.Spec.ToolRegistryRef == nil || apierrors.IsNotFound(err) {
		return nil, nil, errors.New(lifecycle.RegistryMissing(runtime))
	}
	if registry.Invalid != "" {
		return nil, nil, errors.New(registry.Invalid)
	}
	return runtime, registry, err
}

// sandboxNames are the sandboxes that a runtime's ToolRegistry declares.
func (p *plugin) sandboxNames(ctx context.Context, runtimeName string) ([]string, error) {
	_, registry, err := p.runtimeAndRegistry(ctx, runtimeName)
	if err != nil {
		return nil, err
	}
	return namesOf(registry), nil
}

func namesOf(registry *omniav1alpha1.ToolRegistry) (names []string) {
	for _, declared := range registry.Spec.Sandboxes {
		names = append(names, declared.Name)
	}
	return names
}

// emptyClass returns an object to read a class of either kind into, and its spec.
func emptyClass(ref v1alpha1.ClassReference) (client.Object, *v1alpha1.SandboxClassSpec) {
	if ref.Kind == v1alpha1.ClusterSandboxClassKind {
		shared := &v1alpha1.ClusterSandboxClass{}
		return shared, &shared.Spec.SandboxClassSpec
	}
	own := &v1alpha1.SandboxClass{}
	return own, &own.Spec
}

// sandbox is the sandbox that was given, or else the runtime's only one.
func (p *plugin) sandbox(ctx context.Context, runtime string, given []string) (string, error) {
	if len(given) > 0 {
		return given[0], nil
	}
	switch names, err := p.sandboxNames(ctx, runtime); {
	case err != nil:
		return "", err
	case len(names) == 0:
		return "", fmt.Errorf("the ToolRegistry of AgentRuntime %s declares no sandbox: add one to its spec.sandboxes", runtime)
	case len(names) > 1:
		return "", fmt.Errorf("AgentRuntime %s has the sandboxes %s: name one, as in kubectl sandbox run %s", runtime, strings.Join(names, ", "), names[0])
	default:
		return names[0], nil
	}
}

// complete offers these names for completion. A shell has no place for an error.
func (p *plugin) complete(names func(context.Context) ([]string, error)) cobra.CompletionFunc {
	return func(cmd *cobra.Command, _ []string, _ string) (found []string, _ cobra.ShellCompDirective) {
		if p.connect() == nil {
			found, _ = names(cmd.Context())
		}
		return found, cobra.ShellCompDirectiveNoFileComp
	}
}

// runtimeFlag adds --runtime to a command.
func (p *plugin) runtimeFlag(cmd *cobra.Command, into *string) {
	cmd.Flags().StringVar(into, "runtime", "", "The AgentRuntime, if the namespace has more than one")
	utilruntime.Must(cmd.RegisterFlagCompletionFunc("runtime", p.complete(p.runtimeNames)))
}
