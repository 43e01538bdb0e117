package cleaning

import (
	"fmt"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/reuse"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/step"
)

// After maxFailures restarts or image changes of a class have failed in a row, they are not tried for reusePause.
const (
	maxFailures = 3
	reusePause  = 10 * time.Minute
)

// failureKey identifies one kind of failure of a class in one namespace, because quotas and policies differ between
// namespaces.
type failureKey struct {
	namespace string
	class     v1alpha1.ClassReference
	reason    reuse.Reason
}

func failureKeyOf(s *v1alpha1.Sandbox, reason reuse.Reason) failureKey {
	return failureKey{s.Namespace, s.Spec.ClassRef, reason}
}

// streak has the failures since the last success.
type streak struct {
	count int
	last  string
}

func (r *Step) failuresOf(s *v1alpha1.Sandbox, reason reuse.Reason) streak {
	kept, _ := r.failures.Get(failureKeyOf(s, reason))
	found, _ := kept.(streak)
	return found
}

func (r *Step) countFailure(s *v1alpha1.Sandbox, why *reuse.Discard) {
	count := r.failuresOf(s, why.Reason).count + 1
	r.failures.Set(failureKeyOf(s, why.Reason), streak{count, why.Message}, reusePause)
}

func (r *Step) forgetFailures(s *v1alpha1.Sandbox, reason reuse.Reason) {
	r.failures.Delete(failureKeyOf(s, reason))
}

// reportPauses sets a condition while the restarts or the image changes of a Sandbox's class keep failing.
func (r *Step) reportPauses(w *step.Work) {
	s := w.Sandbox
	uncleanable := s.Status.Use != nil && s.Status.Use.Original == "" // open has set ReuseUnavailable for good
	if !s.Reusable() || uncleanable {
		return
	}
	r.reportPause(w, v1alpha1.ConditionReuseUnavailable, reuse.NotRestarted,
		"reuse is paused for %s, because %d pods in a row were not restarted. The last one: %s")
	r.reportPause(w, v1alpha1.ConditionImageChangeUnavailable, reuse.ImageNotChanged,
		"image changes are paused for %s, because they were refused for %d pods in a row. The last one: %s")
}

// reportPause formats the condition's message with reusePause, maxFailures and the last failure.
func (r *Step) reportPause(w *step.Work, condition string, reason reuse.Reason, format string) {
	failed := r.failuresOf(w.Sandbox, reason)
	if failed.count < maxFailures {
		apimeta.RemoveStatusCondition(&w.Sandbox.Status.Conditions, condition)
		return
	}
	setUnavailable(w, condition, reason, fmt.Sprintf(format, reusePause, maxFailures, failed.last))
}

func setUnavailable(w *step.Work, condition string, reason reuse.Reason, message string) {
	w.SetCondition(metav1.Condition{
		Type: condition, Status: metav1.ConditionTrue, Reason: string(reason), Message: lifecycle.Clip(message, 1024),
	})
}
