// Package suspension deletes a Sandbox's pod and then its NetworkPolicy. Its Service stays, and keeps the address.
package suspension

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/podstate"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/objects"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/pods"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/step"
)

// lostNodeWait is how long after its grace period a pod is taken to be on a lost node.
const lostNodeWait = time.Minute

// Step suspends Sandboxes.
type Step struct{ *setup.Clusters }

// Advance deletes what is left of the Sandbox's objects, and sets its phase.
func (r *Step) Advance(ctx context.Context, w *step.Work) error {
	s := w.Sandbox
	if err := objects.DeleteSlices(ctx, r.Host, w.Key()); err != nil {
		return err
	}
	left, err := r.podsLeft(ctx, w)
	if err != nil {
		return err
	}
	for _, pod := range left {
		if err := r.stopPod(ctx, w, pod); err != nil {
			return err
		}
	}
	s.Status.PodIPs = nil
	if len(left) == 0 {
		if err := objects.DeletePolicy(ctx, r.Host, w.Key()); err != nil {
			return err
		}
	}
	gone := !slices.ContainsFunc(left, func(pod *corev1.Pod) bool { return r.awaitsEnd(w, pod) })
	if gone && s.Status.Phase != v1alpha1.SandboxSuspended {
		pods.NameNext(s)
		s.Status.EgressAddress = "" // its proxy may go meanwhile, and need not come back at this address
		if !s.RunsOnce() {
			if err := r.noteDisruption(ctx, w); err != nil {
				return err
			}
		}
	}
	w.SetPhase(lifecycle.Suspension(gone))
	return nil
}

func (r *Step) podsLeft(ctx context.Context, w *step.Work) ([]*corev1.Pod, error) {
	cached, err := objects.Pods(ctx, r.Host, w.Key())
	if err != nil || len(cached) > 0 || w.Sandbox.AtRest() {
		return cached, err
	}
	pod, err := objects.LivePod(ctx, r.Host, w.Sandbox)
	if pod == nil {
		return nil, err
	}
	w.RequeueIn(setup.Soon)
	return []*corev1.Pod{pod}, nil
}

// awaitsEnd reports whether the Sandbox still waits for this pod. A claim's Sandbox does not wait for a lost node, as
// it does not when it replaces a pod. An agent's Sandbox does, because the agent must never run twice at once.
func (r *Step) awaitsEnd(w *step.Work, pod *corev1.Pod) bool {
	if w.Sandbox.Spec.Agent != nil || pod.DeletionTimestamp == nil {
		return true
	}
	left := lostNodeWait - r.Clock.Since(pod.DeletionTimestamp.Time)
	w.RequeueIn(left)
	return left > 0
}

// stopPod deletes a pod, or shortens its grace period. If its agent has just ended by itself, that is recorded first,
// so that a resume does not start the agent again.
func (r *Step) stopPod(ctx context.Context, w *step.Work, pod *corev1.Pod) error {
	s := w.Sandbox
	grace := s.Spec.TerminationGracePeriodSeconds
	_, ended := podstate.AgentEnded(pod)
	unrecorded := ended && s.Status.Exit == nil && pod.UID == s.Status.PodUID
	switch {
	case pod.DeletionTimestamp != nil && grace == nil:
		return nil
	case pod.DeletionTimestamp == nil && unrecorded && !podstate.NeverBegins(pod):
		pods.RecordExit(w, pod)
		if err := w.Checkpoint(ctx); err != nil {
			return err
		}
	}
	return objects.Delete(ctx, r.Host, pod, &client.DeleteOptions{GracePeriodSeconds: grace})
}

// noteDisruption records that the pod has gone, and what the snapshot of the suspension lacks.
func (r *Step) noteDisruption(ctx context.Context, w *step.Work) error {
	s := w.Sandbox
	disruption := lifecycle.Suspended(s, r.Clock.Now())
	if w.Claim.Saved {
		snapshot, err := r.ReadSnapshot(ctx, s.Namespace, *w.Claim.Snapshot)
		if err != nil {
			return fmt.Errorf("reading the snapshot that has suspended Sandbox %s: %w", w.Key(), err)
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
