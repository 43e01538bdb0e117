package sandboxspec

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/mounts"
)

// Registry is a ToolRegistry and the classes that its sandboxes name. A class that is not in the map does not exist.
type Registry struct {
	ToolRegistry *omniav1alpha1.ToolRegistry
	Classes      map[v1alpha1.ClassReference]*v1alpha1.SandboxClassSpec
}

// fault is why a sandbox or a handler of a registry cannot work.
type fault struct{ reason, message string }

// SandboxesValid returns the condition that reports whether a registry's sandboxes can work. It returns false if the registry
// has neither sandboxes nor a handler that names one, in which case the condition does not apply.
func SandboxesValid(in Registry) (metav1.Condition, bool) {
	spec := &in.ToolRegistry.Spec
	namesSandbox := func(h omniav1alpha1.RegistryHandler) bool { return h.Sandbox != nil }
	if in.ToolRegistry.Invalid == "" && len(spec.Sandboxes) == 0 && !slices.ContainsFunc(spec.Handlers, namesSandbox) {
		return metav1.Condition{}, false
	}
	faults := in.faults()
	condition := metav1.Condition{
		Type: omniav1alpha1.ConditionSandboxesValid, ObservedGeneration: in.ToolRegistry.Generation,
		Status: metav1.ConditionTrue, Reason: omniav1alpha1.ReasonValid,
		Message: "the sandboxes' classes exist, and the handlers' sandboxes and ports are declared",
	}
	if len(faults) > 0 {
		var messages []string
		for _, f := range faults {
			messages = append(messages, f.message)
		}
		condition.Status, condition.Reason = metav1.ConditionFalse, faults[0].reason
		condition.Message = lifecycle.ClipMessage(strings.Join(messages, "; "))
	}
	return condition, true
}

// faults has the faults of the sandboxes first, then those of the handlers.
func (in Registry) faults() []fault {
	if invalid := in.ToolRegistry.Invalid; invalid != "" {
		return faultOf(omniav1alpha1.ReasonInvalidField, "%s", invalid)
	}
	var faults []fault
	for _, sandbox := range in.ToolRegistry.Spec.Sandboxes {
		faults = append(faults, in.sandboxFaults(sandbox)...)
	}
	for _, handler := range in.ToolRegistry.Spec.Handlers {
		if handler.Sandbox != nil {
			faults = append(faults, in.handlerFaults(handler.Name, *handler.Sandbox)...)
		}
	}
	return faults
}

func faultOf(reason, format string, args ...any) []fault {
	return []fault{{reason, fmt.Sprintf(format, args...)}}
}

// sandboxFaults checks that a handle can name the sandbox, that its class exists, and that the class has a workspace if the sandbox uses one.
func (in Registry) sandboxFaults(sandbox omniav1alpha1.RegistrySandbox) []fault {
	if wrong := validation.IsDNS1123Label(sandbox.Name); len(wrong) > 0 {
		return faultOf(omniav1alpha1.ReasonInvalidName, "sandbox %q: the name cannot be used in a handle, so rename it: %s", sandbox.Name, strings.Join(wrong, "; "))
	}
	if err := (mounts.Roles{}).CheckSandbox(sandbox); err != nil {
		return faultOf(omniav1alpha1.ReasonInvalidWorkspace, "sandbox %s: %v: change it", sandbox.Name, err)
	}
	ref := ClassOf(sandbox)
	class := in.Classes[ref]
	if class == nil {
		return faultOf(omniav1alpha1.ReasonClassNotFound, "sandbox %s: %s, or name another class, and its kind, in classRef",
			sandbox.Name, ClassMissing(ref, in.ToolRegistry.Namespace))
	}
	var uses []string
	if sandbox.TargetPath != "" {
		uses = append(uses, "targetPath")
	}
	if sandbox.Workspace == v1alpha1.MountRoleSession {
		uses = append(uses, "workspace: "+v1alpha1.MountRoleSession)
	}
	if len(uses) == 0 || lifecycle.HasWorkspace(class) {
		return nil
	}
	return faultOf(omniav1alpha1.ReasonWorkspaceNotSupported, "sandbox %s: %s %s has no filesystem.workspace: drop %s, or name a class that has one",
		sandbox.Name, ref.Kind, ref.Name, strings.Join(uses, " and "))
}

// handlerFaults checks that the handler's sandbox is declared, and that its class has the handler's port. If the class does not exist, that is
// a fault of the sandbox alone.
func (in Registry) handlerFaults(name string, to omniav1alpha1.HandlerSandbox) []fault {
	sandbox, declared := in.ToolRegistry.Sandbox(to.Name)
	if !declared {
		return faultOf(omniav1alpha1.ReasonUnknownSandbox,
			"handler %s: spec.sandboxes declares no %s: declare it, or name a sandbox that is declared", name, to.Name)
	}
	ref := ClassOf(sandbox)
	class := in.Classes[ref]
	if class == nil {
		return nil
	}
	var ports []string
	for _, port := range class.Ports {
		ports = append(ports, port.Name)
	}
	whose, known := fmt.Sprintf("%s %s of sandbox %s", ref.Kind, ref.Name, sandbox.Name), strings.Join(ports, ", ")
	switch {
	case to.Port == "" && len(ports) > 1:
		return faultOf(omniav1alpha1.ReasonAmbiguousPort, "handler %s: %s has several ports: name one of %s", name, whose, known)
	case to.Port != "" && !slices.Contains(ports, to.Port):
		return faultOf(omniav1alpha1.ReasonUnknownPort, "handler %s: %s has no port %s: name one of %s", name, whose, to.Port, known)
	}
	return nil
}

// ClassOf is the class of a registry's sandbox. Its kind has the same default as a claim's.
func ClassOf(sandbox omniav1alpha1.RegistrySandbox) v1alpha1.ClassReference {
	ref := v1alpha1.ClassReference{Name: sandbox.ClassRef.Name, Kind: v1alpha1.ClassKind(sandbox.ClassRef.Kind)}
	ref.Kind = cmp.Or(ref.Kind, v1alpha1.SandboxClassKind)
	return ref
}

// ClassMissing says that a namespace does not have a class, and how it gets it.
func ClassMissing(ref v1alpha1.ClassReference, namespace string) string {
	if ref.Kind == v1alpha1.ClusterSandboxClassKind {
		return fmt.Sprintf("there is no %s %s for namespace %s: create it, or make its namespaceSelector match the namespace", ref.Kind, ref.Name, namespace)
	}
	return fmt.Sprintf("there is no %s %s in namespace %s: create it", ref.Kind, ref.Name, namespace)
}
