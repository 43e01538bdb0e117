package v1alpha1

import (
	"cmp"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
)

// DefaultEnrolmentDuration is the default of spec.enrolment.maxDuration.
const DefaultEnrolmentDuration = 15 * time.Minute

// The defaults of a SandboxProject's spec.proposalRetention and spec.maxProposals.
const (
	DefaultProposalRetention = 720 * time.Hour
	DefaultMaxProposals      = 100
)

// SetDefaults_SandboxClaimSpec makes the namespaced kind the default, so that a claim gets a cluster-wide class only if it asks for one.
func SetDefaults_SandboxClaimSpec(spec *SandboxClaimSpec) {
	spec.ClassRef.Kind = cmp.Or(spec.ClassRef.Kind, SandboxClassKind)
}

func SetDefaults_Enrolment(e *Enrolment) {
	if e.MaxDuration == nil {
		e.MaxDuration = &metav1.Duration{Duration: DefaultEnrolmentDuration}
	}
}

func SetDefaults_SandboxClassSpec(spec *SandboxClassSpec) {
	if spec.ImagePullPolicy == "" {
		spec.ImagePullPolicy = corev1.PullIfNotPresent
	}
}

func SetDefaults_SandboxPoolSpec(spec *SandboxPoolSpec) {
	if spec.Replicas == nil {
		spec.Replicas = ptr.To[int32](1)
	}
}

func SetDefaults_SandboxProjectSpec(spec *SandboxProjectSpec) {
	spec.ProposalRetention = cmp.Or(spec.ProposalRetention, &metav1.Duration{Duration: DefaultProposalRetention})
	spec.MaxProposals = cmp.Or(spec.MaxProposals, ptr.To[int32](DefaultMaxProposals))
}

func SetDefaults_ScratchVolume(v *ScratchVolume) {
	if v.Medium == "" {
		v.Medium = ScratchMediumDisk
	}
}

func SetDefaults_DataVolume(v *DataVolume) { v.Access = cmp.Or(v.Access, MountReadOnly) }

func SetDefaults_ClassMount(m *ClassMount) {
	if m.Access == "" {
		m.Access = MountReadWrite
	}
}

// SetDefaults_ConnectionSpec comes before SetDefaults_ConnectionAccess. A browser sends its own cookies.
func SetDefaults_ConnectionSpec(spec *ConnectionSpec) {
	if spec.BrowserSession != nil {
		spec.TLS, spec.ClientCredentials = cmp.Or(spec.TLS, TLSPassthrough), cmp.Or(spec.ClientCredentials, ClientCredentialsKeep)
	}
	if spec.AllPublicHosts {
		spec.ClientCredentials = cmp.Or(spec.ClientCredentials, ClientCredentialsKeep)
	}
}

func SetDefaults_ConnectionAccess(access *ConnectionAccess) {
	if access.Port == 0 {
		access.Port = HTTPSPort
	}
	if access.TLS == "" {
		access.TLS = TLSInspect
	}
	if access.ClientCredentials == "" {
		access.ClientCredentials = ClientCredentialsRemove
	}
}

func SetDefaults_AgentSessionSpec(spec *AgentSessionSpec) {
	if ref := spec.UserAssertionRef; ref != nil {
		ref.Key = cmp.Or(ref.Key, "token")
	}
	if ref := spec.Input.ConfigMapRef; ref != nil {
		ref.Key = cmp.Or(ref.Key, "task")
	}
}

func SetDefaults_AgentSpec(spec *AgentSpec) {
	spec.ImagePullPolicy, spec.Bootstrap = cmp.Or(spec.ImagePullPolicy, corev1.PullIfNotPresent), cmp.Or(spec.Bootstrap, BootstrapNone)
}

func SetDefaults_TrustTierSpec(spec *TrustTierSpec) { spec.Mode = cmp.Or(spec.Mode, ModeDirect) }

func SetDefaults_SovereigntyPolicySpec(spec *SovereigntyPolicySpec) {
	spec.Mode = cmp.Or(spec.Mode, SovereigntyEnforce)
}
