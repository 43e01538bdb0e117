package sandboxes

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/imageid"
	"github.com/altairalabs/omnia-sandboxes/internal/reuse"
	"github.com/altairalabs/omnia-sandboxes/pkg/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/pkg/lifecycle"
)

// fallbacksTTL bounds how long a pod may wait for its creation. After that, or under a new leader, the search for its
// image starts again at the tag.
const fallbacksTTL = time.Hour

// errOtherImage ends the restore into a pod that may not have the snapshot's image.
var errOtherImage = &lifecycle.TransferFailure{
	Reason: v1alpha1.ReasonRestoring, Message: "it needs a pod with the snapshot's image",
}

type podOfSandbox struct {
	sandbox types.UID
	pod     string
}

// seekImage replaces a pod that lacks the snapshot's image by one that asks for it in another way. If no way is left,
// it returns a final obstacle, or none while the kubelet is still trying to pull.
func (r *Reconciler) seekImage(ctx context.Context, w *work, cached *corev1.Pod) (lifecycle.Obstacle, error) {
	s, pod := w.sandbox, &corev1.Pod{}
	if err := r.Host.Live.Get(ctx, podKey(s), pod); client.IgnoreNotFound(err) != nil { // the cache drops its image
		return lifecycle.Obstacle{}, err
	}
	i := slices.IndexFunc(pod.Spec.Containers, func(c corev1.Container) bool {
		return c.Name == v1alpha1.SandboxContainer
	})
	if pod.UID != cached.UID || i < 0 {
		return lifecycle.Obstacle{}, errChanged
	}
	class := imageid.Source{Image: s.Spec.Class.Image, PullPolicy: s.Spec.Class.ImagePullPolicy}
	tried := imageid.Source{Image: pod.Spec.Containers[i].Image, PullPolicy: pod.Spec.Containers[i].ImagePullPolicy}
	failure := errOtherImage
	switch fallbacks := imageid.Fallbacks(class, tried, w.snapshot.ImageID); {
	case len(fallbacks) > 0:
		r.fallbacks.Set(podOfSandbox{s.UID, hostobjects.NextPodName(s)}, fallbacks, fallbacksTTL)
		if _, obstacle, err := r.replacePod(ctx, w, cached); err != nil || obstacle.Exists() {
			return obstacle, err
		}
	case hostobjects.PodReady(cached), tried.PullPolicy == corev1.PullNever:
		failure = restoreFailure(w.snapshot.Name, v1alpha1.ReasonSnapshotNotRestorable, fmt.Sprintf(
			"it needs the image %s, but %s no longer names that image on node %s: "+
				"give the nodes the earlier image, or take a new snapshot",
			w.snapshot.ImageID, class.Image, pod.Spec.NodeName))
	default:
		return lifecycle.Obstacle{}, nil
	}
	return lifecycle.Restoring(lifecycle.Transfer{Failure: failure}), nil
}

// withFallbackImages returns a copy of a finished pod for each way to its image that seekImage has chosen.
func (r *Reconciler) withFallbackImages(s *v1alpha1.Sandbox, pod *corev1.Pod) []*corev1.Pod {
	chosen, _ := r.fallbacks.Get(podOfSandbox{s.UID, pod.Name})
	sources, _ := chosen.([]imageid.Source)
	var forms []*corev1.Pod
	for _, source := range sources {
		form := pod.DeepCopy()
		hostobjects.SetImage(form, source.Image, source.PullPolicy)
		if s.Reusable() {
			form.Annotations[reuse.AnnotationPinned] = "true"
		}
		forms = append(forms, form)
	}
	return forms
}
