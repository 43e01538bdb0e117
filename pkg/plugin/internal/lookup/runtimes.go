package lookup

import (
	"context"
	"errors"
	"fmt"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/scheduling"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
)

// RuntimeNames returns the AgentRuntimes that may have sandboxes.
func RuntimeNames(ctx context.Context, c *cluster.Client) (names []string, err error) {
	var runtimes omniav1alpha1.AgentRuntimeList
	err = c.Objects.List(ctx, &runtimes, client.InNamespace(c.Namespace))
	for i := range runtimes.Items {
		// Whoever uses an invalid one is told why it fails.
		if runtimes.Items[i].SandboxesEnabled() || runtimes.Items[i].Invalid != "" {
			names = append(names, runtimes.Items[i].Name)
		}
	}
	return names, err
}

// Runtime returns the AgentRuntime that was given, or else the only one of the namespace.
func Runtime(ctx context.Context, c *cluster.Client, given string) (string, error) {
	if given != "" {
		return given, nil
	}
	switch names, err := RuntimeNames(ctx, c); {
	case err != nil:
		return "", fmt.Errorf("looking for an AgentRuntime, because --runtime is not set: %w", err)
	case len(names) == 0:
		return "", fmt.Errorf("namespace %s has no AgentRuntime with sandboxes enabled: "+
			"choose another namespace with -n, or run kubectl sandbox init --apply", c.Namespace)
	case len(names) > 1:
		return "", fmt.Errorf("namespace %s has the AgentRuntimes %s: choose one with --runtime",
			c.Namespace, strings.Join(names, ", "))
	default:
		return names[0], nil
	}
}

// RuntimeAndRegistry reads an AgentRuntime and its ToolRegistry, and fails if either is invalid.
func RuntimeAndRegistry(ctx context.Context, c *cluster.Client,
	name string) (*omniav1alpha1.AgentRuntime, *omniav1alpha1.ToolRegistry, error) {
	runtime, registry := &omniav1alpha1.AgentRuntime{}, &omniav1alpha1.ToolRegistry{}
	err := c.Get(ctx, name, runtime)
	if err != nil {
		return nil, nil, err
	}
	if runtime.Invalid != "" {
		return nil, nil, errors.New(runtime.Invalid)
	}
	if ref := runtime.Spec.ToolRegistryRef; ref != nil {
		err = c.Get(ctx, ref.Name, registry)
	}
	if runtime.Spec.ToolRegistryRef == nil || apierrors.IsNotFound(err) {
		return nil, nil, errors.New(scheduling.RegistryMissing(runtime))
	}
	if registry.Invalid != "" {
		return nil, nil, errors.New(registry.Invalid)
	}
	return runtime, registry, err
}

// SandboxNames returns the sandboxes that a runtime's ToolRegistry declares.
func SandboxNames(ctx context.Context, c *cluster.Client, runtimeName string) ([]string, error) {
	_, registry, err := RuntimeAndRegistry(ctx, c, runtimeName)
	if err != nil {
		return nil, err
	}
	return DeclaredNames(registry), nil
}

// DeclaredNames returns the names of a ToolRegistry's sandboxes.
func DeclaredNames(registry *omniav1alpha1.ToolRegistry) (names []string) {
	for _, declared := range registry.Spec.Sandboxes {
		names = append(names, declared.Name)
	}
	return names
}

// EmptyClass returns an object to read a class of either kind into, and its spec.
func EmptyClass(ref v1alpha1.ClassReference) (client.Object, *v1alpha1.SandboxClassSpec) {
	if ref.Kind == v1alpha1.ClusterSandboxClassKind {
		shared := &v1alpha1.ClusterSandboxClass{}
		return shared, &shared.Spec.SandboxClassSpec
	}
	own := &v1alpha1.SandboxClass{}
	return own, &own.Spec
}

// SandboxName returns the sandbox that was given, or else the runtime's only one.
func SandboxName(ctx context.Context, c *cluster.Client, runtime string, given []string) (string, error) {
	if len(given) > 0 {
		return given[0], nil
	}
	switch names, err := SandboxNames(ctx, c, runtime); {
	case err != nil:
		return "", err
	case len(names) == 0:
		return "", fmt.Errorf("the ToolRegistry of AgentRuntime %s declares no sandbox: add one to its spec.sandboxes",
			runtime)
	case len(names) > 1:
		return "", fmt.Errorf("AgentRuntime %s has the sandboxes %s: name one, as in kubectl sandbox run %s",
			runtime, strings.Join(names, ", "), names[0])
	default:
		return names[0], nil
	}
}
