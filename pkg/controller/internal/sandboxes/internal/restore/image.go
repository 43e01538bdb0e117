package restore

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/imageid"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/step"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/tasks"
)

// errOtherImage ends the restore into a pod that may not have the snapshot's image.
var errOtherImage = &tasks.Failure{
	Reason: v1alpha1.ReasonRestoring, Message: "it needs a pod with the snapshot's image",
}

// seekImage replaces a pod that lacks the snapshot's image by one that asks for it in another way. If no way is left,
// it returns a final obstacle, or none while the kubelet is still trying to pull.
func (r *Step) seekImage(ctx context.Context, w *step.Work) (lifecycle.Obstacle, error) {
	s := w.Sandbox
	pod := &corev1.Pod{}
	if err := r.Host.Live.Get(ctx, step.PodKey(s), pod); client.IgnoreNotFound(err) != nil { // the cache drops its image
		return lifecycle.Obstacle{}, err
	}
	i := slices.IndexFunc(pod.Spec.Containers, func(c corev1.Container) bool {
		return c.Name == v1alpha1.SandboxContainer
	})
	if pod.UID != w.Pod.UID || i < 0 {
		return lifecycle.Obstacle{}, step.ErrChanged
	}
	class := imageid.Source{Image: s.Spec.Class.Image, PullPolicy: s.Spec.Class.ImagePullPolicy}
	tried := imageid.Source{Image: pod.Spec.Containers[i].Image, PullPolicy: pod.Spec.Containers[i].ImagePullPolicy}
	failure := errOtherImage
	switch fallbacks := imageid.Fallbacks(class, tried, w.Claim.Snapshot.ImageID); {
	case len(fallbacks) > 0:
		if obstacle, err := r.Pods.ReplaceWithImage(ctx, w, fallbacks); err != nil || obstacle.Exists() {
			return obstacle, err
		}
	case hostobjects.PodReady(w.Pod), tried.PullPolicy == corev1.PullNever:
		failure = restoreFailure(w.Claim.Snapshot.Name, v1alpha1.ReasonSnapshotNotRestorable, fmt.Sprintf(
			"it needs the image %s, but %s no longer names that image on node %s: "+
				"give the nodes the earlier image, or take a new snapshot",
			w.Claim.Snapshot.ImageID, class.Image, pod.Spec.NodeName))
	default:
		return lifecycle.Obstacle{}, nil
	}
	return lifecycle.Restoring(lifecycle.Transfer{Failure: failure}), nil
}
