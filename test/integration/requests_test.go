package integration

import (
	"context"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	auditv1 "k8s.io/apiserver/pkg/apis/audit/v1"
	"k8s.io/apiserver/pkg/authentication/user"
	clocktesting "k8s.io/utils/clock/testing"

	"github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/callertoken"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/core"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// taskCost has the requests to our API and the writes to our etcd that one task has caused.
type taskCost struct {
	Requests []string
	Writes   int
}

// stoppedClock never makes a renewal due, however slow the machine is. Pauses between retries still end.
type stoppedClock struct{ *clocktesting.FakeClock }

func (stoppedClock) After(pause time.Duration) <-chan time.Time { return time.After(pause) }

// A conflict, a slow pod or a cache that lags behind adds requests to some tasks, so the test repeats the task.
func TestTask_MakesNoMoreRequestsAndWritesThanItNeeds(t *testing.T) {
	want := taskCost{
		Requests: []string{
			"create sandboxclaims/acquire", // creates the claim, waits, and covers the five commands
			"create sandboxes",
			"patch sandboxclaims/status",   // Pending
			"patch sandboxes/status",       // Ready, and the claim Bound in the same transaction
			"create sandboxclaims/release", // stores why the claim ends
			"delete sandboxclaims",
			"delete sandboxes",
			"patch sandboxes", // removes the finalizer once the pod has gone
		},
		Writes: 9,
	}
	slices.Sort(want.Requests)
	w := newWorld(t, func(class *framework.ClassWrapper) {
		class.With(framework.WithToolServer).With(framework.GatewayOnly)
	})
	config, err := w.AsGateway(t.Context())
	require.NoError(t, err)
	config.Wrap(gateway.ForCallers)
	g := core.New(core.Config{
		API: versioned.NewForConfigOrDie(config).SandboxV1alpha1(), Wait: gateway.DefaultWait,
		Clock: stoppedClock{clocktesting.NewFakeClock(time.Now())},
	})
	defer g.Close()
	token := w.gatewayToken(runtimeName + "-facade")
	framework.Eventually(t, framework.PodTimeout, "a task costs only "+framework.Show(want),
		func(ctx context.Context) (taskCost, error) {
			return w.costOf(func() { w.runTask(core.WithToken(ctx, token), g) }), nil
		},
		func(got taskCost) bool { return slices.Equal(got.Requests, want.Requests) && got.Writes == want.Writes })
}

// runTask does what the gateway does for a create, five commands and an end without grace.
func (w *world) runTask(ctx context.Context, g *core.Gateway) {
	runtime := core.Runtime{Gateway: g, Route: core.Route{Namespace: w.namespace, Runtime: runtimeName}}
	asked := spec("task")
	asked.IssueToken = true
	status, err := runtime.Acquire(ctx, asked, nil)
	require.NoError(w.t, err)
	grant, _ := callertoken.ReadGrant(status.Token)
	succeed := func(*sandboxclient.Sandbox) error { return nil }
	for range 5 {
		_, err := g.Verify(ctx, status.Token, nil)
		require.NoError(w.t, err)
		require.NoError(w.t, g.NewCall(core.RouteOfGrant(grant)).Do(core.WithToken(ctx, status.Token), succeed))
	}
	require.NoError(w.t, runtime.End(ctx, asked.SessionID, asked.Handle))
}

// costOf runs a task, and waits until its Sandbox has gone.
func (w *world) costOf(task func()) (cost taskCost) {
	etcd, err := w.Etcd()
	require.NoError(w.t, err)
	defer func() { require.NoError(w.t, etcd.Close()) }()
	ctx, cancel := context.WithTimeout(w.t.Context(), framework.GoneTimeout)
	defer cancel()
	changes := etcd.Watch(ctx, w.servers.EtcdPrefix(), clientv3.WithPrefix(), clientv3.WithCreatedNotify())
	<-changes
	began := time.Now()
	task()
	for gone := false; !gone; {
		change, open := <-changes
		require.True(w.t, open, "the task's Sandbox was not deleted")
		for _, event := range change.Events {
			if key := string(event.Kv.Key); strings.Contains(key, "/"+w.namespace+"/") {
				cost.Writes++
				gone = event.Type == clientv3.EventTypeDelete && strings.Contains(key, "/sandboxes/")
			}
		}
	}
	w.noObjects()
	cost.Requests = w.requestsSince(began)
	return cost
}

// requestsSince returns what the servers' controllers and the world's agent have asked for in the world's namespace.
func (w *world) requestsSince(began time.Time) (requests []string) {
	events, err := auditEvents(shared.auditLog)
	require.NoError(w.t, err)
	for _, event := range events {
		ours := event.User.Username == user.APIServerUser || strings.HasSuffix(event.User.Username, "-facade")
		here := event.ObjectRef.Namespace == w.namespace && event.RequestReceivedTimestamp.After(began)
		if ours && here && event.Stage == auditv1.StageResponseComplete {
			requests = append(requests, event.Verb+" "+path.Join(event.ObjectRef.Resource, event.ObjectRef.Subresource))
		}
	}
	slices.Sort(requests)
	return requests
}
