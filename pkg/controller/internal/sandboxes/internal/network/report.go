package network

import (
	"cmp"
	"context"
	"fmt"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/podstate"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/step"
)

// Report sets the addresses in the Sandbox's status, and the conditions that say where its network access differs from
// its class.
func (r *Step) Report(ctx context.Context, w *step.Work) (_ lifecycle.Obstacle, err error) {
	s := w.Sandbox
	if err := r.reportAddresses(ctx, w); err != nil {
		return lifecycle.Obstacle{}, err
	}
	w.Seen.Widenings, err = r.widenings(ctx, s, &w.Policy.Spec)
	if err != nil {
		return lifecycle.Obstacle{}, err
	}
	put := func(condition metav1.Condition, applies bool) {
		if applies {
			w.SetCondition(condition)
		} else {
			apimeta.RemoveStatusCondition(&s.Status.Conditions, condition.Type)
		}
	}
	put(lifecycle.EgressResolved(lifecycle.AllowsEgress(&s.Spec.Class) || len(w.Egress.Faults) > 0, w.Egress.Faults))
	if w.Seen.Pod.Unisolated && len(w.Seen.Widenings) == 0 {
		put(lifecycle.StartedUnisolated(), true)
	} else {
		put(lifecycle.IsolationWeakened(w.Seen.Widenings))
	}
	put(lifecycle.InsecureTestHosts(), s.Spec.Egress != nil && len(r.Network.TestHosts) > 0)
	w.RequeueIn(w.Egress.RequeueAfter)
	return lifecycle.Obstacle{}, nil
}

// reportAddresses sets the addresses by which a Sandbox and its egress proxy know each other. The addresses of a pod
// that has ended may belong to another pod by now.
func (r *Step) reportAddresses(ctx context.Context, w *step.Work) error {
	s := w.Sandbox
	if s.Spec.Egress == nil || w.Pod == nil || podstate.Ended(w.Pod) || w.Pod.DeletionTimestamp != nil {
		return nil
	}
	for _, ip := range w.Pod.Status.PodIPs {
		s.Status.PodIPs = append(s.Status.PodIPs, ip.IP)
	}
	address, err := r.proxies.Address(ctx, s)
	s.Status.EgressAddress = cmp.Or(s.Status.EgressAddress, address)
	if address != "" && address != s.Status.EgressAddress {
		w.Egress.Faults = append(w.Egress.Faults, lifecycle.EgressFault{
			Reason: v1alpha1.ReasonEgressProxyMoved,
			Message: fmt.Sprintf("Service %s was deleted and has a different address now, so the sandbox cannot use its "+
				"Connections: delete pod %s", s.ProxyName(), w.Pod.Name),
		})
	}
	return err
}
