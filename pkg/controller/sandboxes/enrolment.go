package sandboxes

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/hostobjects"
)

// observeBrowser notes since when the browser of an enrolment runs, and its address: there is no Service.
func observeBrowser(w *work, pod *corev1.Pod) {
	if began := hostobjects.BrowserStart(pod); began != nil {
		w.sandbox.Status.StartedAt = &metav1.Time{Time: *began}
	}
	if len(pod.Status.PodIPs) > 0 {
		w.clusterIP = pod.Status.PodIPs[0].IP
	}
}

// endEnrolment is endRun for an enrolment. lost is nil if the pod no longer exists, and last is its last known state.
func (r *Reconciler) endEnrolment(ctx context.Context, s *v1alpha1.Sandbox, lost, last *corev1.Pod) (bool, error) {
	switch {
	case last != nil && hostobjects.HeldBack(last):
		return false, nil
	case lost == nil, hostobjects.PodEnded(lost):
		r.recordExit(s, last)
	case lost.DeletionTimestamp == nil: // it has lost a label, and may run without a NetworkPolicy
		r.recordExit(s, nil)
		return true, r.deleteObject(ctx, lost)
	}
	return true, nil // a pod that is being deleted may still store its session
}
