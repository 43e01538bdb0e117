// Package actor has what the suites share: an installation, and the people who use it from a terminal. A Person runs
// scripts, a Coder also has mock hosts, an Evaluator a Debian mirror and a registry, and an Agent a token for the
// gateway.
package actor

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	sandboxv1alpha1 "github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned/typed/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

const (
	RuntimeName = "agent"
	Handle      = "shell/default"

	InstallTimeout   = 5 * time.Minute
	uninstallTimeout = 4 * time.Minute

	// OfGateway selects the pods of the gateway.
	OfGateway = "app.kubernetes.io/name=sandbox-gateway"
)

// World is an installation, and a namespace with a runtime and a class on the real node.
type World struct {
	*framework.Cluster
	T            *testing.T
	installation *framework.Installation
	uninstalled  bool
	NS           string
	sandboxes    *sandboxclient.Client
	// Claims is what sandboxes calls, each call by itself and once.
	Claims sandboxv1alpha1.SandboxClaimInterface
}

// Install installs an overlay for the test, after what the overlay asks for, and uninstalls it at its end if the test does
// not.
func Install(t *testing.T, overlay string, prepare func(context.Context) error) *World {
	t.Helper()
	w := &World{Cluster: framework.Get(t), T: t}
	ctx, cancel := context.WithTimeout(t.Context(), InstallTimeout)
	defer cancel()
	require.NoError(t, w.InstallOmnia(ctx))
	require.NoError(t, w.LoadSampleImages(ctx))
	installation, err := w.InstallOverlay(ctx, overlay, prepare)
	if err != nil {
		w.ShowServer()
	}
	require.NoError(t, err)
	w.installation = installation
	t.Cleanup(func() {
		if t.Failed() {
			w.ShowServer()
		}
		w.Uninstall()
	})
	w.Prepare()
	return w
}

// Prepare makes what an acquire needs.
func (w *World) Prepare() {
	w.T.Helper()
	w.NS = w.Namespace(w.T)
	class := framework.MakeClass("installed-" + w.NS).OnRealNodes()
	w.Create(w.T, class.Cluster())
	set := w.Agent(w.T, w.NS, RuntimeName, class.Cluster().Name)
	w.Claims = set.SandboxV1alpha1().SandboxClaims(w.NS)
	w.sandboxes = sandboxclient.New(set.SandboxV1alpha1(), w.NS)
	w.sandboxes.DialTimeout = 0 // the test's own process is no pod of the runtime
}

func (w *World) Acquire(session string) *sandboxclient.Sandbox {
	w.T.Helper()
	sandbox, err := w.sandboxes.Acquire(w.T.Context(),
		v1alpha1.SandboxAcquireSpec{AgentRuntime: RuntimeName, SessionID: session, Handle: Handle})
	require.NoError(w.T, err)
	return sandbox
}

// Servers are the server's pods.
func (w *World) Servers() []corev1.Pod {
	w.T.Helper()
	pods, err := w.Kube.CoreV1().Pods(framework.SystemNamespace).List(w.T.Context(), metav1.ListOptions{LabelSelector: "app.kubernetes.io/name=" + framework.ServerName})
	require.NoError(w.T, err)
	return pods.Items
}

func (w *World) Uninstall() {
	w.T.Helper()
	if w.uninstalled {
		return
	}
	w.uninstalled = true
	ctx, cancel := context.WithTimeout(context.Background(), uninstallTimeout)
	defer cancel()
	assert.NoError(w.T, w.installation.Uninstall(ctx))
}

func (w *World) ShowServer() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	for _, args := range [][]string{
		{"get", "pods,events", "--output", "wide"},
		{"logs", "--selector", "app.kubernetes.io/name=" + framework.ServerName, "--tail", "60"},
		{"logs", "--selector", OfGateway, "--tail", "20"},
		{"logs", "--selector", "app.kubernetes.io/name=" + snapshotapi.StoreName, "--tail", "20"},
	} {
		out, err := w.Kubectl(ctx, append([]string{"--namespace", framework.SystemNamespace}, args...)...)
		w.T.Log(out, err)
	}
}

// NothingLeft looks for what an uninstallation could leave: objects of ours, sandboxes, and namespaces that do not end.
func (w *World) NothingLeft() {
	w.T.Helper()
	const ours = "--selector=app.kubernetes.io/part-of=omnia-sandboxes"
	for _, args := range [][]string{
		{"get", "namespace", framework.SystemNamespace, "--ignore-not-found"},
		{"get", "clusterroles,clusterrolebindings,apiservices,flowschemas,prioritylevelconfigurations", ours},
		{"get", "rolebindings", "--namespace", metav1.NamespaceSystem, ours},
		{"get", "pods,services,endpointslices,networkpolicies", "--namespace", w.NS},
	} {
		framework.Eventually(w.T, framework.GoneTimeout, "nothing is left of "+args[1], func(ctx context.Context) (string, error) {
			return w.Kubectl(ctx, append(args, "--output", "name")...)
		}, func(names string) bool { return names == "" })
	}
	// A group that is announced and not served would hold up every namespace of the cluster.
	_, err := w.Kubectl(w.T.Context(), "delete", "namespace", w.NS, "--timeout="+framework.GoneTimeout.String())
	require.NoError(w.T, err)
}
