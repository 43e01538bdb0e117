package cleaning

import (
	"cmp"
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/scheduling"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/reuse"
	"github.com/altairalabs/omnia-sandboxes/internal/server/metrics"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/objects"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/step"
)

// DiscardIfBlocked returns a step that deletes an unclean Sandbox if the given step has an obstacle. The cleaning
// cannot run then, and the earlier claim's processes must end all the same.
func (r *Step) DiscardIfBlocked(needed step.Func) step.Func {
	return func(ctx context.Context, w *step.Work) (lifecycle.Obstacle, error) {
		obstacle, err := needed(ctx, w)
		if obstacle.Exists() && w.Sandbox.Unclean() {
			why := &reuse.Discard{Reason: reuse.Unavailable, Message: obstacle.Message()}
			err = cmp.Or(r.discardSandbox(ctx, w.Sandbox, why), step.ErrChanged)
		}
		return obstacle, err
	}
}

// discardPod deletes a pod, so that its claim gets another. It first confirms the facts, because a cache that lags
// behind can show the Sandbox and the pod in different uses.
func (r *Step) discardPod(ctx context.Context, s *v1alpha1.Sandbox, pod *corev1.Pod, why *reuse.Discard) error {
	if scheduling.IsFree(s) {
		return r.discardSandbox(ctx, s, why)
	}
	stored := &v1alpha1.Sandbox{}
	current := &corev1.Pod{}
	err := cmp.Or(r.Own.Live.Get(ctx, client.ObjectKeyFromObject(s), stored),
		r.Host.Live.Get(ctx, step.PodKey(s), current))
	if err != nil || stored.ResourceVersion != s.ResourceVersion || current.ResourceVersion != pod.ResourceVersion {
		return client.IgnoreNotFound(err)
	}
	if err := objects.Delete(ctx, r.Host, pod); err != nil {
		return err
	}
	r.recordDiscard(ctx, s, why)
	return nil
}

// discardSandbox deletes a Sandbox unless it has changed since it was read, because another claim may have it by now.
func (r *Step) discardSandbox(ctx context.Context, s *v1alpha1.Sandbox, why *reuse.Discard) error {
	err := r.Own.Delete(ctx, s.DeepCopy(), setup.AsRead(s))
	if err == nil && s.Status.Use != nil {
		r.recordDiscard(ctx, s, why)
	}
	return step.AsChanged(err)
}

func (r *Step) recordDiscard(ctx context.Context, s *v1alpha1.Sandbox, why *reuse.Discard) {
	metrics.DiscardedPods.WithLabelValues(string(why.Reason)).Inc()
	if why.Reason == reuse.NotRestarted {
		r.countFailure(s, why)
	}
	// Without the runtime, there is no Event.
	runtime, _ := setup.AgentRuntime(ctx, r.Host, client.ObjectKey{Namespace: s.Namespace, Name: s.RuntimeName()})
	pod := &corev1.ObjectReference{APIVersion: "v1", Kind: "Pod", Namespace: s.Namespace, Name: s.Status.PodName}
	r.Events.Record(setup.Event{
		Regarding: setup.RuntimeRef(runtime), Related: pod, Type: corev1.EventTypeNormal,
		Reason: reuse.EventDiscarded, Action: setup.ActionDelete,
		Note: fmt.Sprintf("pod %s was not reused (%s): %s", s.Status.PodName, why.Reason, why.Message),
	})
}
