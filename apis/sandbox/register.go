package sandbox

import (
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// GroupName is the API group that this server serves.
const GroupName = "sandbox.omnia"

var SchemeGroupVersion = schema.GroupVersion{Group: GroupName, Version: runtime.APIVersionInternal}

var (
	SchemeBuilder = runtime.NewSchemeBuilder(addKnownTypes)
	AddToScheme   = SchemeBuilder.AddToScheme
)

func Kind(kind string) schema.GroupKind { return SchemeGroupVersion.WithKind(kind).GroupKind() }

func Resource(resource string) schema.GroupResource {
	return SchemeGroupVersion.WithResource(resource).GroupResource()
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
	return nil
}
