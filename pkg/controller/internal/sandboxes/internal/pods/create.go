package pods

import (
	"context"

	corev1 "k8s.io/api/core/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/sandboxpod"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/reuse"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/objects"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/step"
)

func (r *Step) create(ctx context.Context, w *step.Work) (*corev1.Pod, lifecycle.Obstacle, error) {
	s := w.Sandbox
	if obstacle, err := CheckFullRoot(ctx, r.Clusters, s); err != nil || obstacle.Exists() {
		return nil, obstacle, err
	}
	if obstacle, err := r.checkMount(ctx, s); err != nil || obstacle.Exists() {
		return nil, obstacle, err
	}
	pod, err := r.build(ctx, s)
	if err != nil {
		return nil, lifecycle.Obstacle{}, err
	}
	if obstacle, err := r.scheduleWithVolumes(ctx, s, pod); err != nil || obstacle.Exists() {
		return nil, obstacle, err
	}
	sandboxpod.UseToolsImage(pod, s, r.ToolsImage)
	if err := r.awaitClaim(ctx, w, pod); err != nil {
		return nil, lifecycle.Obstacle{}, err
	}
	if obstacle, err := r.network.Connect(ctx, w, pod); err != nil || obstacle.Exists() {
		return nil, obstacle, err
	}
	if obstacle, err := r.introduce(ctx, w, pod); err != nil || obstacle.Exists() {
		return nil, obstacle, err
	}
	if obstacle, err := r.nodes.separateUsers(ctx, w, pod); err != nil || obstacle.Exists() {
		return nil, obstacle, err
	}
	if obstacle := r.Platform.AdaptSandbox(pod, &s.Spec.Class); obstacle.Exists() {
		return nil, obstacle, nil
	}
	if forms := r.withFallbackImages(s, pod); len(forms) > 0 {
		return r.createFirstAdmitted(ctx, w, forms...)
	}
	if fast := r.fastStart.withFewerInitContainers(ctx, w, pod); fast != nil {
		return r.createFirstAdmitted(ctx, w, fast, pod) // a policy of the cluster may refuse its kinds of volume
	}
	return r.createFirstAdmitted(ctx, w, pod)
}

// CheckFullRoot returns an obstacle if the namespace has stopped allowing full root since the Sandbox was created.
func CheckFullRoot(ctx context.Context, c *setup.Clusters, s *v1alpha1.Sandbox) (lifecycle.Obstacle, error) {
	if !s.Spec.Class.FullRoot {
		return lifecycle.Obstacle{}, nil
	}
	refusal, err := c.FullRootRefusal(ctx, s.Namespace)
	if refusal == "" {
		return lifecycle.Obstacle{}, err
	}
	return lifecycle.FullRootNotAllowed(refusal), nil
}

// checkMount returns an obstacle if the Sandbox edits a project in place that has begun to require approval.
func (r *Step) checkMount(ctx context.Context, s *v1alpha1.Sandbox) (lifecycle.Obstacle, error) {
	if !lifecycle.EditsInPlace(s) {
		return lifecycle.Obstacle{}, nil
	}
	projects, err := r.Projects(ctx, s.Namespace)
	return projects.ObstacleTo(s), err
}

// build builds the pod that the Sandbox's status names, with the Sandbox and the Namespace as owners.
func (r *Step) build(ctx context.Context, s *v1alpha1.Sandbox) (*corev1.Pod, error) {
	namespace, err := r.ReadNamespace(ctx, s.Namespace)
	if err != nil {
		return nil, err
	}
	pod := sandboxpod.Pod(s, s.Status.PodName)
	hostobjects.OwnByNamespace(pod, namespace.GetUID())
	return pod, nil
}

// awaitClaim keeps a new pod from running commands without the variables and the snapshot of its claim. The arguments
// of a reusable pod must not depend on a claim. Its callers get the ID of the use only once it has both.
func (r *Step) awaitClaim(ctx context.Context, w *step.Work, pod *corev1.Pod) error {
	s := w.Sandbox
	if s.Spec.ClaimRef == nil || s.Spec.Class.ToolServer == nil || s.Reusable() {
		return nil
	}
	owner, err := step.ReadOwner(ctx, r.Own, s)
	if claim, ok := owner.(*v1alpha1.SandboxClaim); ok && claim.Status.Variables != nil {
		sandboxpod.AwaitVariables(pod)
	}
	if w.Claim.Snapshot != nil && s.Spec.Class.HasSnapshots() { // otherwise the restore fails the Sandbox
		sandboxpod.AwaitSnapshot(pod, w.Claim.Snapshot)
	}
	return err
}

// introduce tells a new pod that calls the server where the server and its Services are, and when it must end.
func (r *Step) introduce(ctx context.Context, w *step.Work, pod *corev1.Pod) (lifecycle.Obstacle, error) {
	if !w.Sandbox.CallsServer() {
		return lifecycle.Obstacle{}, nil
	}
	if _, obstacle, err := r.ServerIP(ctx); err != nil || obstacle.Exists() {
		return obstacle, err
	}
	server, err := r.PodEndpoint(ctx)
	sandboxpod.SetDeadline(pod, w.Sandbox, r.Clock.Now())
	return sandboxpod.Introduce(pod, w.Sandbox, server, w.Egress.Services), err
}

// createFirstAdmitted creates the first of these forms of a pod that the API server admits.
func (r *Step) createFirstAdmitted(ctx context.Context, w *step.Work,
	forms ...*corev1.Pod) (*corev1.Pod, lifecycle.Obstacle, error) {
	var refused lifecycle.Obstacle
	for _, pod := range forms {
		if w.Sandbox.Guarded() {
			reuse.Enable(pod, w.Sandbox, r.Keys().Newest())
		}
		existing := &corev1.Pod{}
		created, obstacle, err := objects.CreateOrRead(ctx, r.Host, "Pod", pod, existing)
		switch {
		case created:
			return pod, lifecycle.Obstacle{}, nil
		case err != nil:
			return nil, lifecycle.Obstacle{}, err
		case !obstacle.Exists():
			return r.check(ctx, w, existing)
		}
		refused = obstacle
	}
	if w.Sandbox.Spec.Class.FullRoot {
		return nil, refused.OfFullRoot(), nil
	}
	return nil, refused.OfRoot(), nil
}
