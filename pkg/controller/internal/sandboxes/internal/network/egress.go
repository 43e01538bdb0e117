package network

import (
	"context"
	"fmt"
	"net"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/klog/v2"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/policies"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/step"
)

// hostNetworkTTL is how long it is remembered, for all sandboxes, whether a Service has pods with hostNetwork.
const hostNetworkTTL = time.Minute

// egressOf resolves the Services that the Sandbox's class allows. It reads them from the cache to compare a
// NetworkPolicy, and live before one is written: otherwise a cache that lags behind would revert the policy to an
// earlier state of a Service.
func (r *Step) egressOf(ctx context.Context, from client.Reader, s *v1alpha1.Sandbox) (*step.Egress, error) {
	out := &step.Egress{Services: map[types.NamespacedName]*corev1.Service{}}
	for _, key := range policies.AllowedServices(s) {
		service := &corev1.Service{}
		switch err := from.Get(ctx, key, service); {
		case apierrors.IsNotFound(err):
		case err != nil:
			return nil, fmt.Errorf("reading Service %s, which the class allows: %w", key, err)
		default:
			r.addService(ctx, out, service)
		}
	}
	rules, faults := policies.Egress(s, out.Services, r.Network.Resolver)
	rules = append(rules, policies.ToPeers(s)...)
	if s.CallsServer() {
		rules = append(rules, policies.ToPodEndpoint(r.ServerNamespace, r.Network.PodPort, r.Network.PodEndpointCIDRs))
	}
	if s.Spec.Egress != nil {
		address, err := r.proxies.Address(ctx, s)
		if err != nil {
			return nil, fmt.Errorf("reading the address of the egress proxy: %w", err)
		}
		rules = append(rules, policies.ToProxyAddress(address)...)
	}
	out.Rules = rules
	out.Faults = append(faults, out.Faults...)
	if s.Spec.Egress != nil || ptr.Deref(s.Spec.Class.Egress, v1alpha1.Egress{}).DNS {
		r.noteDNS(out)
	}
	return out, nil
}

func (r *Step) addService(ctx context.Context, to *step.Egress, service *corev1.Service) {
	key := client.ObjectKeyFromObject(service)
	policies.LimitService(service)
	to.Services[key] = service
	if net.ParseIP(service.Spec.ClusterIP) != nil {
		to.ServiceIPs = append(to.ServiceIPs, service.Spec.ClusterIP)
	}
	onHost, known := r.selectsHostNetwork(ctx, service)
	if onHost {
		to.Faults = append(to.Faults, lifecycle.EgressFault{
			Reason: v1alpha1.ReasonServiceOnHostNetwork,
			Message: fmt.Sprintf("Service %s selects pods with hostNetwork, which a NetworkPolicy cannot allow, so the "+
				"sandbox may be unable to reach them: run them without hostNetwork", key),
		})
	}
	if onHost || !known {
		to.RequeueAfter = hostNetworkTTL
	}
}

// noteDNS adds the finding of the DNS probe, for a sandbox that looks names up, or whose proxy does.
func (r *Step) noteDNS(to *step.Egress) {
	failure, known := r.found.DNSFailure()
	if failure != "" {
		to.Faults = append(to.Faults, lifecycle.EgressFault{Reason: v1alpha1.ReasonDNSUnreachable, Message: failure})
	}
	if failure != "" || !known {
		to.RequeueAfter = setup.Soonest(to.RequeueAfter, setup.Recheck)
	}
}

// selectsHostNetwork reports whether the Service selects pods with hostNetwork. Most network plugins treat their
// traffic as the node's, which no NetworkPolicy rule that selects pods allows. known is false if that could not be
// read, which must not hold up the sandbox.
func (r *Step) selectsHostNetwork(ctx context.Context, service *corev1.Service) (found, known bool) {
	if len(service.Spec.Selector) == 0 {
		return false, true // hostobjects.Egress reports that
	}
	key := client.ObjectKeyFromObject(service)
	if found, known := r.hostNetworked.Get(key); known {
		return found.(bool), true
	}
	pods := corev1.PodList{}
	err := r.Host.Live.List(ctx, &pods, client.InNamespace(service.Namespace), client.Limit(1),
		client.MatchingLabels(service.Spec.Selector), client.MatchingFields{"spec.hostNetwork": "true"})
	if err != nil {
		klog.FromContext(ctx).Error(err, "Listing the pods of a Service with hostNetwork", "service", klog.KObj(service))
		return false, false
	}
	found = len(pods.Items) > 0
	r.hostNetworked.Set(key, found, hostNetworkTTL)
	return found, true
}
