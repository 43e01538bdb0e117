package pods

import (
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/klog/v2"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/podstate"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/sandboxpod"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/imageid"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/scheduling"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/reuse"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/objects"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/step"
)

const (
	// minBackoff and maxBackoff bound the delay before the next pod of a Sandbox that loses one pod after another.
	minBackoff = time.Second
	maxBackoff = 5 * time.Minute
	// fallbacksTTL bounds how long a pod may wait for its creation. After that, or under a new leader, the search for
	// its image starts again at the tag.
	fallbacksTTL = time.Hour
)

// replace creates another pod in place of a lost one, which is nil if it no longer exists.
func (r *Step) replace(ctx context.Context, w *step.Work, lost *corev1.Pod) (*corev1.Pod, lifecycle.Obstacle, error) {
	s := w.Sandbox
	if scheduling.IsFree(s) {
		obstacle, err := r.endFree(ctx, s, lost)
		return nil, obstacle, err
	}
	if ended, err := r.endRun(ctx, w, lost); ended {
		return nil, lifecycle.Obstacle{}, err
	}
	r.noteLoss(ctx, w, lost)
	if err := objects.DeleteSlices(ctx, r.Host, w.Key()); err != nil { // the Service must not lead to the lost pod
		return nil, lifecycle.Obstacle{}, err
	}
	hasEnded := lost != nil && podstate.Ended(lost)
	exists := lost != nil && lost.DeletionTimestamp == nil
	if s.Status.Phase != v1alpha1.SandboxReady || hasEnded {
		// The next pod may be lost for the same reason, such as a webhook or a bad node.
		switch waits := r.inBackoff(w); {
		case waits && exists && !hasEnded: // it has lost a label, and may run without a NetworkPolicy
			return nil, lifecycle.Obstacle{}, objects.Delete(ctx, r.Host, lost)
		case waits:
			return lost, lifecycle.Obstacle{}, nil
		}
		r.replacements.Next(string(s.UID), r.Clock.Now())
	}
	if exists {
		if err := objects.Delete(ctx, r.Host, lost); err != nil {
			return nil, lifecycle.Obstacle{}, err
		}
	}
	klog.FromContext(ctx).Info("Replacing a pod that was lost", "sandbox", klog.KObj(s), "pod", s.Status.PodName)
	NameNext(s)
	w.SetPhase(lifecycle.Assess(lifecycle.Observed{}))
	// The claim becomes Pending at once, and after a crash the same pod is created.
	if err := w.Checkpoint(ctx); err != nil {
		return nil, lifecycle.Obstacle{}, err
	}
	return r.create(ctx, w)
}

// NameNext replaces a Sandbox's pod in its status by one that has yet to be created.
func NameNext(s *v1alpha1.Sandbox) {
	s.Status.PodName = sandboxpod.NextPodName(s)
	s.Status.PodUID = ""
	s.Status.NodeName = ""
	s.Status.Use = nil
}

// inBackoff reports whether the Sandbox's next pod must wait, because the Sandbox has lost one pod after another.
func (r *Step) inBackoff(w *step.Work) bool {
	id := string(w.Sandbox.UID)
	if !r.replacements.IsInBackOffSinceUpdate(id, r.Clock.Now()) {
		return false
	}
	w.RequeueIn(r.replacements.Get(id))
	return true
}

// ResetBackoff forgets how many pods a Sandbox has lost.
func (r *Step) ResetBackoff(s *v1alpha1.Sandbox) { r.replacements.DeleteEntry(string(s.UID)) }

// endFree ends a Sandbox that has lost its pod before any claim got it. lost is nil if the pod no longer exists. If a
// ready pod was deleted, as by a drain, the Sandbox is deleted, and its pool creates another at once. Otherwise the
// next pod may be lost for the same reason, so the Sandbox fails, and its pool pauses.
func (r *Step) endFree(ctx context.Context, s *v1alpha1.Sandbox, lost *corev1.Pod) (lifecycle.Obstacle, error) {
	if lost != nil && s.Spec.Reuses == 0 {
		endedByItself := podstate.Ended(lost) && lost.DeletionTimestamp == nil
		if s.Status.Phase != v1alpha1.SandboxReady || endedByItself {
			return lifecycle.PodLost(podstate.Observe(lost)), objects.Delete(ctx, r.Host, lost)
		}
	}
	err := r.Own.Delete(ctx, s.DeepCopy(), setup.AsRead(s)) // if it has changed, a claim may have it by now
	if err == nil || apierrors.IsNotFound(err) || apierrors.IsConflict(err) {
		return lifecycle.Obstacle{}, step.ErrChanged
	}
	return lifecycle.Obstacle{}, fmt.Errorf("deleting Sandbox %s/%s, whose pod is lost: %w", s.Namespace, s.Name, err)
}

type podOfSandbox struct {
	sandbox types.UID
	pod     string
}

// ReplaceWithImage deletes w.Pod, and creates a pod with the first of these ways to an image that the API server
// admits. The next reconcile observes the new pod.
func (r *Step) ReplaceWithImage(ctx context.Context, w *step.Work, ways []imageid.Source) (lifecycle.Obstacle, error) {
	r.fallbacks.Set(podOfSandbox{w.Sandbox.UID, sandboxpod.NextPodName(w.Sandbox)}, ways, fallbacksTTL)
	_, obstacle, err := r.replace(ctx, w, w.Pod)
	return obstacle, err
}

// withFallbackImages returns a copy of a finished pod for each way to its image that ReplaceWithImage was given.
func (r *Step) withFallbackImages(s *v1alpha1.Sandbox, pod *corev1.Pod) []*corev1.Pod {
	chosen, _ := r.fallbacks.Get(podOfSandbox{s.UID, pod.Name})
	ways, _ := chosen.([]imageid.Source)
	var forms []*corev1.Pod
	for _, way := range ways {
		form := pod.DeepCopy()
		sandboxpod.SetImage(form, way.Image, way.PullPolicy)
		if s.Reusable() {
			form.Annotations[reuse.AnnotationPinned] = "true"
		}
		forms = append(forms, form)
	}
	return forms
}
