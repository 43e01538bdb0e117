package v1alpha1

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime"
)

// ClaimFieldLabels are the field selectors that a list or watch of SandboxClaims accepts.
var ClaimFieldLabels = []string{
	"metadata.name", "metadata.namespace",
	"spec.agentRuntimeRef.name", "spec.sessionID", "spec.handle", "status.phase",
}

// SandboxFieldLabels are the field selectors that a list or watch of Sandboxes accepts.
var SandboxFieldLabels = []string{
	"metadata.name", "metadata.namespace",
	"spec.agentRuntimeRef.name", "spec.claimRef.name", "spec.egress.proxy", "status.phase",
}

// PoolFieldLabels are the field selectors that a list or watch of SandboxPools accepts.
var PoolFieldLabels = []string{"metadata.name", "metadata.namespace", "spec.agentRuntimeRef.name", "spec.sandbox"}

// DirectoryFieldLabels are the field selectors that a list or watch of WorkspaceDirectories accepts.
var DirectoryFieldLabels = []string{"metadata.name", "metadata.namespace", "spec.agentRuntimeRef.name", "spec.sessionID"}

// VersionFieldLabels are the field selectors that a list or watch of ProjectVersions accepts.
var VersionFieldLabels = []string{
	"metadata.name", "metadata.namespace", "spec.project", "spec.claimRef.name", "status.phase",
	"status.proposal.state",
}

// SessionFieldLabels are the field selectors that a list or watch of AgentSessions accepts.
var SessionFieldLabels = []string{"metadata.name", "metadata.namespace", "spec.agentRef.name", "status.principal.user", "status.phase"}

// ConnectionSessionFieldLabels are the field selectors that a list or watch of ConnectionSessions accepts.
var ConnectionSessionFieldLabels = []string{"metadata.name", "metadata.namespace", "spec.connection", "spec.subject"}

// SnapshotFieldLabels are the field selectors that a list or watch of SandboxSnapshots accepts.
var SnapshotFieldLabels = []string{
	"metadata.name", "metadata.namespace", "spec.agentRuntimeRef.name", "spec.name", "status.phase",
}

// BuildFieldLabels are the field selectors that a list or watch of SandboxBuilds accepts.
var BuildFieldLabels = []string{"metadata.name", "metadata.namespace", "spec.agentRuntimeRef.name", "status.phase"}

func addFieldLabelConversions(scheme *runtime.Scheme) error {
	for kind, accepted := range map[string][]string{
		"SandboxClaim": ClaimFieldLabels, "Sandbox": SandboxFieldLabels, SandboxPoolKind: PoolFieldLabels,
		"WorkspaceDirectory": DirectoryFieldLabels, "ProjectVersion": VersionFieldLabels, AgentSessionKind: SessionFieldLabels,
		"ConnectionSession": ConnectionSessionFieldLabels, SandboxSnapshotKind: SnapshotFieldLabels,
		SandboxBuildKind: BuildFieldLabels,
	} {
		err := scheme.AddFieldLabelConversionFunc(SchemeGroupVersion.WithKind(kind), func(label, value string) (string, string, error) {
			if !slices.Contains(accepted, label) {
				return "", "", fmt.Errorf("field selector %q is not supported for %s: use one of %s", label, kind, strings.Join(accepted, ", "))
			}
			return label, value, nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}
