package sandboxes

import (
	"context"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	expiring "k8s.io/apimachinery/pkg/util/cache"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/klog/v2"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/canary"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/setup"
	"github.com/altairalabs/omnia-sandboxes/pkg/hostobjects"
)

// The kubelet probes a new pod once a second, and then has to report the result. So the controller asks a new tool server itself. That connection is
// also the control by which the tool server shortens its wait for the NetworkPolicy. Once the kubelet has found the pod ready, it alone decides.

const (
	// confirmTime is how long a pod counts as ready without the kubelet's report. It is the time that the kubelet gives a pod whose probe fails.
	confirmTime = 10 * time.Second
	// askTTL outlasts the question and confirmTime.
	askTTL = 2 * canary.Timeout
)

// toolServers asks the tool servers of new pods, and queues their Sandboxes when they answer.
type toolServers struct {
	await func(ctx context.Context, address, secret string) error
	clock clock.Clock
	asked *expiring.Expiring // of a pod's UID to its *question

	// These are set before the first reconcile.
	ctx   context.Context
	queue func(reconcile.Request)
}

type question struct {
	cancel     context.CancelFunc
	answeredAt atomic.Pointer[time.Time]
}

func newToolServers(await func(ctx context.Context, address, secret string) error, clock clock.Clock) *toolServers {
	return &toolServers{await: await, clock: clock, asked: expiring.NewExpiringWithClock(clock)}
}

// start is a source of the controller.
func (t *toolServers) start(ctx context.Context, queue workqueue.TypedRateLimitingInterface[reconcile.Request]) error {
	t.ctx = ctx
	t.queue = func(request reconcile.Request) { setup.Enqueue(queue, setup.HighPriority, request) }
	return nil
}

// ask returns at once. The Sandbox is queued when the pod has answered.
func (t *toolServers) ask(s *v1alpha1.Sandbox, pod metav1.Object, address, secret string) {
	ctx, cancel := context.WithTimeout(t.ctx, canary.Timeout)
	q, request := &question{cancel: cancel}, reconcile.Request{NamespacedName: client.ObjectKeyFromObject(s)}
	t.asked.Set(pod.GetUID(), q, askTTL)
	go func() {
		defer cancel()
		if err := t.await(ctx, address, secret); err != nil {
			klog.FromContext(ctx).V(2).Info("A tool server has not answered, so the kubelet's probe decides", "sandbox", request.String(), "err", err)
			return
		}
		q.answeredAt.Store(new(t.clock.Now()))
		t.queue(request)
	}()
}

// question returns what a pod was asked; nil if nothing.
func (t *toolServers) question(pod metav1.Object) *question {
	kept, _ := t.asked.Get(pod.GetUID())
	q, _ := kept.(*question)
	return q
}

func (t *toolServers) forget(pod metav1.Object) {
	if q := t.question(pod); q != nil {
		q.cancel()
		t.asked.Delete(pod.GetUID())
	}
}

// withOwnReadiness returns the pod, or a copy that is ready if its tool server has answered and the kubelet has yet to report that.
func (r *Reconciler) withOwnReadiness(w *work, pod *corev1.Pod) *corev1.Pod {
	s, address := w.sandbox, hostobjects.ToolServerAddress(w.sandbox, pod)
	if address == "" || hostobjects.PodReady(pod) {
		r.toolServers.forget(pod)
		return pod
	}
	q := r.toolServers.question(pod)
	if q == nil {
		if s.Status.Restarts == nil { // it has never been ready
			r.toolServers.ask(s, pod, address, r.controlSecret(s))
		}
		return pod
	}
	answeredAt := q.answeredAt.Load()
	if answeredAt == nil {
		return pod
	}
	left := confirmTime - r.Clock.Since(*answeredAt)
	if left <= 0 {
		return pod
	}
	w.requeueAfter = setup.Soonest(w.requeueAfter, left)
	ready := pod.DeepCopy()
	ready.Status.Conditions = append(ready.Status.Conditions, corev1.PodCondition{Type: corev1.PodReady, Status: corev1.ConditionTrue})
	return ready
}

func (r *Reconciler) controlSecret(s *v1alpha1.Sandbox) string {
	return r.Keys().Newest().ControlSecret(string(s.UID), s.Status.PodName)
}
