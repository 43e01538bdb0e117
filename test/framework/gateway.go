package framework

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/rest"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/hack/image"
)

const (
	// GatewayName is the name of the gateway's program, its ServiceAccount and its other objects.
	GatewayName = "sandbox-gateway"

	gatewayComponent = "manifests/components/gateway"
)

// Gateway is the gateway's component, installed beside servers that are processes.
type Gateway struct {
	// Address is the host:port of its Service.
	Address  string
	Replicas []corev1.Pod
}

// StartGateway runs the gateway's replicas on the real node, until stop is called.
func (c *Cluster) StartGateway(ctx context.Context) (_ *Gateway, stop func() error, _ error) {
	return c.StartGatewayFrom(ctx, "")
}

// StartGatewayFrom is StartGateway with this binary. An empty one means this tree's.
func (c *Cluster) StartGatewayFrom(ctx context.Context, binary string) (_ *Gateway, stop func() error, err error) {
	if binary == "" {
		if binary, err = image.Built(ctx, c.Root, "./cmd/"+GatewayName); err != nil {
			return nil, nil, err
		}
	}
	stop = func() error {
		_, err := c.Kubectl(context.WithoutCancel(ctx), "--namespace", SystemNamespace, "delete", "--ignore-not-found", gatewayWorkload)
		return err
	}
	tarball := filepath.Join(c.Info.Dir, "images", GatewayName+".tar")
	err = errors.Join(stop(), c.LoadImage(ctx, tarball, image.Spec{Reference: GatewayImage, Binary: binary}))
	if err := errors.Join(err, c.applyGateway(ctx, "rbac", "networkpolicy", "service", "deployment")); err != nil {
		return nil, nil, err
	}
	ip, err := c.InstalledGatewayIP(ctx)
	if err != nil {
		return nil, nil, errors.Join(err, stop())
	}
	g := &Gateway{Address: ip + ":8080"}
	g.Replicas, err = c.GatewayReplicas(ctx)
	if err != nil {
		return g, stop, err
	}
	return g, stop, awaitListener(ctx, g.Address)
}

// awaitListener waits until an address accepts connections. kube-proxy routes a Service after its pods are ready.
func awaitListener(ctx context.Context, address string) error {
	return wait.PollUntilContextTimeout(ctx, 100*time.Millisecond, PodTimeout, true, func(context.Context) (bool, error) {
		return tryDial(address) == nil, nil
	})
}

// tryDial returns an error unless an address accepts a connection.
func tryDial(address string) error {
	connection, err := net.DialTimeout("tcp", address, time.Second)
	if err == nil {
		_ = connection.Close() // it was accepted, which is all that was asked
	}
	return err
}

// GatewayReplicas are the gateway's pods that are ready and do not end.
func (c *Cluster) GatewayReplicas(ctx context.Context) ([]corev1.Pod, error) {
	pods, err := c.Kube.CoreV1().Pods(SystemNamespace).List(ctx, metav1.ListOptions{LabelSelector: "app.kubernetes.io/name=" + GatewayName})
	return slices.DeleteFunc(pods.Items, func(pod corev1.Pod) bool { return pod.DeletionTimestamp != nil || !PodReady(&pod) }), err
}

// AsGateway gives a config that has the gateway's own rights.
func (c *Cluster) AsGateway(ctx context.Context) (*rest.Config, error) {
	if err := c.applyGateway(ctx, "rbac"); err != nil {
		return nil, err
	}
	return c.AsServiceAccount(ctx, SystemNamespace, GatewayName)
}

func (c *Cluster) applyGateway(ctx context.Context, files ...string) error {
	for _, file := range files {
		text, err := os.ReadFile(filepath.Join(c.Root, gatewayComponent, file+".yaml"))
		if err != nil {
			return err
		}
		apply := c.KubectlCommand(ctx, "apply", "--server-side", "--force-conflicts", "--filename=-")
		apply.Stdin = strings.NewReader(strings.NewReplacer("image: "+GatewayName, "image: "+GatewayImage,
			"- --addr=:8080", "- --addr=:8080\n            - --preview-domain=previews.example.net").Replace(string(text)))
		if out, err := apply.CombinedOutput(); err != nil {
			return fmt.Errorf("applying the gateway's %s: %w: %s", file, err, out)
		}
	}
	return nil
}

// GatewayToken is a ServiceAccount's token for the gateway.
func (c *Cluster) GatewayToken(ctx context.Context, namespace, name string) (string, error) {
	return c.token(ctx, namespace, name, callerTokenLifetime, v1alpha1.GatewayAudience)
}

// WithToolServer makes a class a stock image with the tool server. LoadToolImages loads both.
func WithToolServer(s *v1alpha1.SandboxClassSpec) {
	s.Image, s.Args, s.ToolServer = BusyboxImage, nil, &v1alpha1.ToolServer{}
}

// PrintPodUID is a command that prints the UID of its pod. A sandbox's host name does not identify the pod.
const PrintPodUID = "grep -Eo -m1 'pods/[0-9a-f-]{36}' /proc/self/mountinfo | cut -d/ -f2"

// ToolCaller calls tools by single requests, which it never repeats.
type ToolCaller struct {
	Client *http.Client
	Token  string
}

// Send returns an answer as Said does.
func (c ToolCaller) Send(ctx context.Context, method, url, body string) string {
	request, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return err.Error()
	}
	request.Header.Set("Authorization", "Bearer "+c.Token)
	return Said(c.Client.Do(request))
}

// Call returns the whole answer, and also as an error unless it has the tool's own result.
func (c ToolCaller) Call(ctx context.Context, url, tool, arguments string) (string, error) {
	said := c.Send(ctx, http.MethodPost, url, fmt.Sprintf(`{"jsonrpc":"2.0","id":1,"method":"tools/call","params":{"name":%q,"arguments":%s}}`, tool, arguments))
	if !strings.Contains(said, `"structuredContent"`) {
		return said, errors.New(said)
	}
	return said, nil
}

// Run calls run_command.
func (c ToolCaller) Run(ctx context.Context, url, command string) (string, error) {
	return c.Call(ctx, url, "run_command", fmt.Sprintf(`{"command":%q}`, command))
}

// GatewayOnly gives a class's sandboxes no Service.
func GatewayOnly(s *v1alpha1.SandboxClassSpec) { s.GatewayOnly = true }

// Reuse lets the pods of a class with the tool server serve several claims in turn.
func Reuse(s *v1alpha1.SandboxClassSpec) {
	s.GatewayOnly = true
	s.Reuse = true
	s.Readiness = nil
}

// WithNamedImages makes a class of WithToolServer run as root, and permits the NamedImages.
func WithNamedImages(s *v1alpha1.SandboxClassSpec) {
	AsRoot(s)
	s.Resources.Requests[corev1.ResourceCPU] = resource.MustParse("50m")
	s.AllowedSettings = &v1alpha1.AllowedSettings{Images: NamedImages}
}
