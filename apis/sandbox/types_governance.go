package sandbox

import (
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type Agent struct {
	metav1.TypeMeta
	metav1.ObjectMeta

	Spec AgentSpec
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type AgentList struct {
	metav1.TypeMeta
	metav1.ListMeta

	Items []Agent
}

type AgentSpec struct {
	Image                 string
	ImagePullPolicy       corev1.PullPolicy
	ImagePullSecrets      []corev1.LocalObjectReference
	Command               []string
	Args                  []string
	Env                   []EnvVar
	Filesystem            *Filesystem
	Resources             corev1.ResourceRequirements
	Egress                *Egress
	TrustTierRef          TrustTierReference
	Model                 *AgentModel
	Tools                 []AgentTool
	Scopes                []string
	MaxSessionTTL         *metav1.Duration
	IdleTimeout           *metav1.Duration
	MaxConcurrentSessions *int32
	Bootstrap             AgentBootstrap
}

type TrustTierReference struct {
	Name string
}

type AgentModel struct {
	Route    string
	Endpoint string
}

type AgentTool struct {
	Name string
	URL  string
}

type AgentBootstrap string

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type TrustTier struct {
	metav1.TypeMeta
	metav1.ObjectMeta

	Spec TrustTierSpec
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type TrustTierList struct {
	metav1.TypeMeta
	metav1.ListMeta

	Items []TrustTier
}

type TrustTierSpec struct {
	RuntimeClassName *string
	NodeSelector     map[string]string
	Tolerations      []corev1.Toleration
	MaxSessionTTL    *metav1.Duration
	Jurisdiction     string
	Scopes           []string
	Mode             SessionMode
	Attestation      bool
}

type SessionMode string

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type SovereigntyPolicy struct {
	metav1.TypeMeta
	metav1.ObjectMeta

	Spec SovereigntyPolicySpec
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type SovereigntyPolicyList struct {
	metav1.TypeMeta
	metav1.ListMeta

	Items []SovereigntyPolicy
}

type SovereigntyPolicySpec struct {
	Mode          SovereigntyMode
	Images        []string
	ModelHosts    []string
	ToolHosts     []string
	Jurisdictions []string
}

type SovereigntyMode string

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type AgentRevocation struct {
	metav1.TypeMeta
	metav1.ObjectMeta

	Spec AgentRevocationSpec
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type AgentRevocationList struct {
	metav1.TypeMeta
	metav1.ListMeta

	Items []AgentRevocation
}

type AgentRevocationSpec struct {
	Action RevocationAction
	Reason string
	Match  RevocationMatch
}

type RevocationAction string

type RevocationMatch struct {
	Namespace string
	Agent     string
	User      string
	TrustTier string
	Session   string
}
