package pods

import (
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/sandboxpod"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/reuse"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/step"
)

// protectAfter is how long after a free Sandbox was bound its pod is protected. The autoscaler watches a node for
// minutes before it removes it, and while many claims come at once, the cluster has more urgent things to do.
const protectAfter = 5 * time.Second

// protect tells autoscalers not to evict the pod, once a claim has the Sandbox. A session's pod also gets its deadline.
func (r *Step) protect(ctx context.Context, w *step.Work, pod *corev1.Pod) error {
	s := w.Sandbox
	switch evictable := pod.Annotations[sandboxpod.SafeToEvict] == "true"; {
	case s.Unclean() && r.Clock.Since(reuse.FreedAt(s)) < reuse.Timeout: // only a long pull is worth a write
		w.RequeueIn(protectAfter)
		return nil
	case s.Spec.ClaimRef == nil && s.Spec.Reuses > 0 && !evictable:
		return r.unprotect(ctx, pod)
	case s.Spec.ClaimRef == nil, !evictable:
		return nil
	}
	if left := w.Claim.BoundAt.Add(protectAfter).Sub(r.Clock.Now()); left > 0 {
		w.RequeueIn(left, protectAfter) // the clock of the replica that bound it may be ahead
		return nil
	}
	before := pod.DeepCopy()
	sandboxpod.Protect(pod)
	sandboxpod.SetDeadline(pod, s, pod.CreationTimestamp.Time)
	if err := r.Host.Patch(ctx, pod, client.MergeFrom(before)); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("protecting pod %s/%s from eviction: %w", pod.Namespace, pod.Name, err)
	}
	return nil
}

// unprotect lets autoscalers evict a reused pod while it is free.
func (r *Step) unprotect(ctx context.Context, pod *corev1.Pod) error {
	patch := fmt.Appendf(nil, `{"metadata":{"annotations":{%q:"true",%q:null}}}`,
		sandboxpod.SafeToEvict, v1alpha1.AnnotationDoNotDisrupt)
	return client.IgnoreNotFound(r.Host.Patch(ctx, pod, client.RawPatch(types.MergePatchType, patch)))
}
