// Package kstatus sets the conditions by which Helm, Flux and kpt decide that an object is ready or has failed. Those
// tools wait for as long as Ready is False or Unknown, unless Stalled is True.
package kstatus

import (
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// SetReady sets the Ready condition. If the object is stalled, and not ready, Stalled repeats its reason and message.
func SetReady(conditions *[]metav1.Condition, ready metav1.Condition, stalled bool) {
	apimeta.SetStatusCondition(conditions, ready)
	if !stalled || ready.Status == metav1.ConditionTrue {
		apimeta.RemoveStatusCondition(conditions, v1alpha1.ConditionStalled)
		return
	}
	ready.Type = v1alpha1.ConditionStalled
	ready.Status = metav1.ConditionTrue
	apimeta.SetStatusCondition(conditions, ready)
}

// ReadyAtRest reports whether an object asks to count as ready while nothing is wrong with it, and nothing runs.
func ReadyAtRest(object metav1.Object) bool {
	return object.GetAnnotations()[v1alpha1.AnnotationReadyAtRest] == "true"
}
