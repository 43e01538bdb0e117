package sandboxes

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

// hostsWorld has a Ready Sandbox with a proxy.
type hostsWorld struct {
	restoreWorld
	// confirms lets the proxy answer, and returns the generation that it was asked about.
	confirms func() int64
}

func newHostsWorld(t *testing.T) hostsWorld {
	w := hostsWorld{restoreWorld: newRestoreWorld(t, setuptest.Connect)}
	asked, awaitQueued := make(chan int64), w.StartTasks(&w.r.hosts.Confirmations)
	w.r.hosts.AskProxy = func(ctx context.Context, s *v1alpha1.Sandbox) error {
		select {
		case asked <- s.Status.Hosts.Generation:
		case <-ctx.Done():
		}
		return ctx.Err()
	}
	w.confirms = func() int64 {
		defer awaitQueued()
		return <-asked
	}
	w.Create(setuptest.Connection(), setuptest.ServerService())
	require.NoError(t, setup.IndexByProxy(t.Context(), w.Own.Cache))
	proxy := w.sandbox().ProxyName()
	w.Settle(w.proxies, proxy)
	setuptest.Update(w.World, proxy, &appsv1.Deployment{}, func(d *appsv1.Deployment) { d.Status.AvailableReplicas = 1 })
	w.settle()
	w.runs("-0", setuptest.ImageID, 0)
	w.settle()
	require.Equal(t, v1alpha1.SandboxReady, w.status().Phase)
	return w
}

func (w hostsWorld) claimHasList(generation int64) {
	setuptest.Update(w.World, "a", &v1alpha1.SandboxClaim{}, func(claim *v1alpha1.SandboxClaim) {
		claim.Status.Hosts = &v1alpha1.HostsStatus{Generation: generation}
	})
	w.settle()
}

func TestHosts_ASandboxServesWhileItsListIsReplaced_ButANewPodWaits(t *testing.T) {
	w := newHostsWorld(t)
	w.claimHasList(2)
	assert.Equal(t, v1alpha1.SandboxReady, w.status().Phase)
	assert.Equal(t, &v1alpha1.HostsStatus{Generation: 2}, w.status().Hosts)
	assert.EqualValues(t, 2, w.confirms())
	w.claimHasList(3)
	assert.False(t, w.status().Hosts.InForce, "the answer was about the earlier list")
	assert.EqualValues(t, 3, w.confirms())
	w.claimHasList(1)
	assert.Equal(t, &v1alpha1.HostsStatus{Generation: 3, InForce: true}, w.status().Hosts, "a stale claim")

	w.pod("-0", evicted)
	w.settle()
	w.runs("-1", setuptest.ImageID, 0)
	w.settle()
	require.Equal(t, v1alpha1.ReasonWaitingForEgressProxy, w.ready().Reason)
	w.confirms()
	w.settle()
	assert.Equal(t, v1alpha1.SandboxReady, w.status().Phase)
}

func TestHosts_APooledPodGetsItsTemplate_OnlyOnceTheListIsInForce(t *testing.T) {
	w := newHostsWorld(t)
	w.claimsSnapshot()
	w.claimHasList(1)
	require.Equal(t, v1alpha1.ReasonWaitingForEgressProxy, w.ready().Reason)
	w.confirms()
	w.restores(restored)
	assert.Equal(t, v1alpha1.SandboxReady, w.status().Phase)
}
