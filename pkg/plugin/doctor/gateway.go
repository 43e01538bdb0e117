package doctor

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/portforward"
	"k8s.io/client-go/transport"
	"k8s.io/client-go/transport/spdy"
	"k8s.io/streaming/pkg/httpstream"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

func (t *trial) gateway(ctx context.Context) (Check, error) {
	switch err := t.Objects.Get(ctx, inSystem(gatewayName), &appsv1.Deployment{}); {
	case apierrors.IsNotFound(err):
		return skipped("the gateway is not installed"), nil
	case err != nil:
		return Check{}, err
	}
	pod, check, err := t.awaitPods(ctx, gatewayName)
	if err != nil || check.Result != Passed {
		return check, err
	}
	token := &authenticationv1.TokenRequest{Spec: authenticationv1.TokenRequestSpec{Audiences: []string{v1alpha1.GatewayAudience}}}
	if err := t.Objects.SubResource("token").Create(ctx, &corev1.ServiceAccount{ObjectMeta: t.meta(agentAccount)}, token); err != nil {
		return Check{}, err
	}
	if t.tunnel, err = openTunnel(ctx, t.REST, pod, "8080", token.Status.Token); err != nil {
		return Check{}, fmt.Errorf("forwarding a port to pod %s: %w", pod.Name, err)
	}
	began := t.Clock.Now()
	result, err := t.runTools(ctx, t.first, "--version")
	if err == nil && (result.ExitCode != 0 || result.Stdout == "") {
		err = fmt.Errorf("exit code %d: %s", result.ExitCode, result.Stderr)
	}
	if err != nil {
		t.tunnel.close()
		t.tunnel = nil
		return failed(fmt.Sprintf("a command through pod %s has failed: %v", pod.Name, err),
			"The gateway must reach the Kubernetes API and sandboxes' pods: check NetworkPolicy "+gatewayName+" in "+systemNamespace+", and the pod's log."), nil
	}
	return passed("a command ran with an agent's token in %s", t.Clock.Since(began).Round(time.Millisecond)), nil
}

// tunnel is a forwarded port of a pod. The API server's proxy would not do, because it removes the token.
type tunnel struct {
	url    string
	client *http.Client
	close  func()
}

// openTunnel waits for the tunnel until ctx ends. The tunnel itself lasts until it is closed.
func openTunnel(ctx context.Context, config *rest.Config, pod *corev1.Pod, port, token string) (_ *tunnel, err error) {
	dialer, err := forwardingDialer(config, pod)
	if err != nil {
		return nil, err
	}
	lifetime, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer func() {
		if err != nil {
			stop()
		}
	}()
	ready, ended := make(chan struct{}), make(chan error, 1)
	forwarder, err := portforward.NewOnAddressesForStreamingWithContext(lifetime, dialer,
		[]string{"127.0.0.1"}, []string{":" + port}, ready, io.Discard, io.Discard)
	if err != nil {
		return nil, err
	}
	go func() { ended <- forwarder.ForwardPorts() }()
	select {
	case err := <-ended:
		return nil, err
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-ready:
	}
	ports, err := forwarder.GetPorts()
	if err != nil {
		return nil, err
	}
	scheme := "http"
	if len(flagValues(&pod.Spec, "--tls-cert-file")) > 0 {
		scheme = "https"
	}
	// The API server vouches for the tunnel's other end, and the gateway's certificate is for another name.
	direct := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	return &tunnel{
		url:    fmt.Sprintf("%s://127.0.0.1:%d", scheme, ports[0].Local),
		client: &http.Client{Transport: transport.NewBearerAuthRoundTripper(token, direct)},
		close:  stop,
	}, nil
}

// forwardingDialer tries WebSocket and then SPDY, because proxies in front of API servers may pass only one of them.
func forwardingDialer(config *rest.Config, pod *corev1.Pod) (httpstream.Dialer, error) {
	server, _, err := rest.DefaultServerUrlFor(config)
	if err != nil {
		return nil, err
	}
	address := server.JoinPath("/api/v1/namespaces", pod.Namespace, "pods", pod.Name, "portforward")
	byWebSocket, err := portforward.NewSPDYOverWebsocketDialerForStreaming(address, config)
	if err != nil {
		return nil, err
	}
	roundTripper, upgrader, err := spdy.RoundTripperFor(config)
	if err != nil {
		return nil, err
	}
	bySPDY := spdy.NewDialerForStreaming(upgrader, &http.Client{Transport: roundTripper}, http.MethodPost, address)
	return portforward.NewFallbackDialerForStreaming(byWebSocket, bySPDY, func(error) bool { return true }), nil
}
