package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// GroupName is the API group that this server serves.
const GroupName = "sandbox.omnia"

var SchemeGroupVersion = schema.GroupVersion{Group: GroupName, Version: "v1alpha1"}

var (
	SchemeBuilder      runtime.SchemeBuilder
	localSchemeBuilder = &SchemeBuilder
	AddToScheme        = localSchemeBuilder.AddToScheme
)

func init() {
	// The generated conversions and validations register themselves.
	localSchemeBuilder.Register(addKnownTypes, RegisterDefaults, addFieldLabelConversions)
}

func addKnownTypes(scheme *runtime.Scheme) error {
	scheme.AddKnownTypes(SchemeGroupVersion,
		&SandboxClaim{}, &SandboxClaimList{},
		&Sandbox{}, &SandboxList{},
		&SandboxPool{}, &SandboxPoolList{},
		&SandboxClass{}, &SandboxClassList{},
		&ClusterSandboxClass{}, &ClusterSandboxClassList{},
		&WorkspaceDirectory{}, &WorkspaceDirectoryList{},
		&ProjectVersion{}, &ProjectVersionList{},
		&SandboxProject{}, &SandboxProjectList{},
		&Connection{}, &ConnectionList{},
		&ConnectionSession{}, &ConnectionSessionList{},
		&AgentSession{}, &AgentSessionList{}, &AgentSessionActivity{}, &AgentSessionResult{},
		&Agent{}, &AgentList{},
		&TrustTier{}, &TrustTierList{},
		&SovereigntyPolicy{}, &SovereigntyPolicyList{},
		&AgentRevocation{}, &AgentRevocationList{},
		&SandboxAcquire{}, &SandboxTouch{}, &SandboxRelease{}, &SandboxSync{}, &SandboxEnrol{}, &SandboxProxyOptions{},
		&SandboxSearch{}, &SandboxPreview{},
		&SandboxKey{}, &SandboxKeyList{},
		&SandboxSnapshot{}, &SandboxSnapshotList{}, &SnapshotTake{}, &SnapshotSearch{}, &SnapshotRemove{},
		&SandboxHosts{},
		&SandboxBuild{}, &SandboxBuildList{}, &BuildStart{}, &BuildProgress{},
	)
	metav1.AddToGroupVersion(scheme, SchemeGroupVersion)
	return nil
}

func Resource(resource string) schema.GroupResource {
	return SchemeGroupVersion.WithResource(resource).GroupResource()
}
