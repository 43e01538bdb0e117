package sandboxes

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/reuse"
	"github.com/altairalabs/omnia-sandboxes/pkg/connections"
	"github.com/altairalabs/omnia-sandboxes/pkg/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/pkg/lifecycle"
)

// followHosts copies the claim's list of hosts to the Sandbox, and notes whether the proxy has confirmed it for the
// pod, which may be nil.
func (r *Reconciler) followHosts(w *work, pod *corev1.Pod) {
	s, key := w.sandbox, client.ObjectKeyFromObject(w.sandbox)
	if s.Spec.Egress != nil && w.hosts.GetGeneration() > s.Status.Hosts.GetGeneration() { // the claim may be stale
		s.Status.Hosts = &v1alpha1.HostsStatus{AllowedHosts: *w.hosts.AllowedHosts.DeepCopy(), Generation: w.hosts.Generation}
	}
	hosts := s.Status.Hosts
	if hosts == nil {
		return
	}
	isStored := func(ip corev1.PodIP) bool { return slices.Contains(w.before.Status.PodIPs, ip.IP) }
	if pod == nil || !slices.ContainsFunc(pod.Status.PodIPs, isStored) {
		// The proxy may still know a new address as that of an earlier sandbox.
		r.confirmations.Forget(key)
		hosts.InForce = false
		hosts.Message = ""
	} else if asked := r.confirmations.Get(key, connections.ListID(s)); asked != nil {
		hosts.InForce = asked.Done
		hosts.Message = asked.Waiting
	}
}

// awaitHosts keeps a pod from starting to serve, and from running a template's start command, until its list is in
// force. A sandbox that already serves continues while its list is replaced.
func (w *work) awaitHosts(pod *corev1.Pod) lifecycle.Obstacle {
	hosts := w.sandbox.Status.Hosts
	serves := w.before.Status.Phase == v1alpha1.SandboxReady && !w.awaitsFirstRestore()
	if hosts == nil || hosts.InForce || serves || !hostobjects.PodReady(pod) {
		return lifecycle.Obstacle{}
	}
	return lifecycle.HostsUnconfirmed(hosts.Message)
}

// confirmHosts asks the proxy in the background about the list with which a Sandbox is stored, unless that is in force.
func (r *Reconciler) confirmHosts(stored *v1alpha1.Sandbox) {
	key, list := client.ObjectKeyFromObject(stored), connections.ListID(stored)
	switch {
	case list == "", stored.Status.Hosts.InForce, len(stored.Status.PodIPs) == 0, reuse.Idle(stored),
		stored.Status.Phase == v1alpha1.SandboxFailed:
		r.confirmations.Forget(key)
	case r.confirmations.Get(key, list) == nil:
		s := stored.DeepCopy()
		r.confirmations.Run(key, list, func(ctx context.Context, _ func(int64)) (lifecycle.Transfer, error) {
			return lifecycle.Transfer{}, r.askProxy(ctx, s)
		})
	}
}
