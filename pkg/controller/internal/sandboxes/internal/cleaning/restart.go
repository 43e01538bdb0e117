package cleaning

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/scheduling"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/reuse"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/step"
)

// These writes make the kubelet replace the container of a reusable pod.

// ByAwaitedPod indexes claims by AwaitedPod.
const ByAwaitedPod = "awaited-pod"

// AwaitedPod returns the runtime and class of a claim that would take a free pod.
func AwaitedPod(o client.Object) []string {
	if claim := o.(*v1alpha1.SandboxClaim); scheduling.WaitsForPod(claim) {
		return []string{claim.RuntimeName() + "/" + claim.Spec.ClassRef.Name}
	}
	return nil
}

// awaitsNextClaim reports whether a free Sandbox is about to get a claim, whose image could cost a second restart.
func (r *Step) awaitsNextClaim(ctx context.Context, w *step.Work) bool {
	s := w.Sandbox
	left := reuse.ClaimDelay - r.Clock.Since(reuse.FreedAt(s))
	if left <= 0 || !scheduling.IsFree(s) || !reuse.TakesOtherImages(s) {
		return false
	}
	var waiting v1alpha1.SandboxClaimList
	err := r.Own.List(ctx, &waiting, client.InNamespace(s.Namespace), client.Limit(1),
		client.MatchingFields{ByAwaitedPod: s.RuntimeName() + "/" + s.Spec.ClassRef.Name},
		client.DisableReadYourWritesConsistency)
	if err != nil || len(waiting.Items) == 0 {
		return false
	}
	w.RequeueIn(left, reuse.ClaimDelay/4) // the claim may get another Sandbox
	return true
}

// changeImage gives a pod the image of its Sandbox, and counts the cluster's refusals. An image that later fails to
// start does not count, because that is no fault of the class.
func (r *Step) changeImage(ctx context.Context, s *v1alpha1.Sandbox, pod *corev1.Pod) (*reuse.Discard, error) {
	why, err := r.patchImage(ctx, s, pod)
	switch {
	case err != nil:
	case why == nil:
		r.forgetFailures(s, reuse.ImageNotChanged)
	case why.Reason == reuse.ImageNotChanged:
		r.countFailure(s, why)
	}
	return why, err
}

// patchImage sets a pod's image, and lowers its CPU request. The pod becomes the cluster's response to the first write.
func (r *Step) patchImage(ctx context.Context, s *v1alpha1.Sandbox, pod *corev1.Pod) (*reuse.Discard, error) {
	before := pod.DeepCopy()
	reuse.SetImage(pod, s.Spec.Class.Image)
	switch err := r.Host.Patch(ctx, pod, client.StrategicMergeFrom(before, client.MergeFromWithOptimisticLock{})); {
	case apierrors.IsConflict(err):
		return nil, step.ErrChanged
	case setup.Refused(err):
		return &reuse.Discard{Reason: reuse.ImageNotChanged, Message: fmt.Sprint("its update was refused: ", err)}, nil
	case err != nil:
		return &reuse.Discard{Reason: reuse.Unavailable, Message: fmt.Sprint("its update failed: ", err)}, nil
	}
	if why := reuse.CheckImageChange(before, pod); why != nil {
		return why, nil
	}
	why, err := r.resize(ctx, s, pod)
	if why != nil && why.Reason == reuse.NotRestarted {
		why.Reason = reuse.ImageNotChanged // restarts with the same image may still work
	}
	return why, err
}

// resize lowers a request of a pod.
func (r *Step) resize(ctx context.Context, s *v1alpha1.Sandbox, pod *corev1.Pod) (*reuse.Discard, error) {
	before := pod.DeepCopy()
	resized := pod.DeepCopy()
	before.UID = "" // so the patch names it. The resourceVersion would conflict with the kubelet's updates
	reuse.LowerRequest(resized, s)
	asked := reuse.ContainerOf(resized)
	switch err := r.Host.SubResource("resize").Patch(ctx, resized, client.StrategicMergeFrom(before)); {
	case apierrors.IsConflict(err):
		return nil, step.ErrChanged
	case setup.Refused(err), apierrors.IsNotFound(err):
		return &reuse.Discard{Reason: reuse.NotRestarted, Message: fmt.Sprint("its resize was refused: ", err)}, nil
	case err != nil:
		return &reuse.Discard{Reason: reuse.Unavailable, Message: fmt.Sprint("its resize failed: ", err)}, nil
	}
	return reuse.CheckResize(asked, reuse.ContainerOf(resized)), nil
}
