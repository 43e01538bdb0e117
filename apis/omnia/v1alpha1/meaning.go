package v1alpha1

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
)

// sandbox is empty if there is no runtime, so that all methods below give the defaults then.
func (r *AgentRuntime) sandbox() AgentRuntimeSandbox {
	if r == nil {
		return AgentRuntimeSandbox{}
	}
	return ptr.Deref(r.Spec.Sandbox, AgentRuntimeSandbox{})
}

// SandboxesEnabled says whether the runtime may have sandboxes.
func (r *AgentRuntime) SandboxesEnabled() bool { return r.sandbox().Enabled }

// MaxConcurrent is how many claims of the runtime may be admitted at once.
func (r *AgentRuntime) MaxConcurrent() int32 {
	return max(ptr.Deref(r.sandbox().MaxConcurrent, DefaultMaxConcurrent), 0)
}

// MaxPerSession is how many live claims one session of the runtime may have.
func (r *AgentRuntime) MaxPerSession() int32 {
	return max(ptr.Deref(r.sandbox().MaxPerSession, DefaultMaxPerSession), 0)
}

// IdleTimeout is after how long without use a claim is deleted. One that is not positive is ignored: it would delete every claim at once.
func (r *AgentRuntime) IdleTimeout() time.Duration {
	if timeout := r.sandbox().IdleTimeout; timeout != nil && timeout.Duration > 0 {
		return timeout.Duration
	}
	return DefaultIdleTimeout
}

// ReleaseGrace is how long after the end of its conversation a claim is deleted. It may be 0; a negative one is ignored.
func (r *AgentRuntime) ReleaseGrace() time.Duration {
	return notNegative(r.sandbox().ReleaseGrace, DefaultReleaseGrace)
}

// MountReleaseGrace is ReleaseGrace for a claim that mounts a project or the session workspace.
func (r *AgentRuntime) MountReleaseGrace() time.Duration {
	return notNegative(r.sandbox().MountReleaseGrace, DefaultMountReleaseGrace)
}

func notNegative(set *metav1.Duration, unset time.Duration) time.Duration {
	if set == nil || set.Duration < 0 {
		return unset
	}
	return set.Duration
}

// Sandbox finds the sandbox of this name; false if the registry does not declare it.
func (t *ToolRegistry) Sandbox(name string) (RegistrySandbox, bool) {
	for _, s := range t.Spec.Sandboxes {
		if s.Name == name {
			return s, true
		}
	}
	return RegistrySandbox{}, false
}

// Instances is how many instances of the sandbox one session may have.
func (s RegistrySandbox) Instances() int32 {
	if s.MaxInstances == nil || *s.MaxInstances < 1 || s.TargetPath != "" {
		return DefaultMaxInstances
	}
	return *s.MaxInstances
}

// UnmarshalJSON ignores a sandbox field that is not a HandlerSandbox. This project defines the field, so Omnia may use the same
// name for something else.
func (h *RegistryHandler) UnmarshalJSON(data []byte) error {
	var handler struct {
		Name    string          `json:"name"`
		Sandbox json.RawMessage `json:"sandbox"`
	}
	if err := json.Unmarshal(data, &handler); err != nil {
		return err
	}
	*h = RegistryHandler{Name: handler.Name}
	var sandbox HandlerSandbox
	if err := json.Unmarshal(handler.Sandbox, &sandbox); err == nil && sandbox.Name != "" {
		h.Sandbox = &sandbox
	}
	return nil
}

// OwnerOf finds the Workspace that owns a namespace; nil if none does. It is an error if two do.
func (l *WorkspaceList) OwnerOf(namespace string) (*Workspace, error) {
	var owner *Workspace
	for i := range l.Items {
		w := &l.Items[i]
		if w.Spec.Namespace.Name != namespace {
			continue
		}
		if owner != nil {
			return nil, fmt.Errorf("namespace %s belongs to the Workspaces %s and %s: it must belong to only one", namespace, min(owner.Name, w.Name), max(owner.Name, w.Name))
		}
		owner = w
	}
	return owner, nil
}

// StorageEnabled says whether the Workspace is to have a volume.
func (w *Workspace) StorageEnabled() bool {
	return w.Spec.Storage != nil && ptr.Deref(w.Spec.Storage.Enabled, true)
}

// SessionURL is the URL of the session-api that holds a runtime's sessions; empty if there is none. Either may be nil.
func (w *Workspace) SessionURL(runtime *AgentRuntime) string {
	if w == nil || runtime == nil {
		return ""
	}
	for _, group := range w.Status.Services {
		if group.Name == cmp.Or(runtime.Spec.ServiceGroup, "default") {
			return group.SessionURL
		}
	}
	return ""
}

// Includes says whether a role is the other one or a higher one. An unknown role includes none, and is included in none.
func (r WorkspaceRole) Includes(other WorkspaceRole) bool {
	order := []WorkspaceRole{RoleViewer, RoleEditor, RoleOwner}
	least := slices.Index(order, other)
	return least >= 0 && slices.Index(order, r) >= least
}
