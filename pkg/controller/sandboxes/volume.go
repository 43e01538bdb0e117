package sandboxes

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/pkg/controller/setup"
	"github.com/altairalabs/omnia-sandboxes/pkg/lifecycle"
)

// volumeFailure returns why the workspace volume that a pod waits for is not provisioned. Only the volume's Events tell, and those are not watched.
func (r *Reconciler) volumeFailure(ctx context.Context, w *work, pod *corev1.Pod) string {
	workspace, volume := w.sandbox.Spec.Workspace, &corev1.PersistentVolumeClaim{}
	if workspace == nil || pod.Spec.NodeName != "" {
		return ""
	}
	if r.Host.Get(ctx, client.ObjectKey{Namespace: pod.Namespace, Name: workspace.ClaimName}, volume) != nil || volume.Spec.VolumeName != "" {
		return "" // the scheduler reports a volume that is missing
	}
	w.requeueAfter = setup.Soonest(w.requeueAfter, setup.Recheck)
	return lifecycle.VolumeFailure(volume, r.PodEvents(ctx, pod.Namespace, client.MatchingFields{"involvedObject.uid": string(volume.UID)}))
}
