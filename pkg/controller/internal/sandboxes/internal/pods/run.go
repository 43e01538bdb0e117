package pods

import (
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/podstate"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/sandboxpod"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/objects"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/step"
)

// The pod of an agent runs once. It is created behind a scheduling gate, recorded in the Sandbox's status, and only
// then let through. The pod of an enrolment runs once too, but needs no gate: nothing is lost if a browser starts again
// before anybody has seen it.

// sidecarWait is how long after its agent a pod may take to end. With a container that a webhook has added, it never
// does.
const sidecarWait = 10 * time.Second

// followRun records a pod that runs once, and then lets it be scheduled.
func (r *Step) followRun(ctx context.Context, w *step.Work) (lifecycle.Obstacle, error) {
	pod := w.Pod
	if pod.DeletionTimestamp != nil {
		return lifecycle.Obstacle{}, nil
	}
	w.Sandbox.Status.PodUID = pod.UID
	if w.Sandbox.Spec.Enrolment != nil {
		observeBrowser(w)
	}
	if at, ended := podstate.AgentEnded(pod); ended && !podstate.Ended(pod) {
		if left := sidecarWait - r.Clock.Since(at); left > 0 {
			w.RequeueIn(left)
		} else {
			RecordExit(w, pod)
		}
	}
	if !slices.ContainsFunc(pod.Spec.SchedulingGates, podstate.IsGate) {
		return lifecycle.Obstacle{}, nil
	}
	if err := w.Checkpoint(ctx); err != nil {
		return lifecycle.Obstacle{}, err
	}
	before := pod.DeepCopy()
	pod.Spec.SchedulingGates = slices.DeleteFunc(pod.Spec.SchedulingGates, podstate.IsGate)
	return objects.Refusal(step.AsChanged(r.Host.Patch(ctx, pod, step.LockedPatch(before))))
}

// observeBrowser notes since when the browser of an enrolment runs, and its address: there is no Service.
func observeBrowser(w *step.Work) {
	if began := sandboxpod.BrowserStart(w.Pod); began != nil {
		w.Sandbox.Status.StartedAt = &metav1.Time{Time: *began}
	}
	if ips := w.Pod.Status.PodIPs; len(ips) > 0 {
		w.ClusterIP = ips[0].IP
	}
}

// endRun records the end of an agent whose pod is lost; lost is nil if it no longer exists. It returns false if the pod
// may be replaced, because no agent ever began in it.
func (r *Step) endRun(ctx context.Context, w *step.Work, lost *corev1.Pod) (bool, error) {
	s := w.Sandbox
	last := lost
	if remembered, known := r.lastStates.Get(s.Status.PodUID); known && lost == nil {
		last = remembered.(*corev1.Pod)
	}
	switch {
	case s.Spec.Enrolment != nil:
		return r.endEnrolment(ctx, w, lost, last)
	case s.Status.PodUID == "", last != nil && podstate.NeverBegins(last) && s.Status.Phase != v1alpha1.SandboxReady:
		return false, nil
	case lost == nil, podstate.Ended(lost):
	case lost.DeletionTimestamp == nil: // it has lost a label, and may run without a NetworkPolicy
		if err := objects.Delete(ctx, r.Host, lost); err != nil {
			return true, err
		}
	case !podstate.AgentBegan(lost):
		return true, nil // its last state will show whether the agent began
	}
	RecordExit(w, last)
	return true, nil
}

// endEnrolment is endRun for an enrolment. lost is nil if the pod no longer exists, and last is its last known state.
func (r *Step) endEnrolment(ctx context.Context, w *step.Work, lost, last *corev1.Pod) (bool, error) {
	switch {
	case last != nil && sandboxpod.HeldBack(last):
		return false, nil
	case lost == nil, podstate.Ended(lost):
		RecordExit(w, last)
	case lost.DeletionTimestamp == nil: // it has lost a label, and may run without a NetworkPolicy
		RecordExit(w, nil)
		return true, objects.Delete(ctx, r.Host, lost)
	}
	return true, nil // a pod that is being deleted may still store its session
}

// RecordExit notes how a pod that runs once has ended. The pod is nil if that is not known.
func RecordExit(w *step.Work, pod *corev1.Pod) {
	s := w.Sandbox
	if s.Spec.Enrolment != nil {
		s.Status.Exit = sandboxpod.EnrolmentExit(pod, w.Clock.Now())
		return
	}
	s.Status.Exit = podstate.ExitOf(s, pod, w.Clock.Now())
	if began := s.Status.Exit.StartedAt; began != nil && s.Status.ReadyAt == nil {
		s.Status.ReadyAt = &metav1.MicroTime{Time: began.Time}
	}
}
