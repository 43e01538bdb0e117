package workspace

import (
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/pkg/lifecycle"
)

// unconfirmedTTL is how long a Sandbox is remembered whose pod was removed while it ran. Its claim may end much later.
const unconfirmedTTL = 24 * time.Hour

// noteRemovedPods remembers the Sandboxes whose pods were removed before their node had reported their end, as by a forced deletion. The
// processes of such a pod may still write to the volume.
func (r *Reconciler) noteRemovedPods() handler.TypedEventHandler[*corev1.Pod, reconcile.Request] {
	return handler.TypedFuncs[*corev1.Pod, reconcile.Request]{
		DeleteFunc: func(_ context.Context, e event.TypedDeleteEvent[*corev1.Pod], _ workqueue.TypedRateLimitingInterface[reconcile.Request]) {
			r.noteRemoved(e.Object)
		},
	}
}

func (r *Reconciler) noteRemoved(pod *corev1.Pod) {
	if pod.Labels[v1alpha1.LabelVolume] == "" || hostobjects.IsWorkspacePod(pod) || pod.Status.Phase == corev1.PodPending {
		return
	}
	// The phase is no proof, because Kubernetes also sets Failed on the pods of a node that has gone.
	stopped := func(container corev1.ContainerStatus) bool { return container.State.Running == nil }
	if !slices.ContainsFunc(pod.Status.ContainerStatuses, stopped) {
		r.unconfirmed.Set(hostobjects.SandboxUID(pod), nil, unconfirmedTTL)
	}
}

// recordUnconfirmed writes what this leader has seen to the Final versions, so that the next leader knows it too. It reports whether it wrote.
func (p *pass) recordUnconfirmed(ctx context.Context) (bool, error) {
	for _, before := range p.files.Versions {
		_, unconfirmed := p.unconfirmed.Get(before.Spec.AfterSandbox)
		if unconfirmed && before.Spec.AfterSandbox != "" && !before.Status.Phase.Ended() && !lifecycle.PodUnconfirmed(before) {
			version := before.DeepCopy()
			lifecycle.SetPodUnconfirmed(version, p.files.Now)
			return true, p.patch(ctx, before, version)
		}
	}
	return false, nil
}
