package setup

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/egressproxy"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/sandboxpod"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/canary"
)

// Network has what the server's flags say about egress.
type Network struct {
	egressproxy.ProxySettings
	// ServiceName is the server's Service, and PodPort the port at which the server serves its pod endpoint.
	ServiceName string
	PodPort     int32
	// PodEndpointCIDRs are the addresses of servers that no NetworkPolicy can select by their pods.
	PodEndpointCIDRs []netip.Prefix
	// OnlyReport lets a sandbox start whose NetworkPolicy is not enforced.
	OnlyReport bool
	Await      lifecycle.AwaitMode
	// Control asks new tool servers whether they are ready.
	Control canary.Control
	// HasDNS is true if the server runs in a pod that has a name server.
	HasDNS bool
	// ClusterDNS is that pod's configuration.
	ClusterDNS sandboxpod.ClusterDNS
}

// ServerIP reads the address at which pods reach the server. It is empty, and there is an obstacle, if the server's Service does not lead them there.
func (c Clusters) ServerIP(ctx context.Context) (string, lifecycle.Obstacle, error) {
	key, service := client.ObjectKey{Namespace: c.ServerNamespace, Name: c.Network.ServiceName}, &corev1.Service{}
	if err := c.Host.Get(ctx, key, service); client.IgnoreNotFound(err) != nil {
		return "", lifecycle.Obstacle{}, fmt.Errorf("reading the server's Service: %w", err)
	}
	for _, port := range []int32{hostobjects.PodEndpointPort, hostobjects.ServerCanaryPort} {
		if net.ParseIP(service.Spec.ClusterIP) == nil || !slices.ContainsFunc(service.Spec.Ports, func(p corev1.ServicePort) bool { return p.Port == port }) {
			return "", lifecycle.Refused(fmt.Sprintf("the server's Service %s has no address with the port %d: apply the manifests of this release", key, port)), nil
		}
	}
	return service.Spec.ClusterIP, lifecycle.Obstacle{}, nil
}

// PodEndpoint says how pods reach the server's pod endpoint.
func (c Clusters) PodEndpoint(ctx context.Context) (hostobjects.PodEndpoint, error) {
	ip, obstacle, err := c.ServerIP(ctx)
	if obstacle.Exists() {
		err = errors.New(obstacle.Message())
	}
	out := hostobjects.PodEndpoint{IP: ip, TargetPort: c.Network.PodPort}
	for _, seal := range c.Keys() {
		out.CA += string(keys.PEM(seal.PodEndpointAuthority().Certificate))
	}
	return out, err
}

// ByProxy indexes Sandboxes by their egress proxy.
const ByProxy = "proxy"

// IndexByProxy adds the index ByProxy to the cache of our own group.
func IndexByProxy(ctx context.Context, own cache.Cache) error {
	return own.IndexField(ctx, &v1alpha1.Sandbox{}, ByProxy, func(o client.Object) []string { return strings.Fields(o.(*v1alpha1.Sandbox).ProxyName()) })
}
