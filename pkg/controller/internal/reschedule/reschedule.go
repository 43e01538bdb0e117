// Package reschedule gets the pods of a ReadWriteOnce workspace scheduled once its volume is free to move.
//
// Such pods have an affinity to each other. During a drain, a new one is unschedulable while an old one is still on the drained node.
// kube-scheduler does not retry it when the last old pod goes, but only after five minutes. So this controller deletes the pods that
// wait, and their own controllers create new ones.
package reschedule

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/klog/v2"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/podstate"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

// delay lets the scheduler report on a pod that it has just tried, and gathers the pods that leave together.
const delay = 2 * time.Second

type queue = workqueue.TypedRateLimitingInterface[reconcile.Request]

type reconciler struct{ setup.Clusters }

// Add adds the controller to the manager.
func Add(to setup.Clusters) error {
	err := builder.ControllerManagedBy(to.Manager).Named("reschedule").WithOptions(to.Options(1)).
		WatchesRawSource(source.Kind(to.Host.Cache, &corev1.Pod{}, onDeparture())).
		Complete(reconciler{to})
	if err != nil {
		return fmt.Errorf("building the controller that reschedules pods: %w", err)
	}
	return nil
}

// onDeparture enqueues a namespace when a pod lets go of its volume, or may have done so while there was no leader. A pod that begins
// to wait enqueues nothing: a tenant's own pod, which the cache lacks, may hold the volume, and each replacement would wait too.
func onDeparture() handler.TypedFuncs[*corev1.Pod, reconcile.Request] {
	enqueueIf := func(due bool, pod *corev1.Pod, q queue) {
		if due {
			q.AddAfter(reconcile.Request{NamespacedName: client.ObjectKey{Namespace: pod.Namespace}}, delay)
		}
	}
	return handler.TypedFuncs[*corev1.Pod, reconcile.Request]{
		CreateFunc: func(_ context.Context, e event.TypedCreateEvent[*corev1.Pod], q queue) {
			enqueueIf(e.IsInInitialList && waits(e.Object), e.Object, q)
		},
		UpdateFunc: func(_ context.Context, e event.TypedUpdateEvent[*corev1.Pod], q queue) {
			enqueueIf(holdsVolume(e.ObjectOld) && !holdsVolume(e.ObjectNew), e.ObjectOld, q)
		},
		DeleteFunc: func(_ context.Context, e event.TypedDeleteEvent[*corev1.Pod], q queue) {
			enqueueIf(holdsVolume(e.Object), e.Object, q)
		},
	}
}

// Reconcile deletes the pods of a namespace that wait for others which have all left.
func (r reconciler) Reconcile(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
	var list corev1.PodList
	err := r.Host.List(ctx, &list, client.InNamespace(request.Namespace), client.HasLabels{v1alpha1.LabelVolume}, client.UnsafeDisableDeepCopy)
	if err != nil {
		return reconcile.Result{}, fmt.Errorf("listing the pods of a workspace volume: %w", err)
	}
	pods := setup.Pointers(list.Items)
	if slices.ContainsFunc(pods, holdsVolume) {
		return reconcile.Result{}, nil
	}
	var errs []error
	for _, pod := range pods {
		if !waits(pod) {
			continue
		}
		klog.FromContext(ctx).Info("Deleting an unscheduled pod, because its workspace volume is free now", "pod", klog.KObj(pod))
		// The precondition spares a pod that was scheduled meanwhile.
		if err := r.Host.Delete(ctx, pod.DeepCopy(), setup.AsRead(pod)); client.IgnoreNotFound(err) != nil {
			errs = append(errs, fmt.Errorf("deleting pod %s/%s: %w", pod.Namespace, pod.Name, err))
		}
	}
	return reconcile.Result{}, errors.Join(errs...)
}

// holdsVolume reports whether the scheduler draws the volume's other pods to this one.
func holdsVolume(pod *corev1.Pod) bool {
	return pod.Labels[v1alpha1.LabelVolume] != "" && pod.Spec.NodeName != "" && !podstate.Ended(pod)
}

// waits reports whether a pod was refused for its affinity, and can be replaced. The loss of an agent's pod could end its session.
func waits(pod *corev1.Pod) bool {
	return pod.Labels[v1alpha1.LabelVolume] != "" && pod.Labels[v1alpha1.LabelAgent] == "" && pod.DeletionTimestamp == nil &&
		pod.Spec.NodeName == "" && lifecycle.RefusedForPodAffinity(podstate.Observe(pod).Unschedulable)
}
