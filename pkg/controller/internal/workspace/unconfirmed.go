package workspace

import (
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/workspacepod"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
)

// unconfirmedTTL is how long a leader remembers a Sandbox whose pod was removed while it ran. It may be gone before its Final version is seen.
const unconfirmedTTL = 24 * time.Hour

// noteRemovedPods remembers the Sandboxes whose pods were removed before their node had reported their end, as by a forced deletion. The
// processes of such a pod may still write to the volume.
func (r *Reconciler) noteRemovedPods() handler.TypedEventHandler[*corev1.Pod, reconcile.Request] {
	return handler.TypedFuncs[*corev1.Pod, reconcile.Request]{
		DeleteFunc: func(_ context.Context, e event.TypedDeleteEvent[*corev1.Pod], queue workqueue.TypedRateLimitingInterface[reconcile.Request]) {
			r.noteRemoved(e.Object)
			if _, noted := r.unconfirmed.Get(hostobjects.SandboxUID(e.Object)); noted {
				queue.Add(reconcile.Request{NamespacedName: client.ObjectKey{Name: e.Object.Namespace}})
			}
		},
	}
}

func (r *Reconciler) noteRemoved(pod *corev1.Pod) {
	if pod.Labels[v1alpha1.LabelVolume] == "" || workspacepod.IsWorkspacePod(pod) || pod.Status.Phase == corev1.PodPending {
		return
	}
	// The phase is no proof, because Kubernetes also sets Failed on the pods of a node that has gone.
	stopped := func(container corev1.ContainerStatus) bool { return container.State.Running == nil }
	if !slices.ContainsFunc(pod.Status.ContainerStatuses, stopped) {
		r.unconfirmed.Set(hostobjects.SandboxUID(pod), nil, unconfirmedTTL)
	}
}

// recordUnconfirmed writes what this leader has seen to the Sandboxes and their Final versions, so that the next leader knows it too. It
// reports whether it wrote.
func (p *pass) recordUnconfirmed(ctx context.Context) (bool, error) {
	var unrecorded *v1alpha1.Sandbox
	for _, s := range p.files.Sandboxes {
		switch _, seen := p.unconfirmed.Get(s.UID); {
		case workspacerules.PodUnconfirmed(s.Status.Conditions):
			if !seen {
				p.unconfirmed.Set(s.UID, nil, unconfirmedTTL)
			}
		case seen && s.Spec.Workspace != nil && s.Spec.Workspace.CopyFrom != "":
			unrecorded = s
		}
	}
	for _, before := range p.files.Versions {
		_, unconfirmed := p.unconfirmed.Get(before.Spec.AfterSandbox)
		if unconfirmed && before.Spec.AfterSandbox != "" && !before.Status.Phase.Ended() && !workspacerules.PodUnconfirmed(before.Status.Conditions) {
			version := before.DeepCopy()
			workspacerules.SetPodUnconfirmed(&version.Status.Conditions, p.files.Now)
			return true, p.patch(ctx, before, version)
		}
	}
	if unrecorded == nil {
		return false, nil
	}
	s := unrecorded.DeepCopy()
	workspacerules.SetPodUnconfirmed(&s.Status.Conditions, p.files.Now)
	return true, client.IgnoreNotFound(p.Own.Status().Patch(ctx, s, client.MergeFromWithOptions(unrecorded, client.MergeFromWithOptimisticLock{})))
}
