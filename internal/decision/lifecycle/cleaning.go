package lifecycle

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

const CleaningMessage = "the pod of an earlier claim is being cleaned"

// Cleaning means that a Sandbox's pod is being prepared for its next claim.
func Cleaning(s *v1alpha1.Sandbox) Obstacle {
	if s.ChangingImage() {
		return Obstacle{v1alpha1.ReasonCleaning, ChangingMessage(s.Spec.Class.Image)}
	}
	return Obstacle{v1alpha1.ReasonCleaning, CleaningMessage}
}

// BeginCleaning removes all that concerns its previous claim from a Sandbox that is to be reused.
func BeginCleaning(s *v1alpha1.Sandbox, now time.Time) {
	delete(s.Annotations, v1alpha1.AnnotationTraceparent)
	old := s.Status
	s.Status = v1alpha1.SandboxStatus{
		PodName: old.PodName, NodeName: old.NodeName, PodIPs: old.PodIPs, EgressAddress: old.EgressAddress,
		Use: old.Use, Conditions: old.Conditions, FreedAt: &metav1.MicroTime{Time: now},
	}
	for i := range s.Status.Conditions {
		s.Status.Conditions[i].ObservedGeneration = s.Generation
	}
	SetAssessment(s, Assess(Observed{Obstacle: Cleaning(s)}), now)
}

// EventsOfUse returns those Events of a Sandbox's pod that are not about an earlier claim. It changes the slice.
func EventsOfUse(s *v1alpha1.Sandbox, events []corev1.Event) []corev1.Event {
	return slices.DeleteFunc(events, func(e corev1.Event) bool {
		return s.Status.FreedAt != nil && LastSeen(&e).Before(s.Status.FreedAt.Time)
	})
}

// LacksCapacity reports whether a Sandbox's pod waits for a node or a quota, which a reused pod may be holding.
func LacksCapacity(s *v1alpha1.Sandbox) bool {
	neverRan := s.Status.Use == nil && s.Status.Restarts == nil // a running pod's NetworkPolicy can be refused too
	return neverRan && s.DeletionTimestamp == nil && ReportsNoCapacity(s.Status.Conditions)
}

func ReportsNoCapacity(conditions []metav1.Condition) bool {
	ready := v1alpha1.ReadyCondition(conditions)
	// Only the words of the scheduler and the quota set these causes apart.
	switch ready.Reason {
	case v1alpha1.ReasonUnschedulable, v1alpha1.ReasonPodRefused, v1alpha1.ReasonWaitingForVolume:
		return mentions(ready.Message, "Insufficient ", "Too many pods", "exceeded quota")
	case v1alpha1.ReasonWaitingForGPU: // no reused pod holds a GPU
		return mentions(ready.Message, "Insufficient cpu", "Insufficient memory", "Insufficient ephemeral", "Too many pods")
	}
	return false
}

func ChangingMessage(image string) string {
	return "a free pod is changing its image: its node may still be pulling " + image
}
