package sandboxes

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/predicate"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/setup"
	"github.com/altairalabs/omnia-sandboxes/pkg/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/pkg/lifecycle"
)

// The pod of an agent runs once. It is created behind a scheduling gate, recorded in the Sandbox's status, and only then let through.
// That of an enrolment runs once too, but needs no gate: nothing is lost if a browser starts again before anybody has seen it.

// sidecarWait is how long after its agent a pod may take to end. With a container that a webhook has added, it never does.
const sidecarWait = 10 * time.Second

// lastStateTTL is for how long the last state of an agent's pod is remembered after its deletion. It outlasts maxBackoff.
const lastStateTTL = 10 * time.Minute

// introduce tells a new pod that calls the server where that and its Services are, and when it must end.
func (r *Reconciler) introduce(ctx context.Context, w *work, pod *corev1.Pod) (lifecycle.Obstacle, error) {
	if !w.sandbox.CallsServer() {
		return lifecycle.Obstacle{}, nil
	}
	if _, obstacle, err := r.ServerIP(ctx); err != nil || obstacle.Exists() {
		return obstacle, err
	}
	server, err := r.PodEndpoint(ctx)
	hostobjects.SetDeadline(pod, w.sandbox, r.Clock.Now())
	return hostobjects.Introduce(pod, w.sandbox, server, w.egress.services), err
}

// ensureRun ensures a pod that runs once, and lets it be scheduled once it is recorded.
func (r *Reconciler) ensureRun(ctx context.Context, w *work, seen *lifecycle.Observed) (pod *corev1.Pod, err error) {
	if pod, seen.Obstacle, err = r.ensurePod(ctx, w); pod == nil || err != nil || pod.DeletionTimestamp != nil {
		return pod, err
	}
	if w.sandbox.Status.PodUID = pod.UID; w.sandbox.Spec.Enrolment != nil {
		observeBrowser(w, pod)
	}
	if at, ended := hostobjects.AgentEnded(pod); ended && !hostobjects.PodEnded(pod) {
		if left := sidecarWait - r.Clock.Since(at); left > 0 {
			w.requeueAfter = setup.Soonest(w.requeueAfter, left)
		} else {
			r.recordExit(w.sandbox, pod)
		}
	}
	if !slices.ContainsFunc(pod.Spec.SchedulingGates, hostobjects.IsGate) {
		return pod, nil
	}
	if err := r.write(ctx, w); err != nil {
		return nil, err
	}
	before := pod.DeepCopy()
	pod.Spec.SchedulingGates = slices.DeleteFunc(pod.Spec.SchedulingGates, hostobjects.IsGate)
	err = r.Host.Patch(ctx, pod, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{}))
	if apierrors.IsConflict(err) || apierrors.IsNotFound(err) {
		return nil, errChanged
	}
	seen.Obstacle, err = refusal(err)
	return pod, err
}

// endRun records the end of an agent whose pod is lost, and nil if it no longer exists. It returns false if the pod may be replaced, because no agent ever
// began in it.
func (r *Reconciler) endRun(ctx context.Context, s *v1alpha1.Sandbox, lost *corev1.Pod) (bool, error) {
	last := lost
	if remembered, known := r.lastStates.Get(s.Status.PodUID); known && lost == nil {
		last = remembered.(*corev1.Pod)
	}
	switch {
	case s.Spec.Enrolment != nil:
		return r.endEnrolment(ctx, s, lost, last)
	case s.Status.PodUID == "", last != nil && hostobjects.NeverBegins(last) && s.Status.Phase != v1alpha1.SandboxReady:
		return false, nil
	case lost == nil, hostobjects.PodEnded(lost):
	case lost.DeletionTimestamp == nil: // it has lost a label, and may run without a NetworkPolicy
		if err := r.deleteObject(ctx, lost); err != nil {
			return true, err
		}
	case !hostobjects.AgentBegan(lost):
		return true, nil // its last state will tell
	}
	r.recordExit(s, last)
	return true, nil
}

func (r *Reconciler) recordExit(s *v1alpha1.Sandbox, pod *corev1.Pod) {
	if s.Spec.Enrolment != nil {
		s.Status.Exit = hostobjects.EnrolmentExit(pod, r.Clock.Now())
		return
	}
	s.Status.Exit = hostobjects.ExitOf(s, pod, r.Clock.Now())
	if began := s.Status.Exit.StartedAt; began != nil && s.Status.ReadyAt == nil {
		s.Status.ReadyAt = &metav1.MicroTime{Time: began.Time}
	}
}

// rememberLastState passes all events. Only that of its deletion tells why a pod went, and whether it had begun.
func (r *Reconciler) rememberLastState() predicate.TypedPredicate[*corev1.Pod] {
	return predicate.TypedFuncs[*corev1.Pod]{DeleteFunc: func(e event.TypedDeleteEvent[*corev1.Pod]) bool {
		if pod := e.Object; pod.Labels[v1alpha1.LabelAgent]+pod.Labels[v1alpha1.LabelEnrolment] != "" && pod.DeletionTimestamp != nil && !e.DeleteStateUnknown {
			r.lastStates.Set(pod.UID, pod, lastStateTTL)
		} else if hostobjects.Evicted(pod) {
			r.lastStates.Set(client.ObjectKeyFromObject(pod), pod, lastStateTTL)
		}
		return true
	}}
}

// suspend deletes a Sandbox's pod and then its NetworkPolicy. Its Service stays, and keeps the address.
func (r *Reconciler) suspend(ctx context.Context, w *work) error {
	s, key := w.sandbox, client.ObjectKeyFromObject(w.sandbox)
	var pods corev1.PodList
	if err := errors.Join(r.deleteSlices(ctx, s), r.listOf(ctx, key, &pods)); err != nil {
		return err
	}
	if len(pods.Items) == 0 && !s.AtRest() { // the cache may lag behind, and lacks a pod that has lost its label
		pod := &corev1.Pod{}
		if err := r.Host.Live.Get(ctx, podKey(s), pod); client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("looking for the last pod of Sandbox %s: %w", key, err)
		} else if err == nil && hostobjects.OwnerOf(s, pod) == hostobjects.Own {
			pods.Items, w.requeueAfter = append(pods.Items, *pod), setup.Soon
		}
	}
	for i := range pods.Items {
		if err := r.stopPod(ctx, w, &pods.Items[i]); err != nil {
			return err
		}
	}
	if s.Status.PodIPs = nil; len(pods.Items) == 0 {
		if err := r.removePolicy(ctx, key); err != nil {
			return err
		}
	}
	gone := !slices.ContainsFunc(pods.Items, func(pod corev1.Pod) bool { return r.awaitsEnd(w, &pod) })
	if gone && s.Status.Phase != v1alpha1.SandboxSuspended {
		nameNextPod(s)
		s.Status.EgressAddress = "" // its proxy may go meanwhile, and need not come back at this address
		if !s.RunsOnce() {
			if err := r.noteSuspension(ctx, w); err != nil {
				return err
			}
		}
	}
	r.report(w, lifecycle.Suspension(gone))
	return r.write(ctx, w)
}

// lostNodeWait is how long after its grace period a pod is taken to be on a lost node.
const lostNodeWait = time.Minute

// awaitsEnd says whether a Sandbox that is being suspended still waits for this pod. That of a claim does not wait for a lost node, as it does not when it
// replaces a pod. That of an agent does, because the agent must never run twice at once.
func (r *Reconciler) awaitsEnd(w *work, pod *corev1.Pod) bool {
	if w.sandbox.Spec.Agent != nil || pod.DeletionTimestamp == nil {
		return true
	}
	left := lostNodeWait - r.Clock.Since(pod.DeletionTimestamp.Time)
	w.requeueAfter = setup.Soonest(w.requeueAfter, left)
	return left > 0
}

// stopPod deletes a pod, or shortens its grace. If its agent has just ended by itself, that is recorded first: it must not be started again as resumed.
func (r *Reconciler) stopPod(ctx context.Context, w *work, pod *corev1.Pod) error {
	s, grace := w.sandbox, w.sandbox.Spec.TerminationGracePeriodSeconds
	switch _, ended := hostobjects.AgentEnded(pod); {
	case pod.DeletionTimestamp != nil && grace == nil:
		return nil
	case ended && pod.DeletionTimestamp == nil && s.Status.Exit == nil && pod.UID == s.Status.PodUID && !hostobjects.NeverBegins(pod):
		r.recordExit(s, pod)
		if err := r.write(ctx, w); err != nil {
			return err
		}
	}
	return r.deleteObject(ctx, pod, &client.DeleteOptions{GracePeriodSeconds: grace})
}
