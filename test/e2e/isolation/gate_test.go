package isolation

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/hack/image"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

const toolPort = "9000"

// withToolServer runs the tool server in the attacker's image, at a port that leaves 8080 to the attacker.
func withToolServer(s *v1alpha1.SandboxClassSpec) {
	s.Args, s.Readiness, s.ToolServer = nil, nil, &v1alpha1.ToolServer{}
	s.Ports = []v1alpha1.ClassPort{{Name: "mcp", Port: 9000}}
}

// fastSandbox acquires sandboxes until the server knows enough of the node and the image to start one without an init container.
func (w *world) fastSandbox(name string) *sandbox {
	w.t.Helper()
	turn := 0
	return framework.Eventually(w.t, framework.PodTimeout, "a pod has no init container", func(ctx context.Context) (*sandbox, error) {
		turn++
		s := w.bound(name, fmt.Sprint("fast-", turn))
		if len(s.pod.Spec.InitContainers) > 0 {
			return nil, w.Client.Delete(ctx, s.claim)
		}
		return s, nil
	}, func(s *sandbox) bool { return s != nil })
}

// fromNode calls as a process of the node, which no NetworkPolicy keeps out.
var fromNode = dialing((&net.Dialer{Timeout: time.Second}).DialContext)

// dialing returns a caller that opens a new connection for each request.
func dialing(dial func(ctx context.Context, network, address string) (net.Conn, error)) framework.ToolCaller {
	transport := &http.Transport{DisableKeepAlives: true, DialContext: dial}
	return framework.ToolCaller{Client: &http.Client{Timeout: framework.Shortly, Transport: transport}}
}

// command runs a program for up to two seconds, straight at a pod's tool server.
func command(ctx context.Context, from framework.ToolCaller, pod *corev1.Pod, args ...string) (string, error) {
	arguments, _ := json.Marshal(map[string]any{"args": args, "timeout_seconds": 2})
	return from.Call(ctx, "http://"+net.JoinHostPort(pod.Status.PodIP, toolPort)+"/mcp", "run_command", string(arguments))
}

// addressedPod returns a claim and its pod, or no pod while that has no address.
func (w *world) addressedPod(ctx context.Context, name string) (*v1alpha1.SandboxClaim, *corev1.Pod) {
	claim, err := w.Sandbox.SandboxV1alpha1().SandboxClaims(w.namespace).Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return nil, nil
	}
	pods, _ := w.PodsOf(ctx, w.namespace, claim.UID) // the caller asks again
	if len(pods) == 0 || pods[0].Status.PodIP == "" {
		return claim, nil
	}
	return claim, &pods[0]
}

// commandsAtOnce sends a command to a claim's pod from the moment that it has an address, until it has run.
func (w *world) commandsAtOnce(name string, args []string) {
	var pod *corev1.Pod
	assert.NoError(w.t, wait.PollUntilContextTimeout(w.t.Context(), 100*time.Millisecond, 2*framework.PodTimeout, true, func(ctx context.Context) (bool, error) {
		_, pod = w.addressedPod(ctx, name)
		return pod != nil, nil
	}))
	assert.NoError(w.t, wait.PollUntilContextTimeout(w.t.Context(), 20*time.Millisecond, 2*framework.PodTimeout, true, func(ctx context.Context) (bool, error) {
		said, _ := command(ctx, fromNode, pod, args...)
		return strings.Contains(said, `"timed_out":true`), nil
	}))
}

func TestToolServer_ServesNothing_UntilThePolicyHolds(t *testing.T) {
	t.Parallel()
	for when, starts := range map[string]func(s *sandbox, class string) (claim string, shut func()){
		"in a new pod": (*sandbox).startsAnotherOpened,
		"after a restart": func(s *sandbox, _ string) (string, func()) {
			_, shut := s.open()
			return s.restarted(), shut
		},
	} {
		t.Run(when, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t, map[string]change{"tools": withToolServer})
			claim, shut := starts(w.fastSandbox("tools"), "tools")
			w.servesNothing(when, claim, fromNode, shut)
		})
		t.Run(when+", with gatewayOnly", func(t *testing.T) {
			t.Parallel()
			w := newWorld(t, map[string]change{gatewayOnly: asGatewayOnly})
			claim, shut := starts(w.fastSandbox(gatewayOnly), gatewayOnly)
			w.servesNothing(when+", with gatewayOnly", claim, fromNode, shut)
		})
		t.Run(when+", as full root", func(t *testing.T) {
			t.Parallel()
			w := newFullRootWorld(t, nil)
			agent := w.fromAgent()
			claim, shut := starts(w.fastSandbox(fullRoot), fullRoot)
			w.servesNothing(when+", as full root", claim, agent, shut)
		})
	}
}

// startsAnotherOpened opens the namespace between the creation of a new claim's pod and its start. The controller would
// not create the pod any later, so the pod waits for a label of the node meanwhile.
func (s *sandbox) startsAnotherOpened(class string) (claim string, shut func()) {
	kubectl := func(args ...string) {
		said, err := s.Kubectl(s.t.Context(), args...)
		require.NoError(s.t, err, said)
	}
	label := "test.example.com/" + s.namespace
	kubectl("patch", "clustersandboxclass", class+"-"+s.namespace, "--type=merge",
		"--patch=spec: {nodeSelector: {"+label+": open}}")
	for turn := 0; claim == ""; turn++ { // the server may not have seen the change yet
		name := s.waits(class, fmt.Sprint("new-", turn))
		pod := framework.Eventually(s.t, framework.PodTimeout, "its pod exists", func(ctx context.Context) ([]corev1.Pod, error) {
			found, err := s.Sandbox.SandboxV1alpha1().SandboxClaims(s.namespace).Get(ctx, name, metav1.GetOptions{})
			if err != nil {
				return nil, err
			}
			return s.PodsOf(ctx, s.namespace, found.UID)
		}, func(pods []corev1.Pod) bool { return len(pods) > 0 })[0]
		if pod.Spec.NodeSelector[label] != "" {
			claim = name
		}
	}
	_, shut = s.open()
	s.until(true, s.source(), []target{tcp("", shared.outside.Address)})
	kubectl("label", "node", s.pod.Spec.NodeName, label+"=open")
	return claim, shut
}

func withToolsAndConnection(s *v1alpha1.SandboxClassSpec) {
	withToolServer(s)
	framework.Requires("tracker")(s)
}

// The controller creates no pod while another policy opens it, so it is a restart that meets one.
func TestToolServer_WithConnections_ServesNothingAfterARestart_UntilThePolicyHolds(t *testing.T) {
	t.Parallel()
	w := newWorld(t, map[string]change{"tools": withToolsAndConnection})
	w.Create(t, framework.TrackerSecret(w.namespace), shared.tracker.Connection(w.namespace))
	s := w.fastSandbox("tools")
	_, shut := w.open()
	w.servesNothing("with Connections", s.restarted(), fromNode, shut)
}

func TestToolServer_WithConnections_WritesTheCertificates_BesideAProgramThatStaysReadOnly(t *testing.T) {
	t.Parallel()
	require.NoError(t, shared.cluster.LoadToolImages(t.Context()))
	w := newWorld(t, map[string]change{"tools": func(s *v1alpha1.SandboxClassSpec) {
		withToolsAndConnection(s)
		s.Image = framework.BusyboxImage
	}})
	w.Create(t, framework.TrackerSecret(w.namespace), shared.tracker.Connection(w.namespace))
	said, err := w.Shell(t.Context(), w.fastSandbox("tools").pod, "/",
		`head -n 1 "$SSL_CERT_FILE" && cat "$APT_CONFIG" && test -s /.omnia/ca-bundle.p12 && ! rm -f /.omnia/sandbox-tools`)
	require.NoError(t, err, said)
	assert.Contains(t, said, "BEGIN CERTIFICATE")
	assert.Contains(t, said, `CAInfo "/.omnia/ca-bundle.crt"`)
}

// restarted kills the tool server once a policy has opened its sandbox, and returns the claim's name.
func (s *sandbox) restarted() string {
	s.until(true, s.source(), []target{tcp("", shared.outside.Address)})
	process, err := framework.ProcessOf(s.pod.UID, "sandbox-tools")
	require.NoError(s.t, err)
	require.NoError(s.t, process.Kill())
	return s.claim.Name
}

// servesNothing proves that a claim's tool server runs no command until shut has removed the policy that opens it.
func (w *world) servesNothing(when, name string, from framework.ToolCaller, shut func()) {
	t := w.t
	p := prove(t, "the tool server serves nothing while its NetworkPolicy does not hold, "+when)
	var calls, served int
	framework.Eventually(t, framework.PodTimeout, "the claim is not isolated", func(ctx context.Context) (*v1alpha1.SandboxClaim, error) {
		claim, pod := w.addressedPod(ctx, name)
		runs := func(c corev1.ContainerStatus) bool { return c.State.Running != nil }
		if pod != nil && slices.ContainsFunc(pod.Status.ContainerStatuses, runs) {
			calls++
			if _, err := command(ctx, from, pod, "/attacker", "noop"); err == nil {
				served++
			}
		}
		return claim, nil
	}, func(claim *v1alpha1.SandboxClaim) bool {
		return claim != nil && framework.Reason(claim) == v1alpha1.ReasonEgressNotIsolated
	})
	p.attempted(calls > 0 && served == 0, "of %d commands to its running container, %d are served", calls, served)

	shut()
	claim := framework.Eventually(t, framework.PodTimeout, "it is Bound", func(ctx context.Context) (*v1alpha1.SandboxClaim, error) {
		return w.Sandbox.SandboxV1alpha1().SandboxClaims(w.namespace).Get(ctx, name, metav1.GetOptions{})
	}, framework.Bound)
	said, _ := command(t.Context(), from, w.podOf(claim), "/attacker", "noop")
	p.passed("once it holds", said)
}

// The runtime mounts the tools where the image's link leads, and then covers them with the image's own volume.
func TestImage_WithALinkAtTheToolsPath_DoesNotRunItsOwnProgram(t *testing.T) {
	t.Parallel()
	const name, own = "sandbox.omnia/impostor:dev", "/opt/own"
	attacker, err := image.Built(t.Context(), shared.cluster.Root, framework.AttackerPackage)
	require.NoError(t, err)
	require.NoError(t, shared.cluster.LoadImage(t.Context(), filepath.Join(t.TempDir(), "impostor.tar"), image.Spec{
		Reference: name, Binary: attacker, Files: map[string]string{own + "/sandbox-tools": attacker},
		Links: map[string]string{v1alpha1.ToolsPath: own}, Volumes: map[string]struct{}{own: {}},
	}))
	w := newWorld(t, map[string]change{"tools": func(s *v1alpha1.SandboxClassSpec) {
		withToolServer(s)
		framework.AsRoot(s)
		s.Image = name
	}})
	s, p := w.fastSandbox("tools"), prove(t, "an image cannot put a program of its own in the tool server's place")
	said, err := command(t.Context(), fromNode, s.pod, v1alpha1.ToolsProgram)
	p.attempted(err == nil, "with a link at %s, the tool server still answers", v1alpha1.ToolsPath)
	p.controlled(strings.Contains(said, "usage: attacker"), "%s is the image's program", v1alpha1.ToolsProgram)
}
