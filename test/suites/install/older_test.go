package install

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
)

func TestHostWithoutMutatingAdmissionPolicies_AcceptsAnAcquire(t *testing.T) {
	w := &actor.World{Cluster: framework.Get(t), T: t}
	server := framework.StartServers(t, w.Cluster, framework.ServerOptions{}).List[0] // from now on, no other test uses the cluster
	require.NoError(t, server.Stop())
	restart := func(ctx context.Context, flags ...string) error {
		return errors.Join(w.KillComponent(ctx, "kube-apiserver"), w.StartComponent(ctx, "kube-apiserver", flags...))
	}
	t.Cleanup(func() { assert.NoError(t, restart(context.Background())) })
	require.NoError(t, restart(t.Context(), "--emulated-version=1.35"))
	served, err := w.Kubectl(t.Context(), "get", "--raw", "/apis/admissionregistration.k8s.io/v1")
	require.NoError(t, err)
	require.NotContains(t, served, "mutatingadmissionpolicies")

	require.NoError(t, w.LoadSampleImages(t.Context()))
	require.NoError(t, server.Start(t.Context()))
	require.NoError(t, w.WaitServed(t.Context()))
	w.Prepare()
	w.Acquire("s")
}
