package pods

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/datavolumes"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/sandboxpod"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/volumefaults"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/lookup"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/step"
)

// VolumeClaims reads the claims of a Sandbox's data volumes.
func VolumeClaims(ctx context.Context, c *setup.Clusters, from client.Reader,
	s *v1alpha1.Sandbox) (datavolumes.Claims, error) {
	return lookup.VolumeClaims(ctx, *c, from, s.Namespace, datavolumes.ClaimNames(&s.Spec.Class))
}

// scheduleWithVolumes leads a new pod to the nodes that can mount its data volumes. It reads their claims live, so that
// no pod is created after a label was removed.
func (r *Step) scheduleWithVolumes(ctx context.Context, s *v1alpha1.Sandbox, pod *corev1.Pod) (lifecycle.Obstacle, error) {
	class := &s.Spec.Class
	if len(class.Volumes) == 0 {
		return lifecycle.Obstacle{}, nil
	}
	claims, err := VolumeClaims(ctx, r.Clusters, r.Host.Live, s)
	if obstacle := lifecycle.VolumeNotAllowed(claims.Refusal(class)); err != nil || obstacle.Exists() {
		return obstacle, err
	}
	sandboxpod.PreferNodesOfVolumes(pod, class, claims)
	return sandboxpod.ScheduleWithImageVolumes(pod, class, r.nodes.get(ctx)), nil
}

// volumeObstacle returns what a data volume has done to a pod that does not run. A pod's status does not show that it
// waits for a volume, and its Events are not watched.
func (r *Step) volumeObstacle(ctx context.Context, w *step.Work) (lifecycle.Obstacle, error) {
	s, pod := w.Sandbox, w.Pod
	if len(s.Spec.Class.Volumes) == 0 || sandboxpod.SandboxRuns(pod) || hostobjects.PodReady(pod) {
		return lifecycle.Obstacle{}, nil
	}
	claims, err := VolumeClaims(ctx, r.Clusters, r.Host, s)
	facts := volumefaults.Facts{Class: &s.Spec.Class, Claims: claims, Pod: w.Seen.Pod}
	switch failure := facts.Failure(); {
	case err != nil, failure.Exists():
		return failure, err
	case len(claims.ByName) == 0, w.Seen.Starting && facts.Pod.Unschedulable == "", pod.Status.Phase == corev1.PodRunning:
		return lifecycle.Obstacle{}, nil
	}
	w.RequeueIn(setup.Recheck)
	if pod.Spec.NodeName == "" {
		return facts.Unscheduled(), nil
	}
	events := r.PodEvents(ctx, pod.Namespace, client.MatchingFields{"involvedObject.uid": string(pod.UID)})
	return facts.Unmounted(events), nil
}
