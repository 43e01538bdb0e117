package sandboxes

import (
	"fmt"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/reuse"
	"github.com/altairalabs/omnia-sandboxes/pkg/lifecycle"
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

// failures are those since the last success.
type failures struct {
	count int
	last  string
}

func (r *Reconciler) failuresOf(s *v1alpha1.Sandbox, reason reuse.Reason) failures {
	kept, _ := r.reuseFailures.Get(failureKeyOf(s, reason))
	found, _ := kept.(failures)
	return found
}

func (r *Reconciler) countFailure(s *v1alpha1.Sandbox, why *reuse.Discard) {
	count := r.failuresOf(s, why.Reason).count + 1
	r.reuseFailures.Set(failureKeyOf(s, why.Reason), failures{count, why.Message}, reusePause)
}

func (r *Reconciler) forgetFailures(s *v1alpha1.Sandbox, reason reuse.Reason) {
	r.reuseFailures.Delete(failureKeyOf(s, reason))
}

// reportReuse sets a condition while the restarts or the image changes of a Sandbox's class keep failing.
func (r *Reconciler) reportReuse(s *v1alpha1.Sandbox) {
	uncleanable := s.Status.Use != nil && s.Status.Use.Original == "" // open has set ReuseUnavailable for good
	if !s.Reusable() || uncleanable {
		return
	}
	r.reportPause(s, v1alpha1.ConditionReuseUnavailable, reuse.NotRestarted,
		"reuse is paused for %s, because %d pods in a row were not restarted. The last one: %s")
	r.reportPause(s, v1alpha1.ConditionImageChangeUnavailable, reuse.ImageNotChanged,
		"image changes are paused for %s, because they were refused for %d pods in a row. The last one: %s")
}

// reportPause formats the condition's message with reusePause, maxFailures and the last failure.
func (r *Reconciler) reportPause(s *v1alpha1.Sandbox, condition string, reason reuse.Reason, format string) {
	failed := r.failuresOf(s, reason)
	if failed.count < maxFailures {
		apimeta.RemoveStatusCondition(&s.Status.Conditions, condition)
		return
	}
	r.setUnavailable(s, condition, reason, fmt.Sprintf(format, reusePause, maxFailures, failed.last))
}

func (r *Reconciler) setUnavailable(s *v1alpha1.Sandbox, condition string, reason reuse.Reason, message string) {
	r.setCondition(s, metav1.Condition{
		Type: condition, Status: metav1.ConditionTrue, Reason: string(reason), Message: lifecycle.Clip(message, 1024),
	})
}
