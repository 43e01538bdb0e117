package oldestkubernetes

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
)

// TestOldestKubernetes needs the cluster of hack/with-oldest-kubernetes.sh.
func TestOldestKubernetes(t *testing.T) {
	e := actor.NewEvaluator(t).In(t)
	require.Contains(t, e.Does("kubectl version"), "Server Version: v1.34.")
	require.Contains(t, e.Does("kubectl get node $1", e.Info.NodeName), "v1.34.")
	const runtime = `$(grep -m1 BinaryName "$1/etc/containerd.toml" | cut -d'"' -f2) --version`
	require.Contains(t, e.Does(runtime, e.Info.Dir), "crun version")
	e.ForksADatabase()
}
