// Package integration tests the server as a whole: two processes on one etcd behind a real aggregator, with a real
// kube-controller-manager and fake nodes. It refuses to look at real pods, which are test/e2e's.
package integration

import (
	"context"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned"
	"github.com/altairalabs/omnia-sandboxes/internal/server/delegation/delegationtest"
	"github.com/altairalabs/omnia-sandboxes/internal/server/spans/otlptest"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/test/doubles"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

var shared struct {
	cluster *framework.Cluster
	servers *framework.Servers
	// auditLog is the file to which both servers write their audit events.
	auditLog string
	// traces is where both servers hand on the spans of what an administrator has traced.
	traces *otlptest.Collector
	// issuer signs the delegation tokens that both servers accept.
	issuer *delegationtest.Issuer
	// usage receives the usage reports of agent sessions.
	usage usageReceiver
}

func TestMain(m *testing.M) {
	os.Exit(run(m))
}

func run(m *testing.M) int {
	dir, err := os.MkdirTemp("", "audit-")
	if err != nil {
		fmt.Fprintln(os.Stderr, "making a folder for the audit log:", err)
		return 1
	}
	defer func() { _ = os.RemoveAll(dir) }()
	args, err := auditing(dir)
	if err != nil {
		fmt.Fprintln(os.Stderr, "setting up the audit log:", err)
		return 1
	}
	if shared.traces, err = otlptest.Listen(); err != nil {
		fmt.Fprintln(os.Stderr, "starting a collector of traces:", err)
		return 1
	}
	defer shared.traces.Close()
	tracing, err := otlptest.WriteConfig(dir, shared.traces.Address(), 0)
	if err != nil {
		fmt.Fprintln(os.Stderr, "setting up traces:", err)
		return 1
	}
	shared.issuer = delegationtest.New()
	defer shared.issuer.Close()
	args = append(args, "--delegation-issuer="+shared.issuer.Name, "--delegation-jwks="+shared.issuer.JWKSURL)
	shared.usage.calls = map[string]int{}
	if shared.usage.Ledger, err = doubles.NewLedger(filepath.Join(dir, "ledger")); err != nil {
		fmt.Fprintln(os.Stderr, "opening a ledger:", err)
		return 1
	}
	receiver := httptest.NewServer(&shared.usage)
	defer receiver.Close()
	args = append(args, "--usage-report-url="+receiver.URL, "--usage-token-file=")
	args = append(args, "--tracing-config-file="+tracing)
	args = append(args, fmt.Sprintf("--shutdown-delay-duration=%s", shutdownDelay))
	return framework.Main(m, framework.ServerOptions{Replicas: 2, OwnCertificate: true, ExtraArgs: args}, func(c *framework.Cluster, s *framework.Servers) {
		shared.cluster, shared.servers = c, s
	})
}

const (
	runtimeName = "agent"
	handle      = "shell/default"
	// shutdownDelay is how long a server serves on after it was told to end, as in the manifests.
	shutdownDelay = 5 * time.Second
)

// world is a namespace with a runtime, a ToolRegistry, and a class of its own.
type world struct {
	*framework.Cluster
	t         *testing.T
	servers   *framework.Servers
	namespace string
	class     string
	// agent calls as the runtime's own ServiceAccount, through the aggregator.
	agent versioned.Interface
}

func onFakeNodes(*framework.ClassWrapper) {}

// newWorld makes a world whose class is changed as given; it builds sandboxes on fake nodes.
func newWorld(t *testing.T, change func(*framework.ClassWrapper)) *world {
	t.Helper()
	w := &world{Cluster: shared.cluster, servers: shared.servers, t: t}
	w.namespace = w.Namespace(t)
	class := framework.MakeClass("fake-" + w.namespace).OnFakeNodes()
	change(class)
	w.class = class.Cluster().Name
	w.CreateClasses(t, class)
	w.agent = w.Agent(t, w.namespace, runtimeName, w.class)
	return w
}

// acquire asks once, waiting as long as one call may.
func (w *world) acquire(set versioned.Interface, session string) (*v1alpha1.SandboxAcquireStatus, error) {
	got, err := set.SandboxV1alpha1().SandboxClaims(w.namespace).Acquire(w.t.Context(), v1alpha1.AnyClaim,
		framework.MakeAcquire(runtimeName, session, handle), metav1.CreateOptions{})
	if err != nil {
		return nil, err
	}
	return &got.Status, nil
}

// acquireNow asks once and does not wait.
func (w *world) acquireNow(set versioned.Interface, session string) (*v1alpha1.SandboxAcquireStatus, error) {
	body := framework.MakeAcquire(runtimeName, session, handle)
	body.Spec.WaitSeconds = ptr.To[int32](0)
	got, err := set.SandboxV1alpha1().SandboxClaims(w.namespace).Acquire(w.t.Context(), v1alpha1.AnyClaim, body, metav1.CreateOptions{})
	if err != nil {
		return nil, err
	}
	return &got.Status, nil
}

// bound acquires until the claim is Bound.
func (w *world) bound(session string) *v1alpha1.SandboxClaim {
	w.t.Helper()
	got, err := w.acquire(w.agent, session)
	require.NoError(w.t, err)
	return w.Claim(w.t, w.namespace, got.ClaimName, framework.Bound)
}

// helper is the client helper of the runtime. Nothing answers on a fake node, so it does not dial.
func (w *world) helper() *sandboxclient.Client {
	c := sandboxclient.New(w.agent.SandboxV1alpha1(), w.namespace)
	c.DialTimeout = 0
	return c
}

func spec(session string) v1alpha1.SandboxAcquireSpec {
	return v1alpha1.SandboxAcquireSpec{AgentRuntime: runtimeName, SessionID: session, Handle: handle}
}

// pod is a claim's one pod that is not ending.
func (w *world) pod(claim *v1alpha1.SandboxClaim) *corev1.Pod {
	w.t.Helper()
	return w.PodOf(w.t, w.namespace, claim.UID)
}

// objects names the namespace's Sandboxes and what they consist of.
func (w *world) objects(ctx context.Context) (string, error) {
	return w.Kubectl(ctx, "--namespace", w.namespace, "get", "sandboxes.sandbox.omnia,pods,services,networkpolicies,endpointslices",
		"--selector", v1alpha1.LabelAgentRuntime, "--output", "name")
}

// noObjects waits until no Sandbox is left in the namespace, and nothing of one.
func (w *world) noObjects() {
	w.t.Helper()
	framework.Eventually(w.t, framework.GoneTimeout, "no object of a sandbox is left", w.objects, func(names string) bool { return names == "" })
}

// agentOf calls a server as the runtime's ServiceAccount, past the aggregator.
func (w *world) agentOf(server *framework.Server) versioned.Interface {
	w.t.Helper()
	config, err := w.AsServiceAccount(w.t.Context(), w.namespace, runtimeName+"-facade")
	require.NoError(w.t, err)
	set, err := versioned.NewForConfig(server.Direct(config))
	require.NoError(w.t, err)
	return set
}

// administratorOf calls a server as the cluster's administrator, past the aggregator.
func (w *world) administratorOf(server *framework.Server) versioned.Interface {
	w.t.Helper()
	set, err := versioned.NewForConfig(server.Direct(w.Config))
	require.NoError(w.t, err)
	return set
}

// direct calls each server as the runtime's ServiceAccount, past the aggregator.
func (w *world) direct() []versioned.Interface {
	w.t.Helper()
	var direct []versioned.Interface
	for _, server := range w.servers.List {
		direct = append(direct, w.agentOf(server))
	}
	return direct
}

// startsAgain has every server run and reached when the test ends, for the tests that follow it, however it ends. It comes
// before the first of them is stopped.
func (w *world) startsAgain() {
	w.t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 4*time.Minute)
		defer cancel()
		for _, server := range w.servers.List {
			if !server.Running() {
				assert.NoError(w.t, server.Start(ctx))
			}
			assert.NoError(w.t, server.AddEndpoint(ctx))
		}
		assert.NoError(w.t, w.WaitServed(ctx))
	})
}
