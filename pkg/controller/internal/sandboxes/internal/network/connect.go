package network

import (
	"context"

	corev1 "k8s.io/api/core/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/podstate"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/policies"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/sandboxpod"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/scheduling"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/canary"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/step"
)

// Connect tells a new pod what it must wait for, where its egress proxy is, and how it resolves names. There is an
// obstacle while the proxy does not run.
func (r *Step) Connect(ctx context.Context, w *step.Work, pod *corev1.Pod) (lifecycle.Obstacle, error) {
	obstacle, err := r.awaitNetwork(ctx, w, pod)
	if w.Sandbox.Spec.Class.HasTransparentNetwork() {
		sandboxpod.ResolveNames(pod, w.Sandbox, w.Egress.Services, r.Network.ClusterDNS)
	}
	return obstacle, err
}

func (r *Step) awaitNetwork(ctx context.Context, w *step.Work,
	pod *corev1.Pod) (obstacle lifecycle.Obstacle, err error) {
	s := w.Sandbox
	if obstacle, err = r.knownToBeOpen(ctx, w); err != nil || obstacle.Exists() || !r.awaitsPolicy(s) {
		return obstacle, err
	}
	network := sandboxpod.Network{
		ServiceIPs: w.Egress.ServiceIPs, ToolsImage: r.ToolsImage, OnlyReport: r.Network.OnlyReport,
	}
	if s.Spec.Egress != nil {
		network.ProxyIP, obstacle, err = r.proxies.Await(ctx, s)
		s.Status.EgressAddress = network.ProxyIP
	} else {
		network.ControlSecret = step.ControlSecret(r.Keys(), s)
		network.ServerIP, obstacle, err = r.ServerIP(ctx)
	}
	sandboxpod.Connect(pod, s, network)
	return obstacle, err
}

func (r *Step) awaitsPolicy(s *v1alpha1.Sandbox) bool {
	return s.Spec.Egress != nil || r.Network.Await.Awaits(r.found.Enforcement())
}

// knownToBeOpen returns an obstacle where the pod's own wait could miss that it is not isolated: its canary may be
// away, and another policy may open other ports.
func (r *Step) knownToBeOpen(ctx context.Context, w *step.Work) (lifecycle.Obstacle, error) {
	if r.Network.OnlyReport {
		return lifecycle.Obstacle{}, nil
	}
	s := w.Sandbox
	others, err := r.widenings(ctx, s, &policies.NetworkPolicy(s, r.ServerNamespace, w.Egress.Rules).Spec)
	notEnforced := r.awaitsPolicy(s) && r.found.Enforcement() == canary.NotEnforced
	return lifecycle.KnownToBeOpen(notEnforced, others), err
}

// WaitsInVain reports whether a pod that nobody uses was created for another proxy's address, or with flags of the
// server that have changed since.
func (r *Step) WaitsInVain(ctx context.Context, s *v1alpha1.Sandbox, pod *corev1.Pod) bool {
	heldBack := podstate.Observe(pod).PrepareReason
	if heldBack == v1alpha1.ReasonEgressNotIsolated {
		return r.Network.OnlyReport || !r.awaitsPolicy(s)
	}
	if s.Status.EgressAddress == "" || heldBack != v1alpha1.ReasonWaitingForEgressProxy && !scheduling.IsFree(s) {
		return false
	}
	address, _ := r.proxies.Address(ctx, s) // reportAddresses returns the error
	return address != "" && address != s.Status.EgressAddress
}
