// Package hosts puts a claim's list of hosts in force: it copies the list to the Sandbox, where the egress proxy finds
// it, and waits until the proxy confirms it.
package hosts

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/connections"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/reuse"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/step"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/tasks"
)

// Step follows the lists of hosts.
type Step struct {
	// AskProxy returns nil once every replica of a Sandbox's proxy has its list.
	AskProxy func(context.Context, *v1alpha1.Sandbox) error
	// Confirmations has the calls of AskProxy, by the connections.ListID that they are about.
	Confirmations tasks.Table[string, tasks.None]
}

// Follow copies the claim's list to the Sandbox, and notes whether the proxy has confirmed it for the pod.
func (r *Step) Follow(_ context.Context, w *step.Work) (lifecycle.Obstacle, error) {
	s := w.Sandbox
	wanted := w.Claim.Hosts
	if s.Spec.Egress != nil && wanted.GetGeneration() > s.Status.Hosts.GetGeneration() { // the claim may be stale
		s.Status.Hosts = &v1alpha1.HostsStatus{AllowedHosts: *wanted.AllowedHosts.DeepCopy(), Generation: wanted.Generation}
	}
	list := s.Status.Hosts
	if list == nil {
		return lifecycle.Obstacle{}, nil
	}
	isStored := func(ip corev1.PodIP) bool { return slices.Contains(w.Stored.Status.PodIPs, ip.IP) }
	if w.Pod == nil || !slices.ContainsFunc(w.Pod.Status.PodIPs, isStored) {
		// The proxy may still know a new address as that of an earlier sandbox.
		r.Confirmations.Forget(w.Key())
		list.InForce = false
		list.Message = ""
	} else if asked := r.Confirmations.Get(w.Key(), connections.ListID(s)); asked != nil {
		list.InForce = asked.Done
		list.Message = asked.Waiting
	}
	return lifecycle.Obstacle{}, nil
}

// Await keeps a pod from starting to serve, and from running a template's start command, until its list is in force. A
// sandbox that already serves continues while its list is replaced.
func (r *Step) Await(_ context.Context, w *step.Work) (lifecycle.Obstacle, error) {
	list := w.Sandbox.Status.Hosts
	serves := w.Stored.Status.Phase == v1alpha1.SandboxReady && !w.AwaitsFirstRestore()
	if list == nil || list.InForce || serves || !hostobjects.PodReady(w.Pod) {
		return lifecycle.Obstacle{}, nil
	}
	return lifecycle.HostsUnconfirmed(list.Message), nil
}

// SeekConfirmation asks the proxy in the background about a Sandbox's list, unless that is in force. The proxy reads
// the list from the store, so the status must have been written.
func (r *Step) SeekConfirmation(stored *v1alpha1.Sandbox) {
	key := client.ObjectKeyFromObject(stored)
	switch list := connections.ListID(stored); {
	case list == "", stored.Status.Hosts.InForce, len(stored.Status.PodIPs) == 0, reuse.Idle(stored),
		stored.Status.Phase == v1alpha1.SandboxFailed:
		r.Confirmations.Forget(key)
	case r.Confirmations.Get(key, list) == nil:
		s := stored.DeepCopy()
		r.Confirmations.Run(key, list, tasks.Call(func(ctx context.Context) error { return r.AskProxy(ctx, s) }))
	}
}
