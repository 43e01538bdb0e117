package framework

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/utils/ptr"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/trust"
)

// Requires makes a class require these roles.
func Requires(roles ...string) func(*v1alpha1.SandboxClassSpec) {
	return func(spec *v1alpha1.SandboxClassSpec) {
		for _, role := range roles {
			spec.Connections = append(spec.Connections, v1alpha1.ClassConnection{Role: role, Required: true})
		}
	}
}

// Binds binds each of these Connections to the role of its name, for the sandbox that was added last.
func (w *ToolRegistryWrapper) Binds(names ...string) *ToolRegistryWrapper {
	last := &w.Spec.Sandboxes[len(w.Spec.Sandboxes)-1]
	for _, name := range names {
		last.Connections = append(last.Connections, omniav1alpha1.ConnectionBinding{Role: name, Connection: name})
	}
	return w
}

// PodPortsPolicy lets the proxies of a namespace reach each of several servers. They share this machine's address, so their ports differ from the leader's.
func (s *Servers) PodPortsPolicy(namespace string) *networkingv1.NetworkPolicy {
	var rule networkingv1.NetworkPolicyEgressRule
	for _, server := range s.List {
		rule.Ports = append(rule.Ports, networkingv1.NetworkPolicyPort{Port: ptr.To(intstr.FromInt(server.PodPort))})
	}
	return &networkingv1.NetworkPolicy{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "pod-ports"}, Spec: networkingv1.NetworkPolicySpec{
		PodSelector: metav1.LabelSelector{MatchLabels: map[string]string{"app.kubernetes.io/name": ProxyProgram}},
		PolicyTypes: []networkingv1.PolicyType{networkingv1.PolicyTypeEgress}, Egress: []networkingv1.NetworkPolicyEgressRule{rule},
	}}
}

// ProxyProgram is the program of an egress proxy.
const ProxyProgram = "sandbox-egress"

// Egress is the way out of a sandbox with Connections.
type Egress struct {
	Network
	// Proxy is the host:port of its proxy, and Roots are the certificates that it trusts.
	Proxy string
	Roots *x509.CertPool
	// Replicas are the proxy's two pods.
	Replicas []corev1.Pod
}

// EgressOf gives the way out of a sandbox in which a program of this name runs, once its proxy has both replicas.
func (c *Cluster) EgressOf(ctx context.Context, pod *corev1.Pod, program string) (*Egress, error) {
	network, err := NetworkOf(pod, program)
	if err != nil {
		return nil, err
	}
	bundle, err := os.ReadFile(fmt.Sprintf("/proc/%d/root%s/%s", network, v1alpha1.ToolsPath, trust.BundleFile))
	if err != nil {
		return nil, err
	}
	service, err := c.Kube.CoreV1().Services(pod.Namespace).Get(ctx, pod.Labels[v1alpha1.LabelEgress], metav1.GetOptions{})
	if err != nil {
		return nil, err
	}
	proxy := net.JoinHostPort(service.Spec.ClusterIP, strconv.Itoa(rules.ProxyPort))
	e := &Egress{Network: network, Proxy: proxy, Roots: x509.NewCertPool()}
	e.Roots.AppendCertsFromPEM(bundle)
	return e, wait.PollUntilContextTimeout(ctx, pollInterval, PodTimeout, true, func(ctx context.Context) (bool, error) {
		pods, err := c.Kube.CoreV1().Pods(pod.Namespace).List(ctx, metav1.ListOptions{LabelSelector: v1alpha1.LabelEgressProxy + "=" + pod.Labels[v1alpha1.LabelEgress]})
		if err == nil {
			e.Replicas = slices.DeleteFunc(pods.Items, func(pod corev1.Pod) bool { return !hostobjects.PodReady(&pod) })
		}
		return len(e.Replicas) == 2, err
	})
}

// Via is the same way through one replica.
func (e *Egress) Via(replica int) *Egress {
	out := *e
	out.Proxy = net.JoinHostPort(e.Replicas[replica].Status.PodIP, strconv.Itoa(rules.ProxyPort))
	return &out
}

// Client is a new HTTP client in the sandbox. It speaks HTTP/2 where it can.
func (e *Egress) Client() *http.Client {
	return &http.Client{Timeout: Shortly, Transport: &http.Transport{
		Proxy: http.ProxyURL(&url.URL{Host: e.Proxy}), DialContext: e.Dial, TLSClientConfig: &tls.Config{RootCAs: e.Roots}, ForceAttemptHTTP2: true,
	}}
}

// Get is Fetch over a connection of its own.
func (e *Egress) Get(address string) string {
	client := e.Client()
	defer client.CloseIdleConnections()
	return Fetch(client, address)
}

// Robot is what Fetch gives for a request that has reached the Tracker with its token.
const Robot = `200 {"user":"robot"}`

// Fetch gives the status and the body of a GET, or its error.
func Fetch(client *http.Client, address string) string { return Said(client.Get(address)) }

// Said gives the status and the body of an answer, or the error.
func Said(answer *http.Response, err error) string {
	if err != nil {
		return err.Error()
	}
	body, err := io.ReadAll(answer.Body)
	if err = errors.Join(err, answer.Body.Close()); err != nil {
		return err.Error()
	}
	return fmt.Sprintf("%d %s", answer.StatusCode, bytes.TrimSpace(body))
}

// ProxyGet returns a busybox script that prints the egress proxy's whole answer for a host. wget hides that of an error.
func ProxyGet(host string) string {
	return `proxy=${http_proxy#http://}; printf 'GET http://` + host + `/ HTTP/1.0\r\n\r\n' | nc ${proxy%:*} ${proxy##*:}`
}
