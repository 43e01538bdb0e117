package v1alpha1

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/runtime"
)

func TestFieldLabels_OfEachKind_AreItsOwn(t *testing.T) {
	scheme := runtime.NewScheme()
	require.NoError(t, AddToScheme(scheme))
	for kind, accepted := range map[string][]string{
		"SandboxClaim": ClaimFieldLabels, "Sandbox": SandboxFieldLabels, "SandboxPool": PoolFieldLabels,
		"WorkspaceDirectory": DirectoryFieldLabels, "ProjectVersion": VersionFieldLabels,
	} {
		for _, label := range accepted {
			got, value, err := scheme.ConvertFieldLabel(SchemeGroupVersion.WithKind(kind), label, "x")
			require.NoError(t, err)
			assert.Equal(t, [2]string{label, "x"}, [2]string{got, value})
		}
	}
	_, _, err := scheme.ConvertFieldLabel(SchemeGroupVersion.WithKind("Sandbox"), "spec.sessionID", "x")
	assert.EqualError(t, err, `field selector "spec.sessionID" is not supported for Sandbox: use one of `+
		"metadata.name, metadata.namespace, spec.agentRuntimeRef.name, spec.claimRef.name, spec.egress.proxy, status.phase")
}
