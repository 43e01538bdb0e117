package v1alpha1

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/ptr"
)

// RuntimeName is the name of the claim's AgentRuntime; empty for an enrolment.
func (c *SandboxClaim) RuntimeName() string {
	return ptr.Deref(c.Spec.AgentRuntimeRef, AgentRuntimeReference{}).Name
}

// RuntimeName is the name of the Sandbox's AgentRuntime; empty if it has none.
func (s *Sandbox) RuntimeName() string {
	return ptr.Deref(s.Spec.AgentRuntimeRef, AgentRuntimeReference{}).Name
}

// RuntimeName is the name of the pool's AgentRuntime.
func (p *SandboxPool) RuntimeName() string { return p.Spec.AgentRuntimeRef.Name }

// AgentName is the name of the Sandbox's Agent; empty if it has none.
func (s *Sandbox) AgentName() string { return ptr.Deref(s.Spec.AgentRef, AgentReference{}).Name }

// AgentName is the name of the pool's Agent; empty if it has none.
func (p *SandboxPool) AgentName() string { return ptr.Deref(p.Spec.AgentRef, AgentReference{}).Name }

// AgentName is the name of the session's Agent.
func (s *AgentSession) AgentName() string { return s.Spec.AgentRef.Name }

// User is for whom the session runs. Until its assertion is verified, that is only what its spec says.
func (s *AgentSession) User() string {
	return cmp.Or(ptr.Deref(s.Status.Principal, Principal{}).User, s.Spec.User)
}

// Ended says whether the session has its result.
func (s *AgentSession) Ended() bool { return s.Status.Outcome != nil }

// Suspends says whether the Sandbox is to have no pod.
func (s *Sandbox) Suspends() bool { return s.Spec.OperatingMode == OperatingSuspended }

// AtRest says whether the Sandbox is to have no pod, and has none. Only then may its operatingMode be set back.
func (s *Sandbox) AtRest() bool {
	return s.Suspends() && s.Status.Phase == SandboxSuspended && ReadyCondition(s.Status.Conditions).ObservedGeneration == s.Generation
}

// RunsOnce says whether the Sandbox's pod is not replaced once its program has begun. Such a Sandbox has no Service.
func (s *Sandbox) RunsOnce() bool { return s.Spec.Agent != nil || s.Spec.Enrolment != nil }

// FetchedSessions are the browser sessions that the Sandbox's init container fetches.
func (s *Sandbox) FetchedSessions() []BoundSession {
	sessions := slices.Clone(ptr.Deref(s.Spec.Egress, SandboxEgress{}).Sessions)
	return slices.DeleteFunc(sessions, func(session BoundSession) bool { return session.StateFile == "" })
}

// CallsServer says whether the Sandbox's pod needs the pod endpoint.
func (s *Sandbox) CallsServer() bool { return s.RunsOnce() || len(s.FetchedSessions()) > 0 }

// ProxyName is the name of the Sandbox's egress proxy; empty if it has no Connections.
func (s *Sandbox) ProxyName() string { return ptr.Deref(s.Spec.Egress, SandboxEgress{}).Proxy }

// IsFor says whether the Sandbox is bound to this claim or session, and not to an earlier one of the same name.
func (s *Sandbox) IsFor(claim metav1.Object) bool {
	return s.Spec.ClaimRef != nil && s.Spec.ClaimRef.UID == claim.GetUID()
}

// Reusable reports whether the Sandbox's pod is built so that it can serve several claims in turn.
func (s *Sandbox) Reusable() bool {
	hasBrowserSession := s.Spec.Egress != nil && len(s.Spec.Egress.Sessions) > 0 // as with any perUser Connection
	return s.Spec.Class.Reuse && s.Spec.Workspace == nil && !s.RunsOnce() && !hasBrowserSession
}

// Guarded reports whether the Sandbox's tool server demands the secret ID of status.use from each connection.
func (s *Sandbox) Guarded() bool { return s.Reusable() || s.Spec.Group != nil }

// Unclean reports whether the Sandbox's pod may still have an earlier claim's processes or files, or another image.
func (s *Sandbox) Unclean() bool {
	return s.Status.Use != nil && s.Status.Use.Number != s.Spec.Reuses || s.ChangingImage()
}

// ChangingImage reports whether the Sandbox's pod has yet to serve with the image of its new claim.
func (s *Sandbox) ChangingImage() bool {
	use := s.Status.Use
	return use != nil && use.Image != "" && use.Image != s.Spec.Class.Image
}

// Mounted is what a claim mounts, whichever of its two fields says so.
func (s *SandboxClaimSpec) Mounted() SandboxMount {
	mount := ptr.Deref(s.Mount, SandboxMount{})
	if len(s.Mounts) > 0 {
		mount = s.Mounts[0]
	}
	mount.Role = cmp.Or(mount.Role, MountRoleScratch)
	return mount
}

// IsConfiguredRole says whether a mount role is neither scratch, which is the default, nor session.
func IsConfiguredRole(role string) bool {
	return role != "" && role != MountRoleScratch && role != MountRoleSession
}

// Ended says whether a promotion stays in this phase.
func (p PromotionPhase) Ended() bool {
	return p == PromotionCompleted || p == PromotionRefused || p == PromotionFailed
}

// SelectsNamespace says whether a ClusterSandboxClass's namespaceSelector selects a namespace with these labels.
func SelectsNamespace(selector *metav1.LabelSelector, namespace labels.Set) (bool, error) {
	if selector == nil { // to LabelSelectorAsSelector, this would mean no namespace
		return true, nil
	}
	parsed, err := metav1.LabelSelectorAsSelector(selector)
	if err != nil {
		return false, fmt.Errorf("parsing a namespaceSelector: %w", err)
	}
	return parsed.Matches(namespace), nil
}

// ReadyCondition is the Ready condition of a claim or a Sandbox; empty if there is none yet.
func ReadyCondition(conditions []metav1.Condition) metav1.Condition {
	return ptr.Deref(meta.FindStatusCondition(conditions, ConditionReady), metav1.Condition{})
}

// WrittenByAcquire says whether acquire wrote the claim that has these conditions.
func WrittenByAcquire(conditions []metav1.Condition) bool {
	c := meta.FindStatusCondition(conditions, ConditionProvenanceVerified)
	return c != nil && c.Status == metav1.ConditionTrue && c.Reason == ReasonWrittenByOperator
}

// AgentLabels are the labels that a pod needs to connect to the sandboxes of an AgentRuntime. Omnia puts them on the runtime's pods.
func AgentLabels(runtime string) labels.Set {
	return labels.Set{
		"app.kubernetes.io/name":         "omnia-agent",
		"app.kubernetes.io/instance":     runtime,
		"app.kubernetes.io/managed-by":   "omnia-operator",
		"omnia.altairalabs.ai/component": "agent",
	}
}

var warningsWhileTrue = []string{
	ConditionIsolationWeakened, ConditionInsecureEgressTestHosts, ConditionConnectionsIgnored,
	ConditionSuspensionUnavailable, ConditionSuspensionFailed, ConditionResumeFailed,
}

// Warnings are the conditions of a claim that a person should know of in any phase, each with the word for it as its type.
func Warnings(conditions []metav1.Condition) []metav1.Condition {
	var out []metav1.Condition
	for _, c := range conditions {
		switch {
		case c.Type == ConditionEgressResolved && c.Status == metav1.ConditionFalse:
			c.Type, c.Status = "EgressUnresolved", metav1.ConditionTrue
			out = append(out, c)
		case slices.Contains(warningsWhileTrue, c.Type) && c.Status == metav1.ConditionTrue:
			out = append(out, c)
		}
	}
	return out
}

// UID returns the user ID that the containers of the class's sandboxes run as.
func (s *SandboxClassSpec) UID() int64 {
	switch user := ptr.Deref(s.User, ClassUser{}); {
	case s.FullRoot: // the tool server switches to the class's user for each command
		return 0
	case user.UID != nil:
		return *user.UID
	case user.Name == RootUser:
		return 0
	}
	return DefaultUID
}

// RunsAsRoot reports whether the class's sandboxes run with the user ID 0.
func (s *SandboxClassSpec) RunsAsRoot() bool { return s.UID() == 0 }

// HasSnapshots reports whether a Sandbox with this copy of a class has snapshots.
func (s *SandboxClassSpec) HasSnapshots() bool { return ptr.Deref(s.Snapshots, false) }

// UserName returns the name of the user that commands run as by default; empty if only the image knows it.
func (s *SandboxClassSpec) UserName() string {
	user := ptr.Deref(s.User, ClassUser{})
	if user.Name == "" && s.RunsAsRoot() && ptr.Deref(user.UID, 0) == 0 {
		return RootUser
	}
	return user.Name
}

// Same reports whether both are the same disruption, or both are nil.
func (d *Disruption) Same(other *Disruption) bool {
	if d == nil || other == nil {
		return d == other
	}
	return d.At.UnixMicro() == other.At.UnixMicro()
}

// Unreported reports whether there is a disruption that the agent has not been told about.
func (d *Disruption) Unreported() bool { return d != nil && !d.Reported }

// KeptDisk reports whether all files on the sandbox's disk have survived.
func (d *Disruption) KeptDisk() bool { return slices.Contains(d.Kept, "/") }

// Notice says what happened and what is gone, in words for a person or a model.
func (d *Disruption) Notice() string {
	if d.KeptDisk() {
		return d.Message + " All processes from before are gone. The files on its disk were kept."
	}
	if d.RestoredTo != nil {
		files := "The files"
		if len(d.Kept) > 0 {
			files += " outside of " + strings.Join(d.Kept, ", ")
		}
		return fmt.Sprintf("%s All processes from before are gone. %s are back as they were in the snapshot of %s.",
			d.Message, files, d.RestoredTo.UTC().Format(time.RFC3339))
	}
	if len(d.Kept) == 0 {
		return d.Message + " All processes and files from before are gone."
	}
	return d.Message + " All processes from before are gone, and so are the files outside of " + strings.Join(d.Kept, ", ") + "."
}

// ToolPort returns the port of the class's tool server, and false if it has none.
func (s *SandboxClassSpec) ToolPort() (ClassPort, bool) {
	if s.ToolServer == nil || len(s.Ports) == 0 {
		return ClassPort{}, false
	}
	named := slices.IndexFunc(s.Ports, func(p ClassPort) bool { return p.Name == s.ToolServer.Port })
	return s.Ports[max(named, 0)], true
}
