package sandboxes

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/poduse"
	"github.com/altairalabs/omnia-sandboxes/internal/reuse"
	"github.com/altairalabs/omnia-sandboxes/pkg/canary"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/transfers"
	"github.com/altairalabs/omnia-sandboxes/pkg/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/pkg/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/pkg/metrics"
)

// open sends the container of a guarded pod its order in the background, and records it once it serves.
func (r *Reconciler) open(facts reuse.Facts) *reuse.Discard {
	s, use, key := facts.Sandbox, facts.NextUse(), client.ObjectKeyFromObject(facts.Sandbox)
	switch sent := r.orders.Get(key, use); {
	case sent == nil:
		r.orders.Run(key, use, r.sendOrder(s.DeepCopy(), use, toolServerAt(s, facts.Pod)))
		return nil
	case sent.Failure != nil:
		return &reuse.Discard{Reason: reuse.CleaningFailed, Message: sent.Failure.Message}
	case !sent.Done:
		return nil
	case !s.Reusable():
	case s.Unclean():
		r.forgetFailures(s, reuse.NotRestarted)
	case s.Status.Use == nil && sent.Original == "":
		r.setUnavailable(s, v1alpha1.ConditionReuseUnavailable, reuse.CleaningFailed,
			"the pod cannot be cleaned: "+sent.Warning)
	case s.Status.Use == nil:
		use.Original = sent.Original
	}
	s.Status.Use = &use
	return nil
}

// toolServerAt returns the address of the tool server in a pod that runs.
func toolServerAt(s *v1alpha1.Sandbox, pod *corev1.Pod) string {
	port, _ := s.Spec.Class.ToolPort()
	return hostobjects.Addresses(s, pod.Status.PodIPs[0].IP)[port.Name]
}

// sendOrder returns the attempt to give a Sandbox this use.
func (r *Reconciler) sendOrder(s *v1alpha1.Sandbox, use v1alpha1.SandboxUse, address string) transfers.Attempt {
	seal, _ := r.Keys().Find(use.KeyID) // without it, the pod is discarded
	order := poduse.Order{Number: use.Number, ID: reuse.ID(&use, r.Keys), Record: s.Status.Use == nil && s.Reusable()}
	if s.Unclean() {
		order.Restore = use.Original
		order.OtherImage = s.ChangingImage()
	}
	return func(ctx context.Context, _ func(int64)) (none lifecycle.Transfer, err error) {
		ctx, cancel := context.WithTimeout(ctx, canary.Timeout)
		defer cancel()
		if s.Unclean() && s.Spec.Egress != nil {
			if order.Proxies, err = r.proxies.Replicas(ctx, s); err != nil {
				return none, err
			}
		}
		stillDue := func() error { return r.confirmUse(ctx, s) }
		report, err := poduse.Send(ctx, address, reuse.OrderKey(s, seal), order, stillDue)
		if err != nil {
			return none, err
		}
		if report.Failure != "" {
			return none, &lifecycle.TransferFailure{Message: report.Failure}
		}
		if err := r.toolServers.await(ctx, address, r.controlSecret(s)); err != nil {
			return none, err
		}
		if s.Unclean() {
			metrics.CleanedPods.Inc()
		}
		return lifecycle.Transfer{Original: report.Original, Warning: report.Uncleanable}, nil
	}
}

// confirmUse fails if the store has a later use, image or container of a Sandbox.
func (r *Reconciler) confirmUse(ctx context.Context, s *v1alpha1.Sandbox) error {
	stored := &v1alpha1.Sandbox{}
	if err := r.Own.Live.Get(ctx, client.ObjectKeyFromObject(s), stored); err != nil {
		return err
	}
	sameSpec := stored.Spec.Reuses == s.Spec.Reuses && stored.Spec.Class.Image == s.Spec.Class.Image
	if stored.UID != s.UID || !sameSpec || !ptr.Equal(stored.Status.Use, s.Status.Use) {
		return errChanged
	}
	return nil
}
