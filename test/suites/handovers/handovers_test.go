package handovers

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/callertoken"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/preview"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

var handovers = flag.Int("handovers", 1000, "how often pods change hands")

const (
	runtimeName = "agent"
	pods        = 4
	// previewPort is an ephemeral one. A server on another port would have its pod discarded.
	previewPort = 40000
)

// world has a runtime whose few pods are reused, and two replicas of the gateway.
type world struct {
	*framework.Cluster
	t         *testing.T
	namespace string
	caller    framework.ToolCaller
	gateways  []string

	// lastOf has the latest *task of each pod, and ended has the UIDs of the claims that were deleted.
	lastOf, ended                sync.Map
	tasks, handovers, staleCalls atomic.Int64
}

// task is one claim. Its sandbox has the file /tmp/owner.
type task struct {
	number  int
	session string
	claim   v1alpha1.SandboxClaim
	streams framework.Streams
}

func TestHandovers_WithStaleCallersAndKilledLeaders_KeepClaimsApart(t *testing.T) {
	c := framework.Get(t)
	servers := framework.StartServers(t, c, framework.ServerOptions{ExtraArgs: []string{
		"--preview-domain=previews.example.net",
	}})
	w := newWorld(t, c)
	history := w.follow(servers)
	var background, workers sync.WaitGroup
	defer background.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	background.Go(func() { w.keepUsingEndedClaims(ctx) })
	var killed atomic.Bool
	background.Go(func() {
		defer killed.Store(true)
		history.killLeaderAtEachStep(ctx, servers.List[0])
	})
	for range pods {
		workers.Go(func() {
			for !t.Failed() && (w.handovers.Load() < int64(*handovers) || !killed.Load()) {
				w.runTask(ctx)
			}
		})
	}
	workers.Wait()
	t.Logf("%d tasks, %d handovers, %d calls to ended claims", w.tasks.Load(), w.handovers.Load(), w.staleCalls.Load())
}

func newWorld(t *testing.T, c *framework.Cluster) *world {
	ctx := t.Context()
	require.NoError(t, c.LoadNamedImages(ctx))
	gateway, stop, err := c.StartGateway(ctx)
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, stop()) })
	w := &world{Cluster: c, t: t, namespace: c.Namespace(t)}
	require.Len(t, gateway.Replicas, 2)
	for _, replica := range gateway.Replicas {
		w.gateways = append(w.gateways, "http://"+replica.Status.PodIP+":8080")
	}
	class := framework.MakeClass("tools").OnRealNodes().With(framework.WithToolServer).With(framework.Reuse).
		With(framework.WithNamedImages)
	c.Create(t, class.In(w.namespace))
	registry := framework.MakeToolRegistry("tools", w.namespace).SandboxOf("shell", v1alpha1.SandboxClassKind, "tools")
	c.AgentWith(t, runtimeName, registry)
	_, err = c.Kubectl(ctx, "patch", "agentruntime", runtimeName, "--namespace", w.namespace, "--type=merge",
		fmt.Sprintf("--patch=spec: {sandbox: {maxConcurrent: %d}}", pods+1))
	require.NoError(t, err)
	w.caller.Client = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 2 * pods}}
	w.caller.Token, err = c.GatewayToken(ctx, w.namespace, runtimeName+"-facade")
	require.NoError(t, err)
	return w
}

func (w *world) url(gateway string, of *task) string {
	return fmt.Sprintf("%s/mcp/%s/%s/%s/shell", gateway, w.namespace, runtimeName, of.session)
}

// persist repeats a call while the server is down.
func (w *world) persist(ctx context.Context, call func() error) {
	var last error
	_ = wait.PollUntilContextTimeout(ctx, 200*time.Millisecond, framework.PodTimeout, true,
		func(context.Context) (bool, error) {
			last = call()
			return last == nil || w.t.Failed(), nil
		})
	assert.NoError(w.t, last)
}

var (
	ownerPattern = regexp.MustCompile(`task-\d+`)
	podPattern   = regexp.MustCompile(`pod=[\w-]+`)
)

func (w *world) runTask(ctx context.Context) {
	own := &task{number: int(w.tasks.Add(1))}
	own.session = fmt.Sprint("task-", own.number)
	url := w.url(w.gateways[own.number%2], own)
	claims := w.Sandbox.SandboxV1alpha1().SandboxClaims(w.namespace)
	image := framework.NamedImages[rand.IntN(len(framework.NamedImages))]
	w.persist(ctx, func() (err error) {
		if own.streams, err = w.caller.StreamsIn(ctx, url, image); err != nil {
			return err
		}
		found, err := claims.List(ctx, metav1.ListOptions{FieldSelector: "spec.sessionID=" + own.session})
		if err == nil {
			own.claim = found.Items[0]
		}
		return err
	})
	var said string
	run := func(command string) {
		w.persist(ctx, func() (err error) {
			said, err = w.caller.Run(ctx, url+"?mustExist=true", command)
			return err
		})
		w.assertOnlyOf(own, said)
	}
	run(fmt.Sprintf("echo pod=$(%s); echo owner-%s | tee -a /tmp/owner /dev/shm/owner; httpd -p %d -h /tmp",
		framework.PrintPodUID, own.session, previewPort))
	earlier, reused := w.lastOf.Swap(podPattern.FindString(said), own)
	if reused {
		w.handovers.Add(1)
	}
	assert.Less(w.t, w.tasks.Load(), 2*w.handovers.Load()+50, "most tasks reuse a pod")
	for _, gateway := range w.gateways {
		// This is the control, and it leaves the gateway with an answer and a connection to reuse.
		w.persist(ctx, func() error {
			if said := w.readOwner(ctx, gateway, own, own.number); !strings.Contains(said, "owner-"+own.session) {
				return errors.New(said)
			}
			return nil
		})
		if reused {
			w.callEnded(ctx, gateway, earlier.(*task), earlier.(*task).number)
		}
	}
	run("cat /tmp/owner /dev/shm/owner; echo $IMAGE")
	assert.Contains(w.t, said, image)
	w.persist(ctx, func() error { // past the gateways, so that they do not learn of it
		return client.IgnoreNotFound(claims.Delete(ctx, own.claim.Name, metav1.DeleteOptions{}))
	})
	w.ended.Store(own.claim.UID, nil)
}

func (w *world) assertOnlyOf(own *task, said string) {
	for _, name := range ownerPattern.FindAllString(said, -1) {
		assert.Equal(w.t, own.session, name, said)
	}
}

func (w *world) callEnded(ctx context.Context, gateway string, ended *task, kind int) {
	w.staleCalls.Add(1)
	w.assertOnlyOf(ended, w.readOwner(ctx, gateway, ended, kind))
}

// keepUsingEndedClaims calls while their pods are being restarted and cleaned.
func (w *world) keepUsingEndedClaims(ctx context.Context) {
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		for _, last := range w.lastOf.Range {
			of := last.(*task)
			if _, ended := w.ended.Load(of.claim.UID); ended && int(w.tasks.Load())-of.number < 4*pods {
				w.callEnded(ctx, w.gateways[rand.IntN(2)], of, rand.Int())
			}
		}
	}, 200*time.Millisecond)
}

// readOwner reads /tmp/owner by one kind of connection. Those that run a command also add the caller to the file.
func (w *world) readOwner(ctx context.Context, gateway string, of *task, kind int) string {
	streams := of.streams
	streams.Base = gateway
	sign := "echo " + of.session + " >>/tmp/owner"
	switch kind % 5 {
	case 0:
		said, _ := w.caller.Run(ctx, w.url(gateway, of)+"?mustExist=true", sign+"; cat /tmp/owner")
		return said
	case 1:
		events, err := streams.Follow(ctx, "Run", fmt.Sprintf(`{"process": {"cmd": "sh", "args": ["-c", %q]}}`, sign))
		if err != nil {
			return err.Error()
		}
		_, _ = io.Copy(io.Discard, events)
		_ = events.Close()
		fallthrough
	case 2:
		return streams.Send(ctx, http.MethodGet, "/files?path=/tmp/owner", "")
	case 3:
		host := fmt.Sprintf("%d-%s.previews.example.net", previewPort, callertoken.SandboxID(of.claim.UID))
		return streams.Send(ctx, http.MethodGet, "/owner", "", "Host", host, preview.TrafficHeader, streams.Token)
	}
	said, err := w.Sandbox.SandboxV1alpha1().RESTClient().Get().Namespace(w.namespace).Resource("sandboxclaims").
		Name(of.claim.Name).SubResource("proxy", "mcp", "files").Param("path", "/tmp/owner").DoRaw(ctx)
	return fmt.Sprint(string(said), err)
}
