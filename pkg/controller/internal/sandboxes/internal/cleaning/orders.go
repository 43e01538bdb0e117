package cleaning

import (
	"context"

	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/reuse"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/canary"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/poduse"
	"github.com/altairalabs/omnia-sandboxes/internal/server/metrics"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/step"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/tasks"
)

// open sends the container of a guarded pod its order in the background, and records it once it serves.
func (r *Step) open(w *step.Work, use v1alpha1.SandboxUse) *reuse.Discard {
	s := w.Sandbox
	switch sent := r.Orders.Get(w.Key(), use); {
	case sent == nil:
		r.Orders.Run(w.Key(), use, r.sendOrder(s.DeepCopy(), use, step.ToolServerAt(s, w.Pod)))
		return nil
	case sent.Failure != nil:
		return &reuse.Discard{Reason: reuse.CleaningFailed, Message: sent.Failure.Message}
	case !sent.Done:
		return nil
	case !s.Reusable():
	case s.Unclean():
		r.forgetFailures(s, reuse.NotRestarted)
	case s.Status.Use == nil && sent.Result.Original == "":
		setUnavailable(w, v1alpha1.ConditionReuseUnavailable, reuse.CleaningFailed,
			"the pod cannot be cleaned: "+sent.Result.Uncleanable)
	case s.Status.Use == nil:
		use.Original = sent.Result.Original
	}
	s.Status.Use = &use
	return nil
}

// sendOrder returns the attempt to give a Sandbox this use.
func (r *Step) sendOrder(s *v1alpha1.Sandbox, use v1alpha1.SandboxUse, address string) tasks.Attempt[poduse.Report] {
	seal, _ := r.Keys().Find(use.KeyID) // without it, the pod is discarded
	order := poduse.Order{Number: use.Number, ID: reuse.ID(&use, r.Keys), Record: s.Status.Use == nil && s.Reusable()}
	if s.Unclean() {
		order.Restore = use.Original
		order.OtherImage = s.ChangingImage()
	}
	return func(ctx context.Context, _ func(poduse.Report)) (none poduse.Report, err error) {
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
			return none, &tasks.Failure{Message: report.Failure}
		}
		if err := r.Network.Control.Await(ctx, address, step.ControlSecret(r.Keys(), s)); err != nil {
			return none, err
		}
		if s.Unclean() {
			metrics.CleanedPods.Inc()
		}
		return report, nil
	}
}

// confirmUse fails if the store has a later use, image or container of a Sandbox.
func (r *Step) confirmUse(ctx context.Context, s *v1alpha1.Sandbox) error {
	stored := &v1alpha1.Sandbox{}
	if err := r.Own.Live.Get(ctx, client.ObjectKeyFromObject(s), stored); err != nil {
		return err
	}
	sameSpec := stored.Spec.Reuses == s.Spec.Reuses && stored.Spec.Class.Image == s.Spec.Class.Image
	if stored.UID != s.UID || !sameSpec || !ptr.Equal(stored.Status.Use, s.Status.Use) {
		return step.ErrChanged
	}
	return nil
}
