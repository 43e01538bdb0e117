package v1alpha1

import (
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// +genclient
// +genclient:noStatus
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// Agent is a template for AgentSessions: the image to run, with its model, tools and scopes. Writing its spec requires the verb
// use on its TrustTier.
type Agent struct {
	// +k8s:opaqueType
	metav1.TypeMeta `json:",inline"`
	// metadata is the object's metadata. The name is a DNS-1123 label, because it is part of SPIFFE IDs.
	// +optional
	// +k8s:opaqueType
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec defines the agent (at most 32 KiB).
	Spec AgentSpec `json:"spec"`
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// AgentList is a list of Agents.
type AgentList struct {
	metav1.TypeMeta `json:",inline"`
	// metadata is the list's metadata.
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`

	// items are the Agents.
	Items []Agent `json:"items"`
}

// AgentSpec defines an agent.
type AgentSpec struct {
	// image is the container image (at most 1024 characters).
	// +k8s:maxLength=1024
	Image string `json:"image"`
	// imagePullPolicy is Always, IfNotPresent (the default) or Never.
	// +optional
	// +k8s:opaqueType
	ImagePullPolicy corev1.PullPolicy `json:"imagePullPolicy,omitempty"`
	// imagePullSecrets name Secrets in the Agent's namespace that are used to pull the image (at most 16).
	// +optional
	// +listType=atomic
	// +k8s:maxItems=16
	// +k8s:eachVal=+k8s:opaqueType
	ImagePullSecrets []corev1.LocalObjectReference `json:"imagePullSecrets,omitempty"`
	// command replaces the image's entrypoint (at most 64 items).
	// +optional
	// +listType=atomic
	// +k8s:maxItems=64
	Command []string `json:"command,omitempty"`
	// args are the command's arguments (at most 64).
	// +optional
	// +listType=atomic
	// +k8s:maxItems=64
	Args []string `json:"args,omitempty"`
	// env are literal environment variables (at most 64). Names may not begin with OMNIA_.
	// +optional
	// +listType=atomic
	// +k8s:maxItems=64
	Env []EnvVar `json:"env,omitempty"`
	// filesystem defines where the agent may write. Only a workspace survives a suspension and can be forked.
	// +optional
	// +k8s:optional
	Filesystem *Filesystem `json:"filesystem,omitempty"`
	// resources are the container's requests and limits. limits must set cpu and memory.
	// +k8s:opaqueType
	Resources corev1.ResourceRequirements `json:"resources"`
	// egress is what the agent may reach besides its model and its tools.
	// +optional
	// +k8s:optional
	Egress *Egress `json:"egress,omitempty"`
	// trustTierRef names the TrustTier that defines how the agent is isolated.
	TrustTierRef TrustTierReference `json:"trustTierRef"`
	// model is the model that the agent uses. It adds the scope models:<route>.
	// +optional
	Model *AgentModel `json:"model,omitempty"`
	// tools are the tools that the agent calls (at most 64).
	// +optional
	// +listType=atomic
	// +k8s:maxItems=64
	Tools []AgentTool `json:"tools,omitempty"`
	// scopes are the scopes that the Agent's sessions may request (at most 64), if the TrustTier also allows them.
	// +optional
	// +listType=atomic
	// +k8s:maxItems=64
	Scopes []string `json:"scopes,omitempty"`
	// maxSessionTTL caps the ttl of the Agent's sessions: 1m to 720h.
	// +optional
	// +k8s:opaqueType
	MaxSessionTTL *metav1.Duration `json:"maxSessionTTL,omitempty"`
	// idleTimeout is how long a session may be inactive before it is suspended: at least 10s, or 0s for never. Defaults to 15m if
	// the Agent has a workspace, and to never otherwise.
	// +optional
	// +k8s:opaqueType
	IdleTimeout *metav1.Duration `json:"idleTimeout,omitempty"`
	// maxConcurrentSessions limits the Agent's sessions that have been admitted and have not ended, including suspended ones.
	// Further sessions wait, and are admitted oldest first. A change also applies to waiting sessions. If unset, there is no limit.
	// +optional
	// +k8s:minimum=1
	MaxConcurrentSessions *int32 `json:"maxConcurrentSessions,omitempty"`
	// bootstrap selects which program fetches the session in Claim mode: None (the default), Wrapper or Image.
	// +optional
	Bootstrap AgentBootstrap `json:"bootstrap,omitempty"`
}

// TrustTierReference names a TrustTier.
type TrustTierReference struct {
	// name is the tier's name.
	Name string `json:"name"`
}

// AgentModel is the model that an agent talks to.
type AgentModel struct {
	// route is the model's name at the endpoint.
	Route string `json:"route"`
	// endpoint is the model's URL. If its host is a Service, the agent is allowed to reach that Service.
	Endpoint string `json:"endpoint"`
}

// AgentTool is a tool that an agent calls.
type AgentTool struct {
	// name is a DNS-1123 label.
	Name string `json:"name"`
	// url is the tool's URL. The agent is allowed to reach it if the host is a Service: <name> in the same namespace, or
	// <name>.<namespace>.svc.
	URL string `json:"url"`
}

// AgentBootstrap selects which program in the pod fetches the session from the server.
// +k8s:enum
type AgentBootstrap string

const (
	// BootstrapNone means that nothing fetches the session, so the Agent can run only in Direct mode.
	BootstrapNone AgentBootstrap = "None"
	// BootstrapWrapper means that `sandbox-tools run` fetches the session and then starts the Agent's command. It also reports the
	// agent's activity, in both modes.
	BootstrapWrapper AgentBootstrap = "Wrapper"
	// BootstrapImage means that the agent fetches the session itself.
	BootstrapImage AgentBootstrap = "Image"
)

// +genclient
// +genclient:nonNamespaced
// +genclient:noStatus
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// TrustTier defines how strongly agents are isolated, which scopes they may have, and how they receive their session.
type TrustTier struct {
	// +k8s:opaqueType
	metav1.TypeMeta `json:",inline"`
	// metadata is the object's metadata.
	// +optional
	// +k8s:opaqueType
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the tier.
	// +optional
	Spec TrustTierSpec `json:"spec"`
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// TrustTierList is a list of TrustTiers.
type TrustTierList struct {
	metav1.TypeMeta `json:",inline"`
	// metadata is the list's metadata.
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`

	// items are the TrustTiers.
	Items []TrustTier `json:"items"`
}

// TrustTierSpec defines a TrustTier.
type TrustTierSpec struct {
	// runtimeClassName names a RuntimeClass; unset means the cluster's default.
	// +optional
	// +k8s:format=k8s-long-name
	RuntimeClassName *string `json:"runtimeClassName,omitempty"`
	// nodeSelector restricts the nodes that an agent may run on (at most 64 labels).
	// +optional
	// +k8s:maxProperties=64
	NodeSelector map[string]string `json:"nodeSelector,omitempty"`
	// tolerations let an agent run on tainted nodes (at most 64).
	// +optional
	// +listType=atomic
	// +k8s:maxItems=64
	// +k8s:eachVal=+k8s:opaqueType
	Tolerations []corev1.Toleration `json:"tolerations,omitempty"`
	// maxSessionTTL caps the ttl of sessions: 1m to 720h.
	// +optional
	// +k8s:opaqueType
	MaxSessionTTL *metav1.Duration `json:"maxSessionTTL,omitempty"`
	// jurisdiction is where the tier's nodes are located, such as EU (at most 63 characters). The SovereigntyPolicy checks it.
	// +optional
	// +k8s:maxLength=63
	Jurisdiction string `json:"jurisdiction,omitempty"`
	// scopes are the scopes that an Agent may grant (at most 64). A trailing `*` matches any text, as in `tools:*`. If unset, all
	// scopes are allowed. An empty list allows none.
	// +optional
	// +listType=atomic
	// +k8s:maxItems=64
	Scopes []string `json:"scopes,omitzero"`
	// mode is Direct (the default) or Claim.
	// +optional
	Mode SessionMode `json:"mode,omitempty"`
	// attestation gives a pod its token only after an attestation service has accepted the pod's evidence. The server never sees
	// that token.
	// +optional
	Attestation bool `json:"attestation,omitempty"`
}

// SessionMode determines how a pod receives its session.
// +k8s:enum
type SessionMode string

const (
	// ModeDirect creates a pod for each session, and passes the session to it in mounted Secrets.
	ModeDirect SessionMode = "Direct"
	// ModeClaim has the pod fetch its session from the server, so that pods can be started in advance.
	ModeClaim SessionMode = "Claim"
)

// +genclient
// +genclient:nonNamespaced
// +genclient:noStatus
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// SovereigntyPolicy restricts the images, model hosts, tool hosts and jurisdictions of all new AgentSessions.
type SovereigntyPolicy struct {
	// +k8s:opaqueType
	metav1.TypeMeta `json:",inline"`
	// metadata is the object's metadata. The name must be default.
	// +optional
	// +k8s:opaqueType
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the policy. An unset list allows everything, and an empty list allows nothing.
	// +optional
	Spec SovereigntyPolicySpec `json:"spec"`
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// SovereigntyPolicyList is a list of SovereigntyPolicies.
type SovereigntyPolicyList struct {
	metav1.TypeMeta `json:",inline"`
	// metadata is the list's metadata.
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`

	// items are the SovereigntyPolicies.
	Items []SovereigntyPolicy `json:"items"`
}

// SovereigntyPolicySpec defines a SovereigntyPolicy.
type SovereigntyPolicySpec struct {
	// mode is Enforce (the default) or Audit.
	// +optional
	Mode SovereigntyMode `json:"mode,omitempty"`
	// images are the allowed registries or repositories, such as registry.example.com/agents (at most 256). Each includes
	// everything below it.
	// +optional
	// +listType=atomic
	// +k8s:maxItems=256
	Images []string `json:"images,omitzero"`
	// modelHosts are the allowed hosts of models, such as llm.example.com or `*.example.com` (at most 256).
	// +optional
	// +listType=atomic
	// +k8s:maxItems=256
	ModelHosts []string `json:"modelHosts,omitzero"`
	// toolHosts are the allowed hosts of tools (at most 256). Here and in modelHosts, a Service is matched as
	// <name>.<namespace>.svc.
	// +optional
	// +listType=atomic
	// +k8s:maxItems=256
	ToolHosts []string `json:"toolHosts,omitzero"`
	// jurisdictions are the allowed jurisdictions of TrustTiers (at most 256).
	// +optional
	// +listType=atomic
	// +k8s:maxItems=256
	Jurisdictions []string `json:"jurisdictions,omitzero"`
}

// SovereigntyMode determines what happens to a session that violates the policy.
// +k8s:enum
type SovereigntyMode string

const (
	// SovereigntyEnforce fails the session.
	SovereigntyEnforce SovereigntyMode = "Enforce"
	// SovereigntyAudit lets the session run, and reports each violation in a condition and an Event.
	SovereigntyAudit SovereigntyMode = "Audit"
)

// +genclient
// +genclient:nonNamespaced
// +genclient:noStatus
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// AgentRevocation terminates, suspends or blocks the AgentSessions that it matches. It also applies to new sessions, until it
// is deleted.
type AgentRevocation struct {
	// +k8s:opaqueType
	metav1.TypeMeta `json:",inline"`
	// metadata is the object's metadata.
	// +optional
	// +k8s:opaqueType
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec selects the sessions and the action. It is immutable.
	Spec AgentRevocationSpec `json:"spec"`
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// AgentRevocationList is a list of AgentRevocations.
type AgentRevocationList struct {
	metav1.TypeMeta `json:",inline"`
	// metadata is the list's metadata.
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`

	// items are the AgentRevocations.
	Items []AgentRevocation `json:"items"`
}

// AgentRevocationSpec selects sessions, and the action to take on them.
type AgentRevocationSpec struct {
	// action is Terminate, Suspend or Block. If several revocations match a session, Terminate wins over Suspend, and Suspend over
	// Block.
	Action RevocationAction `json:"action"`
	// reason is shown on each session (at most 1024 characters).
	// +optional
	// +k8s:maxLength=1024
	Reason string `json:"reason,omitempty"`
	// match selects the sessions. At least one field must be set, and a session must match all fields that are set.
	Match RevocationMatch `json:"match"`
}

// RevocationAction is what a revocation does.
// +k8s:enum
type RevocationAction string

const (
	// RevocationTerminate fails the session, and gives its pod one second to end.
	RevocationTerminate RevocationAction = "Terminate"
	// RevocationSuspend suspends the session, and sets its spec.suspend.
	RevocationSuspend RevocationAction = "Suspend"
	// RevocationBlock keeps the session from starting and from getting new tokens. A running pod keeps running.
	RevocationBlock RevocationAction = "Block"
)

// RevocationMatch selects sessions by exact values. Patterns are not supported.
type RevocationMatch struct {
	// namespace is the session's namespace.
	// +optional
	Namespace string `json:"namespace,omitempty"`
	// agent is the name of the session's Agent.
	// +optional
	Agent string `json:"agent,omitempty"`
	// user is the user on whose behalf the session runs.
	// +optional
	// +k8s:maxLength=253
	User string `json:"user,omitempty"`
	// trustTier is the name of the session's TrustTier.
	// +optional
	TrustTier string `json:"trustTier,omitempty"`
	// session is the session's name.
	// +optional
	Session string `json:"session,omitempty"`
}

// SovereigntyPolicyName is the name of the only SovereigntyPolicy.
const SovereigntyPolicyName = "default"
