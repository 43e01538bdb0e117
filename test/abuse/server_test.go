package abuse

import (
	"context"
	"fmt"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

const (
	installTimeout   = 5 * time.Minute
	uninstallTimeout = 4 * time.Minute

	// agentAccount is the ServiceAccount of the AgentRuntimes of both tenants.
	agentAccount = "agent"
	// works and fails are the handles of sandboxes that become ready, and of those whose class does not exist.
	works, fails = "works/default", "fails/default"
)

// server is the server as people install it: one pod with its shipped limits.
type server struct {
	*framework.Cluster
	t       *testing.T
	pod     *corev1.Pod
	process *os.Process
}

// install installs the server for as long as the test runs.
func install(t *testing.T) *server {
	t.Helper()
	s := &server{Cluster: framework.Get(t), t: t}
	ctx, cancel := context.WithTimeout(t.Context(), installTimeout)
	defer cancel()
	require.NoError(t, s.InstallOmnia(ctx))
	require.NoError(t, s.LoadAttackerImage(ctx))
	installation, err := s.InstallOverlay(ctx, framework.LocalOverlay, nil)
	require.NoError(t, err)
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), uninstallTimeout)
		defer cancel()
		if t.Failed() {
			t.Log(s.Describe(ctx, framework.SystemNamespace))
		}
		assert.NoError(t, installation.Uninstall(ctx))
	})
	ofServer := metav1.ListOptions{LabelSelector: "app.kubernetes.io/name=" + framework.ServerName}
	pods, err := s.Kube.CoreV1().Pods(framework.SystemNamespace).List(ctx, ofServer)
	require.NoError(t, err)
	require.Len(t, pods.Items, 1)
	s.pod = &pods.Items[0]
	s.process, err = framework.ProcessOf(s.pod.UID, framework.ServerName)
	require.NoError(t, err)
	return s
}

// memoryLimit is the limit of the server's container.
func (s *server) memoryLimit() memory {
	return memory(s.pod.Spec.Containers[0].Resources.Limits.Memory().Value())
}

// peakMemory is the most memory that the server's process has had so far. The kernel counts it, so that no short peak is missed. It is 0 if the
// process has ended.
func (s *server) peakMemory() memory { return peakOf(s.process) }

func peakOf(process *os.Process) memory {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", process.Pid))
	if err != nil {
		return 0
	}
	return peakIn(string(status))
}

// neverEnded says whether the server's container is the one of the beginning.
func (s *server) neverEnded() {
	s.t.Helper()
	assert.NotZero(s.t, s.peakMemory(), "the server's process has ended")
	now, err := s.Kube.CoreV1().Pods(s.pod.Namespace).Get(s.t.Context(), s.pod.Name, metav1.GetOptions{})
	require.NoError(s.t, err)
	assert.Equal(s.t, s.pod.UID, now.UID, "the server's pod was replaced")
	for _, container := range now.Status.ContainerStatuses {
		assert.Zero(s.t, container.RestartCount, "the server was restarted:\n%s", framework.Show(container))
	}
}

// agents makes AgentRuntimes of one ServiceAccount and what they need, and gives the config of that ServiceAccount.
func (s *server) agents(namespace string, runtimes ...*framework.RuntimeWrapper) *rest.Config {
	s.t.Helper()
	s.ServiceAccount(s.t, namespace, agentAccount)
	s.Create(s.t,
		framework.MakeClass("works").OnFakeNodes().In(namespace),
		framework.MakeToolRegistry("tools", namespace).SandboxOf("works", v1alpha1.SandboxClassKind, "works").
			SandboxOf("fails", v1alpha1.SandboxClassKind, "missing").Obj())
	for _, runtime := range runtimes {
		s.Create(s.t, runtime.ToolRegistry("tools").ServiceAccount(agentAccount).Obj())
	}
	return s.as(namespace, agentAccount)
}

// as gives the config of a ServiceAccount. Its clients have connections of their own, so that what the one tenant sends cannot hold up the other's
// requests within this process.
func (s *server) as(namespace, account string) *rest.Config {
	s.t.Helper()
	config, err := s.AsServiceAccount(s.t.Context(), namespace, account)
	require.NoError(s.t, err)
	config.Dial = (&net.Dialer{}).DialContext
	return config
}

// memory is an amount of memory.
type memory int64

func (b memory) String() string { return fmt.Sprintf("%d MiB", b>>20) }

// peakIn finds the peak of the resident memory in what the kernel says of a process.
func peakIn(status string) memory {
	var kib int64
	for line := range strings.Lines(status) {
		if _, err := fmt.Sscanf(line, "VmHWM: %d kB", &kib); err == nil {
			return memory(kib << 10)
		}
	}
	return 0
}
