package chaos

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// burst is three servers with a pool, and twice as many callers as it has Sandboxes.
type burst struct {
	*framework.Cluster
	servers   *framework.Servers
	etcd      *clientv3.Client
	namespace string
	agent     *sandboxclient.Client
	free      int
}

// Twice as many acquires as there are free Sandboxes come at once, and two of three servers are killed while they bind them.
func TestPool_ServersKilledInABurst_EachCallerGetsASandboxOfItsOwn(t *testing.T) {
	if *only != "" {
		t.Skip("only some faults are played")
	}
	c := framework.Get(t)
	b := &burst{Cluster: c, servers: framework.StartServers(t, c, framework.ServerOptions{Replicas: replicas}), etcd: open(t, c.Etcd), free: 100}
	if *rounds == 0 {
		b.free = 25
	}
	b.namespace = c.Namespace(t)
	c.ServiceAccount(t, b.namespace, agentName+"-facade")
	c.Create(t, framework.MakeClass("fake").OnFakeNodes().In(b.namespace),
		framework.MakeToolRegistry(registryName, b.namespace).SandboxOf("shell", v1alpha1.SandboxClassKind, "fake").Obj(),
		framework.MakeRuntime(agentName, b.namespace).ToolRegistry(registryName).MaxConcurrent(int32(2*b.free)).Obj(),
		framework.MakePool(b.namespace, agentName, "shell", int32(b.free)))
	config, err := c.AsServiceAccount(t.Context(), b.namespace, agentName+"-facade")
	require.NoError(t, err)
	b.agent = sandboxclient.New(versioned.NewForConfigOrDie(config).SandboxV1alpha1(), b.namespace)
	b.agent.DialTimeout = 0 // nothing answers on a fake node
	for round := range max(1, *rounds) {
		b.play(t, round)
	}
}

func (b *burst) play(t *testing.T, round int) {
	b.FreeSandboxes(t, b.namespace, b.free)
	ctx, cancel := context.WithTimeout(t.Context(), faultTimeout)
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	prefix := b.servers.EtcdPrefix() + "/sandbox.omnia/"
	before, err := b.etcd.Get(ctx, prefix)
	require.NoError(t, err)
	writes := b.etcd.Watch(ctx, prefix, clientv3.WithPrefix(), clientv3.WithRev(before.Header.Revision+1), clientv3.WithFilterDelete())

	got := make([]*sandboxclient.Sandbox, 2*b.free)
	for i := range got {
		running.Go(func() {
			var err error
			got[i], err = b.agent.Acquire(ctx, v1alpha1.SandboxAcquireSpec{AgentRuntime: agentName, SessionID: fmt.Sprintf("s-%d-%d", round, i), Handle: fakeHandle})
			assert.NoError(t, err)
		})
	}
	seen := &bindings{t: t, sandboxOf: map[types.UID]string{}, claimOf: map[string]types.UID{}, bound: map[types.UID]string{}}
	victims := rand.Perm(replicas)[:2]
	for _, victim := range victims {
		seen.follow(writes, len(seen.bound)+1+rand.IntN(b.free/3))
		require.NoError(t, b.servers.List[victim].Kill())
	}
	t.Logf("round %d: servers %v were killed, the second when %d of %d claims were Bound", round+1, victims, len(seen.bound), len(got))
	for _, victim := range victims {
		require.NoError(t, b.servers.List[victim].Start(ctx))
	}
	running.Wait()
	require.NotContains(t, got, (*sandboxclient.Sandbox)(nil))
	seen.follow(writes, len(got))
	addresses := map[string]bool{}
	for _, sandbox := range got {
		assert.Equal(t, seen.bound[sandbox.UID], sandbox.Addresses["mcp"], "the caller of claim %s", sandbox.Name)
		addresses[sandbox.Addresses["mcp"]] = true
	}
	require.Len(t, addresses, len(got), "two callers have one sandbox")
	b.clear(t)
}

// clear deletes the claims, and waits until their Sandboxes have gone.
func (b *burst) clear(t *testing.T) {
	api := b.Sandbox.SandboxV1alpha1()
	framework.Eventually(t, faultTimeout, "only free Sandboxes are left", func(ctx context.Context) (*v1alpha1.SandboxList, error) {
		if err := api.SandboxClaims(b.namespace).DeleteCollection(ctx, metav1.DeleteOptions{}, metav1.ListOptions{}); err != nil {
			return nil, err
		}
		return api.Sandboxes(b.namespace).List(ctx, metav1.ListOptions{FieldSelector: "spec.claimRef.name!=", Limit: 1})
	}, func(used *v1alpha1.SandboxList) bool { return len(used.Items) == 0 })
}

// bindings checks every write to etcd: whichever of the two says so, a claim has one Sandbox, and a Sandbox one claim.
type bindings struct {
	t         *testing.T
	sandboxOf map[types.UID]string
	claimOf   map[string]types.UID
	bound     map[types.UID]string // the addresses of Bound claims
}

// follow checks writes until this many claims are Bound.
func (b *bindings) follow(writes clientv3.WatchChan, bound int) {
	for len(b.bound) < bound {
		answer, open := <-writes
		require.True(b.t, open, "only %d of %d claims are Bound", len(b.bound), bound)
		for _, event := range answer.Events {
			b.check(string(event.Kv.Key), event.Kv.Value)
		}
	}
}

func (b *bindings) check(key string, value []byte) {
	switch {
	case strings.Contains(key, "/sandboxes/"):
		var s v1alpha1.Sandbox
		require.NoError(b.t, json.Unmarshal(value, &s))
		if s.Spec.ClaimRef != nil {
			b.bind(s.Spec.ClaimRef.UID, s.Name)
		}
	case strings.Contains(key, "/sandboxclaims/"):
		var claim v1alpha1.SandboxClaim
		require.NoError(b.t, json.Unmarshal(value, &claim))
		if claim.Status.SandboxName != "" {
			b.bind(claim.UID, claim.Status.SandboxName)
		}
		if framework.Bound(&claim) {
			b.bound[claim.UID] = claim.Status.Addresses["mcp"]
		}
	}
}

func (b *bindings) bind(claim types.UID, sandbox string) {
	assert.Contains(b.t, []string{"", sandbox}, b.sandboxOf[claim], "claim %s has two Sandboxes", claim)
	assert.Contains(b.t, []types.UID{"", claim}, b.claimOf[sandbox], "Sandbox %s has two claims", sandbox)
	b.sandboxOf[claim], b.claimOf[sandbox] = sandbox, claim
}
