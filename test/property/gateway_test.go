package property

import (
	"context"
	"fmt"
	"net/http"
	"path"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/clock"
	"pgregory.net/rapid"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/framework/played"
)

// conversationsOfCheck is how many conversations share the replicas of one check.
const conversationsOfCheck = 6

var sandboxInstances = []string{"one", "two"}

// conversation is what a session's claims would be if each call acquired before it ran.
type conversation struct {
	name     string
	released map[string]bool // by instance
	// uncertain are the released instances after whose release another was called. A late report may keep those too.
	uncertain map[string]bool
}

func (c *conversation) call(instance string) {
	if c.released[instance] {
		clear(c.released)
	}
	for other := range c.released {
		c.uncertain[other] = true
	}
}

func (c *conversation) release(instances ...string) {
	for _, instance := range instances {
		c.released[instance], c.uncertain[instance] = true, false
	}
}

// A gateway reports a repeated call only afterwards. Whichever replicas get the calls and releases, their order must decide which sandboxes stay.
func TestCallsAndReleases_ThroughAnyReplica_TheirOrderDecides(t *testing.T) {
	cluster := framework.Get(t)
	framework.StartServers(t, cluster, framework.ServerOptions{Replicas: 2})
	rapid.Check(t, func(rt *rapid.T) {
		g := newGateways(t, cluster)
		var all []*conversation
		for i := range conversationsOfCheck {
			c := &conversation{name: fmt.Sprint("s", i), released: map[string]bool{}, uncertain: map[string]bool{}}
			all = append(all, c)
			for _, instance := range sandboxInstances {
				g.call(rt, 0, c, instance)
			}
			for range rapid.IntRange(2, 10).Draw(rt, "steps") {
				g.step(rt, c)
			}
		}
		for _, stop := range g.stops { // which reports the last calls
			stop()
		}
		for _, c := range all {
			g.judge(rt, c)
		}
	})
}

// gateways are two replicas, and a namespace with a runtime.
type gateways struct {
	*framework.Cluster
	agent     framework.ToolCaller
	namespace string
	urls      []string
	stops     []func()
	ran       atomic.Int64
}

func newGateways(t *testing.T, cluster *framework.Cluster) *gateways {
	g := &gateways{Cluster: cluster, namespace: cluster.Namespace(t)}
	g.ServiceAccount(t, g.namespace, "agent-facade")
	g.Create(t, framework.MakeClass(usualClass).OnFakeNodes().In(g.namespace),
		framework.MakeToolRegistry(registryName, g.namespace).SandboxOf("shell", v1alpha1.SandboxClassKind, usualClass).MaxInstances(2).Obj(),
		framework.MakeRuntime("agent", g.namespace).ToolRegistry(registryName).MaxConcurrent(2*conversationsOfCheck).ReleaseGrace(time.Hour).Obj())
	token, err := g.GatewayToken(t.Context(), g.namespace, "agent-facade")
	require.NoError(t, err)
	g.agent = framework.ToolCaller{Client: &http.Client{}, Token: token}
	for range 2 {
		url, stop := played.Gateway(t, cluster, clock.RealClock{}, func(context.Context, string) error {
			g.ran.Add(1)
			return nil
		})
		g.urls, g.stops = append(g.urls, url+"/mcp/"+g.namespace+"/agent/"), append(g.stops, stop)
	}
	return g
}

func (g *gateways) step(rt *rapid.T, c *conversation) {
	replica, instance := rapid.IntRange(0, 1).Draw(rt, "replica"), rapid.SampledFrom(sandboxInstances).Draw(rt, "instance")
	switch rapid.SampledFrom([]string{"call", "call", "release one", "release all"}).Draw(rt, "step") {
	case "call":
		g.call(rt, replica, c, instance)
	case "release one":
		require.Regexp(rt, "^204", g.agent.Send(rt.Context(), http.MethodDelete, g.urls[replica]+c.name+"?instance="+instance, ""))
		c.release(instance)
	default:
		require.Regexp(rt, "^204", g.agent.Send(rt.Context(), http.MethodDelete, g.urls[replica]+c.name, ""))
		c.release(sandboxInstances...)
	}
}

func (g *gateways) call(rt *rapid.T, replica int, c *conversation, instance string) {
	before := g.ran.Load()
	_, err := g.agent.Run(rt.Context(), g.urls[replica]+c.name+"?instance="+instance, "true")
	require.NoError(rt, err)
	require.Equal(rt, before+1, g.ran.Load(), "a call runs once")
	c.call(instance)
}

func (g *gateways) judge(rt *rapid.T, c *conversation) {
	claims, err := g.Sandbox.SandboxV1alpha1().SandboxClaims(g.namespace).List(rt.Context(), metav1.ListOptions{FieldSelector: "spec.sessionID=" + c.name})
	require.NoError(rt, err)
	require.Len(rt, claims.Items, len(sandboxInstances))
	for _, claim := range claims.Items {
		if instance := path.Base(claim.Spec.Handle); !c.released[instance] || !c.uncertain[instance] {
			require.Equal(rt, c.released[instance], claim.Status.ReleaseAt != nil, "whether %s of session %s is released", instance, c.name)
		}
	}
}
