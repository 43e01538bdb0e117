package nodes

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

func TestGateway_NodesWithoutZones_EachGetsAReplica(t *testing.T) {
	zoned, err := cluster.Kubectl(t.Context(), "get", "nodes", "--output=name", "--selector="+corev1.LabelTopologyZone)
	require.NoError(t, err)
	require.Empty(t, zoned)

	changeWorkload(t, "deployment/"+framework.GatewayName, "rollout", "restart")

	replicas, err := cluster.GatewayReplicas(t.Context())
	require.NoError(t, err)
	require.Len(t, replicas, 2)
	assert.ElementsMatch(t, []string{first, second}, []string{replicas[0].Spec.NodeName, replicas[1].Spec.NodeName})
}
