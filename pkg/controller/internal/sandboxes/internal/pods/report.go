package pods

import (
	"context"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/predicate"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/podstate"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/step"
)

// lastStateTTL is for how long the last state of a pod is remembered after its deletion. It outlasts maxBackoff.
const lastStateTTL = 10 * time.Minute

// Report notes the pod's node and restarts, and which volume or GPU it lacks.
func (r *Step) Report(ctx context.Context, w *step.Work) (lifecycle.Obstacle, error) {
	r.fastStart.learnUserFiles(ctx, w.Sandbox, w.Pod) // before noteRestarts records that the pod has been ready
	r.noteRestarts(w)
	w.Sandbox.Status.NodeName = w.Pod.Spec.NodeName
	w.Seen.VolumeFailure = r.volumeFailure(ctx, w)
	if obstacle := lifecycle.WaitingForGPU(&w.Sandbox.Spec.Class, w.Seen.Pod); obstacle.Exists() {
		return obstacle, nil
	}
	return r.volumeObstacle(ctx, w)
}

// noteRestarts counts the restarts of a pod from when it is first ready. Those of a free Sandbox cost nobody anything.
func (r *Step) noteRestarts(w *step.Work) {
	s := w.Sandbox
	counted := s.Status.Restarts
	restarts := podstate.Restarts(w.Pod)
	switch {
	case s.RunsOnce(), counted == nil && !hostobjects.PodReady(w.Pod), counted != nil && restarts <= *counted:
		return
	case counted != nil && s.Spec.ClaimRef != nil && !w.AwaitsFirstRestore():
		s.Status.LastDisruption = podstate.Restart(s, w.Pod, r.Clock.Now())
	}
	s.Status.Restarts = ptr.To(restarts)
}

// volumeFailure returns why the workspace volume that the pod waits for is not provisioned. Only the volume's Events
// have the cause, and those are not watched.
func (r *Step) volumeFailure(ctx context.Context, w *step.Work) string {
	workspace := w.Sandbox.Spec.Workspace
	if workspace == nil || w.Pod.Spec.NodeName != "" {
		return ""
	}
	volume := &corev1.PersistentVolumeClaim{}
	err := r.Host.Get(ctx, client.ObjectKey{Namespace: w.Pod.Namespace, Name: workspace.ClaimName}, volume)
	if err != nil || volume.Spec.VolumeName != "" {
		return "" // the scheduler reports a volume that is missing
	}
	w.RequeueIn(setup.Recheck)
	events := r.PodEvents(ctx, w.Pod.Namespace, client.MatchingFields{"involvedObject.uid": string(volume.UID)})
	return workspacerules.VolumeFailure(volume, events)
}

// RememberLastState passes all events. Only the event of its deletion shows why a pod went, and whether it had begun.
func (r *Step) RememberLastState() predicate.TypedPredicate[*corev1.Pod] {
	return predicate.TypedFuncs[*corev1.Pod]{DeleteFunc: func(e event.TypedDeleteEvent[*corev1.Pod]) bool {
		pod := e.Object
		runsOnce := pod.Labels[v1alpha1.LabelAgent] != "" || pod.Labels[v1alpha1.LabelEnrolment] != ""
		if runsOnce && pod.DeletionTimestamp != nil && !e.DeleteStateUnknown {
			r.lastStates.Set(pod.UID, pod, lastStateTTL)
		} else if podstate.Evicted(pod) {
			r.lastStates.Set(client.ObjectKeyFromObject(pod), pod, lastStateTTL)
		}
		return true
	}}
}

// noteLoss records why a pod is replaced; lost is nil if it no longer exists. Nothing is lost with a pod that was never
// ready.
func (r *Step) noteLoss(ctx context.Context, w *step.Work, lost *corev1.Pod) {
	s := w.Sandbox
	if s.RunsOnce() || s.Status.Restarts == nil && s.Status.Phase != v1alpha1.SandboxReady {
		return
	}
	if remembered, known := r.lastStates.Get(step.PodKey(s)); known && lost == nil {
		lost = remembered.(*corev1.Pod)
	}
	if !w.AwaitsFirstRestore() {
		s.Status.LastDisruption = podstate.Loss(s, r.withEviction(ctx, lost), r.Clock.Now())
	}
	s.Status.Restarts = nil
	s.Status.Restored = nil
}

// withEviction returns a pod that has ended with the eviction that its status leaves out. If the container of an
// evicted pod exits with 0, the kubelet reports the pod as Succeeded, and only an Event mentions a full volume.
func (r *Step) withEviction(ctx context.Context, pod *corev1.Pod) *corev1.Pod {
	if pod == nil || pod.Status.Phase != corev1.PodSucceeded || podstate.Evicted(pod) {
		return pod
	}
	events := r.PodEvents(ctx, pod.Namespace,
		client.MatchingFields{"involvedObject.uid": string(pod.UID), "reason": v1alpha1.ReasonEvicted})
	if len(events) == 0 {
		return pod
	}
	pod = pod.DeepCopy()
	pod.Status.Reason = events[0].Reason
	pod.Status.Message = events[0].Message
	return pod
}
