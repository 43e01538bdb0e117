package sandboxes

import (
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/reuse"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/setup"
	"github.com/altairalabs/omnia-sandboxes/pkg/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/pkg/lifecycle"
)

// protectAfter is how long after a free Sandbox was bound its pod is protected. The autoscaler watches a node for minutes before it removes it, and while
// many claims come at once, the cluster has more urgent things to do.
const protectAfter = 5 * time.Second

// protect tells autoscalers not to evict the pod, once a claim has the Sandbox. The pod of a session also gets its deadline.
func (r *Reconciler) protect(ctx context.Context, w *work, pod *corev1.Pod) error {
	switch s, evictable := w.sandbox, pod.Annotations[hostobjects.SafeToEvict] == "true"; {
	case s.Unclean() && r.Clock.Since(reuse.FreedAt(s)) < reuse.Timeout: // only a long pull is worth a write
		w.requeueAfter = setup.Soonest(w.requeueAfter, protectAfter)
		return nil
	case s.Spec.ClaimRef == nil && s.Spec.Reuses > 0 && !evictable:
		return r.unprotect(ctx, pod)
	case s.Spec.ClaimRef == nil, !evictable:
		return nil
	}
	if left := w.boundAt.Add(protectAfter).Sub(r.Clock.Now()); left > 0 {
		w.requeueAfter = setup.Soonest(w.requeueAfter, min(left, protectAfter)) // the clock of the replica that bound it may be ahead
		return nil
	}
	before := pod.DeepCopy()
	hostobjects.Protect(pod)
	hostobjects.SetDeadline(pod, w.sandbox, pod.CreationTimestamp.Time)
	if err := r.Host.Patch(ctx, pod, client.MergeFrom(before)); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("protecting pod %s/%s from eviction: %w", pod.Namespace, pod.Name, err)
	}
	return nil
}

// unprotect lets autoscalers evict a reused pod while it is free.
func (r *Reconciler) unprotect(ctx context.Context, pod *corev1.Pod) error {
	patch := fmt.Appendf(nil, `{"metadata":{"annotations":{%q:"true",%q:null}}}`,
		hostobjects.SafeToEvict, v1alpha1.AnnotationDoNotDisrupt)
	return client.IgnoreNotFound(r.Host.Patch(ctx, pod, client.RawPatch(types.MergePatchType, patch)))
}

// endFree ends a Sandbox that has lost its pod before any claim got it. lost is nil if the pod no longer exists. If a ready pod was deleted, as by a
// drain, the Sandbox is deleted, and its pool creates another at once. Otherwise the next pod may be lost for the same reason, so the Sandbox fails, and
// its pool pauses.
func (r *Reconciler) endFree(ctx context.Context, s *v1alpha1.Sandbox, lost *corev1.Pod) (lifecycle.Obstacle, error) {
	if lost != nil && s.Spec.Reuses == 0 &&
		(s.Status.Phase != v1alpha1.SandboxReady || hostobjects.PodEnded(lost) && lost.DeletionTimestamp == nil) {
		return lifecycle.PodLost(hostobjects.ObservePod(lost)), r.deleteObject(ctx, lost)
	}
	err := r.Own.Delete(ctx, s.DeepCopy(), setup.AsRead(s)) // if it has changed, a claim may have it by now
	if err == nil || apierrors.IsNotFound(err) || apierrors.IsConflict(err) {
		return lifecycle.Obstacle{}, errChanged
	}
	return lifecycle.Obstacle{}, fmt.Errorf("deleting Sandbox %s/%s, whose pod is lost: %w", s.Namespace, s.Name, err)
}
