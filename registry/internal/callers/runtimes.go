package callers

import (
	"context"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/sandboxspec"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/scheduling"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/refusal"
)

// CheckEnabled refuses a runtime that is invalid, or may not have sandboxes.
func CheckEnabled(owner *omniav1alpha1.AgentRuntime) error {
	if owner.Invalid != "" {
		return invalidConfiguration(owner.Invalid)
	}
	if !owner.SandboxesEnabled() {
		return refusal.New(v1alpha1.StatusReasonSandboxesDisabled, "",
			"AgentRuntime %s/%s may not have sandboxes: set its spec.sandbox.enabled to true",
			owner.Namespace, owner.Name)
	}
	return nil
}

// ToolRegistry reads a runtime's ToolRegistry, and refuses one that is missing or invalid.
func (c *Checker) ToolRegistry(ctx context.Context,
	owner *omniav1alpha1.AgentRuntime) (*omniav1alpha1.ToolRegistry, error) {
	registry, err := c.Neighbours.ToolRegistry(ctx, owner)
	switch {
	case apierrors.IsNotFound(err):
		return nil, refusal.New(v1alpha1.StatusReasonUnknownSandbox, "", "%s", scheduling.RegistryMissing(owner))
	case err != nil:
		return nil, fmt.Errorf("reading the ToolRegistry of AgentRuntime %s/%s: %w", owner.Namespace, owner.Name, err)
	case registry.Invalid != "":
		return nil, invalidConfiguration(registry.Invalid)
	}
	return registry, nil
}

// OnlySandbox returns the name of a registry's sandbox, and refuses a registry that does not have exactly one.
func OnlySandbox(registry *omniav1alpha1.ToolRegistry) (string, error) {
	var names []string
	for _, declared := range registry.Spec.Sandboxes {
		names = append(names, declared.Name)
	}
	if len(names) != 1 {
		return "", refusal.New(v1alpha1.StatusReasonUnknownSandbox, "",
			"ToolRegistry %s/%s declares the sandboxes %q: name one, or declare exactly one in its spec.sandboxes",
			registry.Namespace, registry.Name, names)
	}
	return names[0], nil
}

// ClassOf is lifecycle.ClassOf with the internal type, which validation takes.
func ClassOf(declared omniav1alpha1.RegistrySandbox) sandbox.ClassReference {
	ref := sandboxspec.ClassOf(declared)
	return sandbox.ClassReference{Name: ref.Name, Kind: sandbox.ClassKind(ref.Kind)}
}

// OfEarlier reports whether a claim or a record was created for an earlier AgentRuntime of the same name. Its files
// might not be intended for the agents of this one.
func OfEarlier(object metav1.Object, owner *omniav1alpha1.AgentRuntime) bool {
	return slices.ContainsFunc(object.GetOwnerReferences(), func(ref metav1.OwnerReference) bool {
		return ref.Kind == "AgentRuntime" && ref.Name == owner.Name && ref.UID != owner.UID
	})
}

// OwnedBy returns the owner references of an object that is deleted with its runtime.
func OwnedBy(owner *omniav1alpha1.AgentRuntime) []metav1.OwnerReference {
	return []metav1.OwnerReference{{
		APIVersion: omniav1alpha1.SchemeGroupVersion.String(), Kind: "AgentRuntime", Name: owner.Name, UID: owner.UID,
	}}
}

// NoSuchRuntime is the error for a runtime that does not exist.
func NoSuchRuntime(name string) error {
	return apierrors.NewNotFound(omniav1alpha1.Resource("agentruntimes"), name)
}

func invalidConfiguration(description string) error {
	return refusal.New(v1alpha1.StatusReasonInvalidConfiguration, "", "%s", description)
}

// RuntimeOf is the name of the claim's AgentRuntime; empty for an enrolment.
func RuntimeOf(claim *sandbox.SandboxClaim) string {
	return ptr.Deref(claim.Spec.AgentRuntimeRef, sandbox.AgentRuntimeReference{}).Name
}
