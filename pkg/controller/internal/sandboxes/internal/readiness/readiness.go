// Package readiness asks a new tool server whether it is ready, because the kubelet probes a pod only once a second,
// and then has to report the result. That connection is also the control by which the tool server shortens its wait for
// the NetworkPolicy. Once the kubelet has found the pod ready, it alone decides.
package readiness

import (
	"context"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	expiring "k8s.io/apimachinery/pkg/util/cache"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/klog/v2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/sandboxpod"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/canary"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/step"
)

const (
	// confirmTime is how long a pod counts as ready without the kubelet's report. It is the time that the kubelet gives
	// a pod whose probe fails.
	confirmTime = 10 * time.Second
	// askTTL outlasts the question and confirmTime.
	askTTL = 2 * canary.Timeout
)

// Step asks the tool servers of new pods, and queues their Sandboxes when they answer.
type Step struct {
	*setup.Clusters
	// Await returns nil once the tool server at this address has answered.
	Await func(ctx context.Context, address, secret string) error
	// asked has a *question by the UID of its pod.
	asked *expiring.Expiring

	// Start sets these.
	ctx   context.Context
	queue workqueue.TypedRateLimitingInterface[reconcile.Request]
}

type question struct {
	cancel     context.CancelFunc
	answeredAt atomic.Pointer[time.Time]
}

// New returns the step.
func New(c *setup.Clusters) *Step {
	return &Step{Clusters: c, Await: c.Network.Control.Await, asked: expiring.NewExpiringWithClock(c.Clock)}
}

// Start makes the step a source of the controller.
func (r *Step) Start(ctx context.Context, queue workqueue.TypedRateLimitingInterface[reconcile.Request]) error {
	r.ctx = ctx
	r.queue = queue
	return nil
}

// Ask observes the pod as ready if its tool server has answered, although the kubelet has yet to report that. A guarded
// pod answers nobody before it has its order, so the package cleaning observes it instead.
func (r *Step) Ask(_ context.Context, w *step.Work) (lifecycle.Obstacle, error) {
	if w.Sandbox.Guarded() {
		return lifecycle.Obstacle{}, nil
	}
	pod := w.Pod
	if left := r.readyFor(w.Sandbox, pod); left > 0 {
		w.RequeueIn(left)
		pod = pod.DeepCopy()
		ready := corev1.PodCondition{Type: corev1.PodReady, Status: corev1.ConditionTrue}
		pod.Status.Conditions = append(pod.Status.Conditions, ready)
	}
	w.Observe(pod)
	return lifecycle.Obstacle{}, nil
}

// readyFor returns for how much longer the answer of a pod counts. It asks a new pod, and does not wait for the answer.
func (r *Step) readyFor(s *v1alpha1.Sandbox, pod *corev1.Pod) time.Duration {
	address := sandboxpod.ToolServerAddress(s, pod)
	kept, _ := r.asked.Get(pod.UID)
	q, _ := kept.(*question)
	switch {
	case address == "", hostobjects.PodReady(pod):
		if q != nil {
			q.cancel()
			r.asked.Delete(pod.UID)
		}
	case q != nil:
		if answeredAt := q.answeredAt.Load(); answeredAt != nil {
			return confirmTime - r.Clock.Since(*answeredAt)
		}
	case s.Status.Restarts == nil: // it has never been ready
		r.askInBackground(s, pod.UID, address)
	}
	return 0
}

func (r *Step) askInBackground(s *v1alpha1.Sandbox, pod types.UID, address string) {
	ctx, cancel := context.WithTimeout(r.ctx, canary.Timeout)
	q := &question{cancel: cancel}
	r.asked.Set(pod, q, askTTL)
	request := reconcile.Request{NamespacedName: client.ObjectKeyFromObject(s)}
	secret := step.ControlSecret(r.Keys(), s)
	go func() {
		defer cancel()
		if err := r.Await(ctx, address, secret); err != nil {
			klog.FromContext(ctx).V(2).Info("A tool server has not answered, so the kubelet's probe decides",
				"sandbox", request.String(), "err", err)
			return
		}
		q.answeredAt.Store(new(r.Clock.Now()))
		setup.Enqueue(r.queue, setup.HighPriority, request)
	}()
}
