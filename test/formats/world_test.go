package formats

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned"
	"github.com/altairalabs/omnia-sandboxes/internal/server/keystore"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/core"
	"github.com/altairalabs/omnia-sandboxes/pkg/snapshotstore/storetest"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

const (
	// timeout only ends a test that has failed. It is long, because the pods of all fixtures start at the same time.
	timeout = 5 * time.Minute
	// podKey is the label and the annotation that the server lets classes set.
	podKey = "example.com/team"
)

// world is a server, and the namespace of a fixture.
type world struct {
	*framework.Cluster
	t         *testing.T
	servers   *framework.Servers
	namespace string
	// archives is the directory of the snapshot store.
	archives string
}

// newServer starts a server, and creates the namespaces of fixtures.
func newServer(t *testing.T, namespaces ...string) *world {
	w := &world{Cluster: framework.Get(t), t: t, archives: t.TempDir()}
	options := framework.ServerOptions{ExtraArgs: []string{
		"--class-pod-keys=" + podKey,
		"--snapshot-store-token-file=" + storetest.NewClient(t, "", storetest.ServerToken).TokenFile,
	}}
	w.servers = framework.StartServers(t, w.Cluster, options)
	w.startStore()
	require.NoError(t, w.LoadSampleImages(t.Context()))
	// A fixture fixes its namespace's name, so an earlier run must not have left one.
	_, err := w.Kubectl(t.Context(), append([]string{"delete", "--ignore-not-found", "namespaces"}, namespaces...)...)
	require.NoError(t, err)
	for _, namespace := range namespaces {
		labels := map[string]string{v1alpha1.LabelFullRoot: v1alpha1.FullRootAllowed}
		w.CreateUntilEnd(t, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: namespace, Labels: labels}})
		w.ServiceAccount(t, namespace, "default")
		w.Create(t, framework.AllowSessions(namespace))
	}
	return w
}

// in returns the same server for a test in a namespace. If the test fails, it shows the namespace.
func (w *world) in(t *testing.T, namespace string) *world {
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(w.Describe(context.Background(), namespace))
		}
	})
	return &world{Cluster: w.Cluster, t: t, servers: w.servers, namespace: namespace, archives: w.archives}
}

// restartWith gives the server testSeal, and puts values into its etcd while it is stopped.
func (w *world) restartWith(values map[string]string) {
	t, ctx, server := w.t, w.t.Context(), w.servers.List[0]
	require.NoError(t, server.Stop())
	secret := &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: framework.SystemNamespace, Name: keystore.SecretName},
		Data:       map[string][]byte{"seal-1": testSeal[:]},
	}
	require.NoError(t, w.Client.Delete(ctx, secret.DeepCopy()))
	w.CreateUntilEnd(t, secret)
	etcd, err := w.Etcd()
	require.NoError(t, err)
	defer func() { _ = etcd.Close() }()
	for key, value := range values {
		_, err := etcd.Put(ctx, w.etcdPrefix()+key, value)
		require.NoError(t, err)
	}
	require.NoError(t, errors.Join(server.Start(ctx), w.WaitServed(ctx)))
}

func (w *world) etcdPrefix() string { return w.servers.EtcdPrefix() + "/" + v1alpha1.GroupName + "/" }

func (w *world) volume() framework.Volume {
	w.t.Helper()
	volume, err := w.VolumeOf(w.t.Context(), framework.MakeWorkspace(w.namespace))
	require.NoError(w.t, err)
	return volume
}

func (w *world) caller() *sandboxclient.Client {
	caller := w.Caller(w.namespace)
	caller.Deadline = timeout
	return caller
}

// claim waits until a claim is as wanted.
func (w *world) claim(name string, wanted func(*v1alpha1.SandboxClaim) bool) *v1alpha1.SandboxClaim {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), timeout)
	defer cancel()
	claim, err := w.WaitForClaim(ctx, w.namespace, name, wanted)
	require.NoError(w.t, err)
	return claim
}

// disruptedAfter reports whether a claim is Bound again after a disruption that is later than a time.
func disruptedAfter(since time.Time) func(*v1alpha1.SandboxClaim) bool {
	return func(c *v1alpha1.SandboxClaim) bool {
		return framework.Bound(c) && c.Status.LastDisruption != nil && c.Status.LastDisruption.At.After(since)
	}
}

func acquireSpec(session, handle string) v1alpha1.SandboxAcquireSpec {
	return v1alpha1.SandboxAcquireSpec{AgentRuntime: runtimeName, SessionID: session, Handle: handle}
}

// acquire returns the claim of a session's handle, once it is Bound.
func (w *world) acquire(session, handle string) *v1alpha1.SandboxClaim {
	w.t.Helper()
	sandbox, err := w.caller().Acquire(w.t.Context(), acquireSpec(session, handle))
	require.NoError(w.t, err)
	return w.claim(sandbox.Name, framework.Bound)
}

// run runs a script in a sandbox's workspace.
func (w *world) run(claim *v1alpha1.SandboxClaim, script string) string {
	w.t.Helper()
	out, err := w.Shell(w.t.Context(), w.PodOf(w.t, w.namespace, claim.UID), framework.WorkspacePath, script)
	require.NoError(w.t, err)
	return out
}

// localGateway is the real gateway, in the test's process, where it needs no image.
type localGateway struct {
	*world
	server *httptest.Server
	// sandbox names the sandbox of the ToolRegistry that calls go to.
	sandbox string
}

// gateway starts a gateway that accepts keys and the tokens of sandboxes, both of which the server verifies.
func (w *world) gateway() localGateway {
	config, err := w.AsGateway(w.t.Context())
	require.NoError(w.t, err)
	config.Wrap(core.PassCallerToken)
	g := gateway.New(core.Config{
		API:   versioned.NewForConfigOrDie(config).SandboxV1alpha1(),
		Reach: core.Directly(&net.Dialer{}),
		Wait:  gateway.DefaultWait,
		Clock: clock.RealClock{},
	})
	w.t.Cleanup(g.Close)
	refuse := func(context.Context, string) (string, error) { return "", apierrors.NewUnauthorized("not a key") }
	server := httptest.NewServer(g.Handler(refuse, gateway.DefaultMaxCalls))
	w.t.Cleanup(server.Close)
	return localGateway{world: w, server: server, sandbox: "tools"}
}

func (g localGateway) as(key string) framework.ToolCaller {
	return framework.ToolCaller{Client: g.server.Client(), Token: key}
}

// urlOf returns where a session's sandbox serves MCP.
func (g localGateway) urlOf(session string) string {
	return strings.Join([]string{g.server.URL, "mcp", g.namespace, runtimeName, session, g.sandbox}, "/")
}

// answer returns the first answer that has a text, or refuses the credential. The gateway does not wait for a sandbox
// for long, and asks its callers to call again.
func (g localGateway) answer(text string, send func(context.Context) string) string {
	g.t.Helper()
	return framework.Eventually(g.t, timeout, "an answer has "+text, func(ctx context.Context) (string, error) {
		return send(ctx), nil
	}, func(said string) bool { return strings.Contains(said, text) || strings.HasPrefix(said, "401 ") })
}

// run runs a script by the tool run_command, and returns its output. The script may run more than once.
func (g localGateway) run(key, session, script string) string {
	g.t.Helper()
	const marker = `"structuredContent":`
	said := g.answer(marker, func(ctx context.Context) string {
		said, _ := g.as(key).Run(ctx, g.urlOf(session), script) // the error repeats the answer
		return said
	})
	_, content, found := strings.Cut(said, marker)
	require.True(g.t, found, said)
	var result struct {
		Stdout   string `json:"stdout"`
		ExitCode int    `json:"exit_code"`
	}
	require.NoError(g.t, json.NewDecoder(strings.NewReader(content)).Decode(&result), said)
	require.Zero(g.t, result.ExitCode, said)
	return result.Stdout
}
