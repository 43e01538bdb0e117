package sandboxes

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/pkg/lifecycle"
)

// noteRestarts counts the restarts of a pod from when it is first ready. Those of a free Sandbox cost nobody anything.
func (r *Reconciler) noteRestarts(w *work, pod *corev1.Pod) {
	s := w.sandbox
	counted, restarts := s.Status.Restarts, hostobjects.Restarts(pod)
	switch {
	case s.RunsOnce(), counted == nil && !hostobjects.PodReady(pod), counted != nil && restarts <= *counted:
		return
	case counted != nil && s.Spec.ClaimRef != nil && !w.awaitsFirstRestore():
		s.Status.LastDisruption = hostobjects.Restart(s, pod, r.Clock.Now())
	}
	s.Status.Restarts = ptr.To(restarts)
}

// noteLoss records why a pod is replaced; lost is nil if it no longer exists. Nothing is lost with a pod that was never ready.
func (r *Reconciler) noteLoss(ctx context.Context, w *work, lost *corev1.Pod) {
	s := w.sandbox
	if s.RunsOnce() || s.Status.Restarts == nil && s.Status.Phase != v1alpha1.SandboxReady {
		return
	}
	if remembered, known := r.lastStates.Get(podKey(s)); known && lost == nil {
		lost = remembered.(*corev1.Pod)
	}
	if !w.awaitsFirstRestore() {
		s.Status.LastDisruption = hostobjects.Loss(s, r.withEviction(ctx, lost), r.Clock.Now())
	}
	s.Status.Restarts = nil
	s.Status.Restored = nil
}

// noteSuspension records that the pod has gone for a suspension, and what the snapshot of that lacks.
func (r *Reconciler) noteSuspension(ctx context.Context, w *work) error {
	s := w.sandbox
	disruption := lifecycle.Suspended(s, r.Clock.Now())
	if w.saved {
		snapshot, err := r.ReadSnapshot(ctx, s.Namespace, *w.snapshot)
		if err != nil {
			return fmt.Errorf("reading the snapshot that has suspended Sandbox %s/%s: %w", s.Namespace, s.Name, err)
		}
		if snapshot != nil && snapshot.Status.Message != "" {
			disruption.Message += " " + snapshot.Status.Message
		}
	}
	s.Status.LastDisruption = disruption
	s.Status.Restarts = nil
	s.Status.Restored = nil
	return nil
}

// awaitsFirstRestore reports whether the Sandbox's pod has never had its claim's snapshot, so that nobody has used it.
func (w *work) awaitsFirstRestore() bool {
	return w.snapshot != nil && w.sandbox.Status.Restored == nil
}

// withEviction returns a pod that has ended with the eviction that its status leaves out. If the container of an evicted pod exits with 0,
// the kubelet reports the pod as Succeeded, and only an Event tells of a full volume.
func (r *Reconciler) withEviction(ctx context.Context, pod *corev1.Pod) *corev1.Pod {
	if pod == nil || pod.Status.Phase != corev1.PodSucceeded || hostobjects.Evicted(pod) {
		return pod
	}
	events := r.PodEvents(ctx, pod.Namespace, client.MatchingFields{"involvedObject.uid": string(pod.UID), "reason": v1alpha1.ReasonEvicted})
	if len(events) == 0 {
		return pod
	}
	pod = pod.DeepCopy()
	pod.Status.Reason, pod.Status.Message = events[0].Reason, events[0].Message
	return pod
}
