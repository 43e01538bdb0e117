package v1alpha1

import (
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// +genclient
// +genclient:noStatus
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// Agent says which image an AgentSession runs, with which model, tools and scopes. Whoever writes its spec needs use on its TrustTier.
type Agent struct {
	// +k8s:opaqueType
	metav1.TypeMeta `json:",inline"`
	// metadata is the object's metadata. The name is a DNS-1123 label, because it is part of SPIFFE IDs.
	// +optional
	// +k8s:opaqueType
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the agent. It may have 32 KiB.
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

// AgentSpec is an agent.
type AgentSpec struct {
	// image is the container image (at most 1024 characters).
	// +k8s:maxLength=1024
	Image string `json:"image"`
	// imagePullPolicy is Always, IfNotPresent (the default) or Never.
	// +optional
	// +k8s:opaqueType
	ImagePullPolicy corev1.PullPolicy `json:"imagePullPolicy,omitempty"`
	// imagePullSecrets name Secrets of the Agent's namespace with which the image is pulled (at most 16).
	// +optional
	// +listType=atomic
	// +k8s:maxItems=16
	// +k8s:eachVal=+k8s:opaqueType
	ImagePullSecrets []corev1.LocalObjectReference `json:"imagePullSecrets,omitempty"`
	// command replaces the image's entrypoint (at most 64 words).
	// +optional
	// +listType=atomic
	// +k8s:maxItems=64
	Command []string `json:"command,omitempty"`
	// args are its arguments (at most 64).
	// +optional
	// +listType=atomic
	// +k8s:maxItems=64
	Args []string `json:"args,omitempty"`
	// env are literal variables (at most 64). None may begin with OMNIA_.
	// +optional
	// +listType=atomic
	// +k8s:maxItems=64
	Env []EnvVar `json:"env,omitempty"`
	// filesystem says what the agent may write to. Only a workspace outlives a suspension, and can be forked.
	// +optional
	// +k8s:optional
	Filesystem *Filesystem `json:"filesystem,omitempty"`
	// resources are the container's. limits must set cpu and memory.
	// +k8s:opaqueType
	Resources corev1.ResourceRequirements `json:"resources"`
	// egress is what the agent may reach besides its model and its tools.
	// +optional
	// +k8s:optional
	Egress *Egress `json:"egress,omitempty"`
	// trustTierRef names the tier that says how it is isolated.
	TrustTierRef TrustTierReference `json:"trustTierRef"`
	// model is the model that it talks to. It adds the scope models:<route>.
	// +optional
	Model *AgentModel `json:"model,omitempty"`
	// tools are the tools that it calls (at most 64).
	// +optional
	// +listType=atomic
	// +k8s:maxItems=64
	Tools []AgentTool `json:"tools,omitempty"`
	// scopes are what its sessions may ask for (at most 64), as far as the tier allows them.
	// +optional
	// +listType=atomic
	// +k8s:maxItems=64
	Scopes []string `json:"scopes,omitempty"`
	// maxSessionTTL cuts the ttl of its sessions: 1m to 720h.
	// +optional
	// +k8s:opaqueType
	MaxSessionTTL *metav1.Duration `json:"maxSessionTTL,omitempty"`
	// idleTimeout is after how long without activity a session is suspended: at least 10s, or 0s for never. Unset means 15m with a workspace, else never.
	// +optional
	// +k8s:opaqueType
	IdleTimeout *metav1.Duration `json:"idleTimeout,omitempty"`
	// maxConcurrentSessions is how many of its sessions may be admitted and not ended, suspended ones too. Others wait, oldest first. Unset means no limit.
	// A change also applies to those that wait.
	// +optional
	// +k8s:minimum=1
	MaxConcurrentSessions *int32 `json:"maxConcurrentSessions,omitempty"`
	// bootstrap says who fetches the session in claim mode: None (the default), Wrapper or Image.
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
	// route is its name at the endpoint.
	Route string `json:"route"`
	// endpoint is its URL. If that names a Service, the agent may reach it.
	Endpoint string `json:"endpoint"`
}

// AgentTool is a tool that an agent calls.
type AgentTool struct {
	// name is a DNS-1123 label.
	Name string `json:"name"`
	// url is where it is. The agent may reach it if the host is a Service: <name> in the same namespace, or <name>.<namespace>.svc.
	URL string `json:"url"`
}

// AgentBootstrap says who fetches a session from the pod endpoint.
// +k8s:enum
type AgentBootstrap string

const (
	// BootstrapNone means nobody: the Agent runs only in direct mode.
	BootstrapNone AgentBootstrap = "None"
	// BootstrapWrapper means sandbox-tools run, which then starts the Agent's command. In both modes it reports the agent's activity.
	BootstrapWrapper AgentBootstrap = "Wrapper"
	// BootstrapImage means the agent itself.
	BootstrapImage AgentBootstrap = "Image"
)

// +genclient
// +genclient:nonNamespaced
// +genclient:noStatus
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// TrustTier says how strongly agents are isolated, which scopes they may have, and how they get their session.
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

// TrustTierSpec is a tier.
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
	// maxSessionTTL cuts the ttl of sessions: 1m to 720h.
	// +optional
	// +k8s:opaqueType
	MaxSessionTTL *metav1.Duration `json:"maxSessionTTL,omitempty"`
	// jurisdiction says where its nodes are, such as EU, for the SovereigntyPolicy (at most 63 characters).
	// +optional
	// +k8s:maxLength=63
	Jurisdiction string `json:"jurisdiction,omitempty"`
	// scopes are those that an Agent may hand out (at most 64). A * at the end stands for any text, as in tools:*. Unset allows all, and an empty list none.
	// +optional
	// +listType=atomic
	// +k8s:maxItems=64
	Scopes []string `json:"scopes,omitzero"`
	// mode is Direct (the default) or Claim.
	// +optional
	Mode SessionMode `json:"mode,omitempty"`
	// attestation gives a pod its token only after an attestation service has accepted its evidence. The server never sees that token.
	// +optional
	Attestation bool `json:"attestation,omitempty"`
}

// SessionMode says how a pod gets its session.
// +k8s:enum
type SessionMode string

const (
	// ModeDirect creates a pod for the session, and mounts Secrets.
	ModeDirect SessionMode = "Direct"
	// ModeClaim has the pod fetch the session, so that it can run before there is one.
	ModeClaim SessionMode = "Claim"
)

// +genclient
// +genclient:nonNamespaced
// +genclient:noStatus
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// SovereigntyPolicy says where the images, models, tools and nodes of all new AgentSessions may be.
type SovereigntyPolicy struct {
	// +k8s:opaqueType
	metav1.TypeMeta `json:",inline"`
	// metadata is the object's metadata. The name must be default.
	// +optional
	// +k8s:opaqueType
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the policy. A list that is unset allows all, and an empty one nothing.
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

// SovereigntyPolicySpec is a policy.
type SovereigntyPolicySpec struct {
	// mode is Enforce (the default) or Audit.
	// +optional
	Mode SovereigntyMode `json:"mode,omitempty"`
	// images are registries or repositories, with all that is below them, such as registry.example.com/agents (at most 256).
	// +optional
	// +listType=atomic
	// +k8s:maxItems=256
	Images []string `json:"images,omitzero"`
	// modelHosts are the hosts of models, such as llm.example.com or *.example.com (at most 256).
	// +optional
	// +listType=atomic
	// +k8s:maxItems=256
	ModelHosts []string `json:"modelHosts,omitzero"`
	// toolHosts are the hosts of tools (at most 256). A Service is compared as <name>.<namespace>.svc, here and in modelHosts.
	// +optional
	// +listType=atomic
	// +k8s:maxItems=256
	ToolHosts []string `json:"toolHosts,omitzero"`
	// jurisdictions are those that a tier may have (at most 256).
	// +optional
	// +listType=atomic
	// +k8s:maxItems=256
	Jurisdictions []string `json:"jurisdictions,omitzero"`
}

// SovereigntyMode says what becomes of a session that violates the policy.
// +k8s:enum
type SovereigntyMode string

const (
	// SovereigntyEnforce fails it.
	SovereigntyEnforce SovereigntyMode = "Enforce"
	// SovereigntyAudit lets it run, with a condition and an Event for each violation.
	SovereigntyAudit SovereigntyMode = "Audit"
)

// +genclient
// +genclient:nonNamespaced
// +genclient:noStatus
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// AgentRevocation ends, suspends or blocks the AgentSessions that it matches, also later ones, until it is deleted.
type AgentRevocation struct {
	// +k8s:opaqueType
	metav1.TypeMeta `json:",inline"`
	// metadata is the object's metadata.
	// +optional
	// +k8s:opaqueType
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is immutable.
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

// AgentRevocationSpec says what happens to which sessions.
type AgentRevocationSpec struct {
	// action is Terminate, Suspend or Block. Of several that match, the first in this order counts.
	Action RevocationAction `json:"action"`
	// reason is shown on each session (at most 1024 characters).
	// +optional
	// +k8s:maxLength=1024
	Reason string `json:"reason,omitempty"`
	// match selects the sessions. At least one of its fields is set, and all that are set must fit.
	Match RevocationMatch `json:"match"`
}

// RevocationAction is what a revocation does.
// +k8s:enum
type RevocationAction string

const (
	// RevocationTerminate fails the session, and gives its pod one second to end.
	RevocationTerminate RevocationAction = "Terminate"
	// RevocationSuspend suspends it, and sets its spec.suspend.
	RevocationSuspend RevocationAction = "Suspend"
	// RevocationBlock starts nothing and mints no token, and lets a pod run on.
	RevocationBlock RevocationAction = "Block"
)

// RevocationMatch selects sessions. It knows no patterns.
type RevocationMatch struct {
	// namespace is the session's namespace.
	// +optional
	Namespace string `json:"namespace,omitempty"`
	// agent is the name of its Agent.
	// +optional
	Agent string `json:"agent,omitempty"`
	// user is for whom it runs.
	// +optional
	// +k8s:maxLength=253
	User string `json:"user,omitempty"`
	// trustTier is the name of its tier.
	// +optional
	TrustTier string `json:"trustTier,omitempty"`
	// session is its own name.
	// +optional
	Session string `json:"session,omitempty"`
}

// SovereigntyPolicyName is the name of the only SovereigntyPolicy.
const SovereigntyPolicyName = "default"
