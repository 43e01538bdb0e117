package sandboxes

import (
	"cmp"
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/setup"
	"github.com/altairalabs/omnia-sandboxes/pkg/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/pkg/lifecycle"
)

// connect tells a new pod what it must wait for, and where its egress proxy is. There is an obstacle while that does not run.
func (r *Reconciler) connect(ctx context.Context, w *work, pod *corev1.Pod) (obstacle lifecycle.Obstacle, err error) {
	s := w.sandbox
	if !r.awaitsPolicy(s) {
		return obstacle, nil
	}
	if obstacle, err = r.knownToBeOpen(ctx, w); err != nil || obstacle.Exists() {
		return obstacle, err
	}
	network := hostobjects.Network{ServiceIPs: w.egress.serviceIPs, ToolsImage: r.ToolsImage, OnlyReport: r.Network.OnlyReport}
	if s.Spec.Egress != nil {
		network.ProxyIP, obstacle, err = r.proxies.Await(ctx, s)
		s.Status.EgressAddress = network.ProxyIP
	} else {
		network.ControlSecret = r.controlSecret(s)
		network.ServerIP, obstacle, err = r.ServerIP(ctx)
	}
	hostobjects.Connect(pod, s, network)
	return obstacle, err
}

func (r *Reconciler) awaitsPolicy(s *v1alpha1.Sandbox) bool {
	return s.Spec.Egress != nil || r.Network.Await.Awaits(r.found.Enforcement())
}

// knownToBeOpen gives an obstacle where the pod's own wait could miss that it is not isolated: its canary may be away, and another policy may open other ports.
func (r *Reconciler) knownToBeOpen(ctx context.Context, w *work) (_ lifecycle.Obstacle, err error) {
	if r.Network.OnlyReport {
		return lifecycle.Obstacle{}, nil
	}
	var others []lifecycle.Widening
	if s := w.sandbox; s.Spec.Egress != nil {
		others, err = r.widenings(ctx, s, &hostobjects.NetworkPolicy(s, r.ServerNamespace, w.egress.rules).Spec)
	}
	return lifecycle.KnownToBeOpen(r.found.Enforcement(), others), err
}

// waitsInVain says whether a pod that nobody uses was created for another proxy's address, or with flags of the server that have changed since.
func (r *Reconciler) waitsInVain(ctx context.Context, s *v1alpha1.Sandbox, pod *corev1.Pod) bool {
	heldBack := hostobjects.ObservePod(pod).PrepareReason
	if heldBack == v1alpha1.ReasonEgressNotIsolated {
		return r.Network.OnlyReport || !r.awaitsPolicy(s)
	}
	if s.Status.EgressAddress == "" || heldBack != v1alpha1.ReasonWaitingForEgressProxy && !lifecycle.IsFree(s) {
		return false
	}
	address, _ := r.proxies.Address(ctx, s) // reportAddresses returns the error
	return address != "" && address != s.Status.EgressAddress
}

// reportAddresses sets the addresses by which a Sandbox and its egress proxy know each other. Those of a pod that has ended may be another's by now.
func (r *Reconciler) reportAddresses(ctx context.Context, w *work, pod *corev1.Pod) error {
	s := w.sandbox
	if s.Spec.Egress == nil || pod == nil || hostobjects.PodEnded(pod) || pod.DeletionTimestamp != nil {
		return nil
	}
	for _, ip := range pod.Status.PodIPs {
		s.Status.PodIPs = append(s.Status.PodIPs, ip.IP)
	}
	address, err := r.proxies.Address(ctx, s)
	if s.Status.EgressAddress = cmp.Or(s.Status.EgressAddress, address); address != "" && address != s.Status.EgressAddress {
		w.egress.faults = append(w.egress.faults, lifecycle.EgressFault{Reason: v1alpha1.ReasonEgressProxyMoved, Message: fmt.Sprintf(
			"Service %s was deleted and has a different address now, so the sandbox cannot use its Connections: delete pod %s", s.ProxyName(), pod.Name)})
	}
	return err
}

// usingProxy returns the requests for the Sandboxes of the egress proxy that an object belongs to.
func (r *Reconciler) usingProxy(ctx context.Context, object client.Object) []reconcile.Request {
	proxy := hostobjects.ProxyOf(object)
	if proxy == "" {
		return nil
	}
	return r.requests(ctx, client.MatchingFields{setup.ByProxy: proxy})
}
