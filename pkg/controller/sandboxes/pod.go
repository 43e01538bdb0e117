package sandboxes

import (
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/klog/v2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/reuse"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/setup"
	"github.com/altairalabs/omnia-sandboxes/pkg/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/pkg/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/pkg/spans"
)

// ensurePod creates the pod that the Sandbox's status names, or replaces it if it was lost. It returns nil while there is none.
func (r *Reconciler) ensurePod(ctx context.Context, w *work) (_ *corev1.Pod, _ lifecycle.Obstacle, err error) {
	ctx, span := spans.StartApply(ctx, "Pod", w.sandbox.Status.PodName)
	defer func() { span.End(err) }()
	pod, err := r.findPod(ctx, w.sandbox)
	switch {
	case err != nil:
		return nil, lifecycle.Obstacle{}, fmt.Errorf("reading the sandbox's pod: %w", err)
	case pod != nil:
		return r.checkPod(ctx, w, pod)
	case hadPod(w.sandbox):
		return r.replacePod(ctx, w, nil)
	case r.inBackoff(w):
		return nil, lifecycle.Obstacle{}, nil
	}
	return r.createPod(ctx, w)
}

// findPod reads the pod that the Sandbox's status names; nil if there is none.
func (r *Reconciler) findPod(ctx context.Context, s *v1alpha1.Sandbox) (*corev1.Pod, error) {
	pod := &corev1.Pod{}
	err := r.Host.Get(ctx, podKey(s), pod)
	if apierrors.IsNotFound(err) && hadPod(s) {
		// The cache may lag behind. Or the pod has lost the label that the cache and the NetworkPolicy select, and still runs.
		err = r.Host.Live.Get(ctx, podKey(s), pod)
		if err == nil && hostobjects.OwnerOf(s, pod) != hostobjects.Own {
			return nil, nil // another pod has taken the name of the lost one
		}
	}
	if err != nil || s.Status.PodUID != "" && s.Status.PodUID != pod.UID {
		return nil, client.IgnoreNotFound(err)
	}
	return pod, nil
}

func hadPod(s *v1alpha1.Sandbox) bool {
	return s.Status.Phase == v1alpha1.SandboxReady || s.Status.PodUID != "" || s.Status.Use != nil
}

func podKey(s *v1alpha1.Sandbox) client.ObjectKey {
	return client.ObjectKey{Namespace: s.Namespace, Name: s.Status.PodName}
}

func (r *Reconciler) createPod(ctx context.Context, w *work) (*corev1.Pod, lifecycle.Obstacle, error) {
	if obstacle, err := r.checkFullRoot(ctx, w.sandbox); err != nil || obstacle.Exists() {
		return nil, obstacle, err
	}
	if obstacle, err := r.checkMount(ctx, w.sandbox); err != nil || obstacle.Exists() {
		return nil, obstacle, err
	}
	pod, err := r.buildPod(ctx, w.sandbox)
	if err != nil {
		return nil, lifecycle.Obstacle{}, err
	}
	hostobjects.UseToolsImage(pod, w.sandbox, r.ToolsImage)
	if err := r.awaitClaim(ctx, w, pod); err != nil {
		return nil, lifecycle.Obstacle{}, err
	}
	if obstacle, err := r.connect(ctx, w, pod); err != nil || obstacle.Exists() {
		return nil, obstacle, err
	}
	if obstacle, err := r.introduce(ctx, w, pod); err != nil || obstacle.Exists() {
		return nil, obstacle, err
	}
	if obstacle, err := r.separateUsers(ctx, w, pod); err != nil || obstacle.Exists() {
		return nil, obstacle, err
	}
	if obstacle := r.Platform.AdaptSandbox(pod, &w.sandbox.Spec.Class); obstacle.Exists() {
		return nil, obstacle, nil
	}
	if forms := r.withFallbackImages(w.sandbox, pod); len(forms) > 0 {
		return r.createFirstAdmitted(ctx, w, forms...)
	}
	if fast := r.withFewerInitContainers(ctx, w, pod); fast != nil {
		return r.createFirstAdmitted(ctx, w, fast, pod) // a policy of the cluster may refuse its kinds of volume
	}
	return r.createFirstAdmitted(ctx, w, pod)
}

// checkFullRoot returns an obstacle if the namespace has stopped allowing full root since the Sandbox was created.
func (r *Reconciler) checkFullRoot(ctx context.Context, s *v1alpha1.Sandbox) (lifecycle.Obstacle, error) {
	if !s.Spec.Class.FullRoot {
		return lifecycle.Obstacle{}, nil
	}
	refusal, err := r.FullRootRefusal(ctx, s.Namespace)
	if refusal == "" {
		return lifecycle.Obstacle{}, err
	}
	return lifecycle.FullRootNotAllowed(refusal), nil
}

// checkMount returns an obstacle if the Sandbox edits a project in place that has begun to require approval.
func (r *Reconciler) checkMount(ctx context.Context, s *v1alpha1.Sandbox) (lifecycle.Obstacle, error) {
	if !lifecycle.EditsInPlace(s) {
		return lifecycle.Obstacle{}, nil
	}
	projects, err := r.Projects(ctx, s.Namespace)
	return projects.ObstacleTo(s), err
}

// awaitClaim keeps a new pod from running commands without the variables and the snapshot of its claim. The arguments
// of a reusable pod must not depend on a claim. Its callers get the ID of the use only once it has both.
func (r *Reconciler) awaitClaim(ctx context.Context, w *work, pod *corev1.Pod) error {
	s := w.sandbox
	if s.Spec.ClaimRef == nil || s.Spec.Class.ToolServer == nil || s.Reusable() {
		return nil
	}
	owner, err := claimOf(ctx, r.Own, s)
	if claim, ok := owner.(*v1alpha1.SandboxClaim); ok && claim.Status.Variables != nil {
		hostobjects.AwaitVariables(pod)
	}
	if w.snapshot != nil && s.Spec.Class.Snapshots { // otherwise the restore fails the Sandbox
		hostobjects.AwaitSnapshot(pod, w.snapshot)
	}
	return err
}

// createFirstAdmitted creates the first of these forms of a pod that the API server admits.
func (r *Reconciler) createFirstAdmitted(ctx context.Context, w *work, forms ...*corev1.Pod) (*corev1.Pod, lifecycle.Obstacle, error) {
	var refused lifecycle.Obstacle
	for _, pod := range forms {
		if w.sandbox.Guarded() {
			reuse.Enable(pod, w.sandbox, r.Keys().Newest())
		}
		existing := &corev1.Pod{}
		created, obstacle, err := r.createOrRead(ctx, "Pod", pod, existing)
		switch {
		case created:
			return pod, lifecycle.Obstacle{}, nil
		case err != nil:
			return nil, lifecycle.Obstacle{}, err
		case !obstacle.Exists():
			return r.checkPod(ctx, w, existing)
		}
		refused = obstacle
	}
	if w.sandbox.Spec.Class.FullRoot {
		return nil, refused.OfFullRoot(), nil
	}
	return nil, refused.OfRoot(), nil
}

// buildPod builds the pod that the Sandbox's status names, with the Sandbox and the Namespace as owners.
func (r *Reconciler) buildPod(ctx context.Context, s *v1alpha1.Sandbox) (*corev1.Pod, error) {
	namespace, err := r.ReadNamespace(ctx, s.Namespace)
	if err != nil {
		return nil, err
	}
	pod := hostobjects.Pod(s, s.Status.PodName)
	hostobjects.OwnByNamespace(pod, namespace.GetUID())
	return pod, nil
}

// checkPod returns an existing pod, or replaces it if it is lost. A pod is lost if it was deleted, evicted or preempted, has ended, or lacks a
// label that it was created with, so that the NetworkPolicy may no longer select it.
func (r *Reconciler) checkPod(ctx context.Context, w *work, pod *corev1.Pod) (*corev1.Pod, lifecycle.Obstacle, error) {
	if hostobjects.OwnerOf(w.sandbox, pod) != hostobjects.Own {
		obstacle, err := r.checkOwner(ctx, w.sandbox, "Pod", pod)
		return nil, obstacle, err
	}
	built, err := r.buildPod(ctx, w.sandbox)
	switch {
	case err != nil:
		return nil, lifecycle.Obstacle{}, err
	case hostobjects.PodEnded(pod) && w.sandbox.Spec.Enrolment == nil && refusedByPrepare(w.sandbox, pod):
		return pod, lifecycle.Obstacle{}, nil
	case pod.DeletionTimestamp != nil, hostobjects.PodEnded(pod), r.waitsInVain(ctx, w.sandbox, pod), r.startsWrongly(ctx, w.sandbox, pod):
		return r.replacePod(ctx, w, pod)
	case !hostobjects.HasLabels(built, pod):
		r.recordRepaired(w.sandbox, "Pod", pod, "has lost a label and is replaced")
		return r.replacePod(ctx, w, pod)
	}
	return pod, lifecycle.Obstacle{}, errors.Join(r.restoreOwners(ctx, w, built, pod), r.protect(ctx, w, pod))
}

// refusedByPrepare says whether a pod has ended for a reason that fails its Sandbox, so that no other pod is tried.
func refusedByPrepare(s *v1alpha1.Sandbox, pod *corev1.Pod) bool {
	seen := lifecycle.Observed{Pod: hostobjects.ObservePod(pod), HoldsWork: lifecycle.HoldsWork(s)}
	return lifecycle.Assess(seen).Phase == v1alpha1.SandboxFailed
}

// replacePod creates another pod in place of a lost one, which is nil if it no longer exists. The Sandbox's status names the new pod before it is
// created: so the claim becomes Pending at once, and after a crash the same pod is created.
func (r *Reconciler) replacePod(ctx context.Context, w *work, lost *corev1.Pod) (*corev1.Pod, lifecycle.Obstacle, error) {
	s, hasEnded, exists := w.sandbox, lost != nil && hostobjects.PodEnded(lost), lost != nil && lost.DeletionTimestamp == nil
	if lifecycle.IsFree(s) {
		obstacle, err := r.endFree(ctx, s, lost)
		return nil, obstacle, err
	}
	if ended, err := r.endRun(ctx, s, lost); ended {
		return nil, lifecycle.Obstacle{}, err
	}
	r.noteLoss(ctx, w, lost)
	if err := r.deleteSlices(ctx, s); err != nil { // the Service must not send requests to the lost pod
		return nil, lifecycle.Obstacle{}, err
	}
	if s.Status.Phase != v1alpha1.SandboxReady || hasEnded { // the next pod may be lost for the same reason, such as a webhook or a bad node
		switch waits := r.inBackoff(w); {
		case waits && exists && !hasEnded: // it has lost a label, and may run without a NetworkPolicy
			return nil, lifecycle.Obstacle{}, r.deleteObject(ctx, lost)
		case waits:
			return lost, lifecycle.Obstacle{}, nil
		}
		r.replacements.Next(string(s.UID), r.Clock.Now())
	}
	if exists {
		if err := r.deleteObject(ctx, lost); err != nil {
			return nil, lifecycle.Obstacle{}, err
		}
	}
	klog.FromContext(ctx).Info("Replacing a pod that was lost", "sandbox", klog.KObj(s), "pod", s.Status.PodName)
	nameNextPod(s)
	r.report(w, lifecycle.Assess(lifecycle.Observed{}))
	if err := r.write(ctx, w); err != nil {
		return nil, lifecycle.Obstacle{}, err
	}
	return r.createPod(ctx, w)
}

// nameNextPod replaces a Sandbox's pod in its status by one that has yet to be created.
func nameNextPod(s *v1alpha1.Sandbox) {
	s.Status.PodName = hostobjects.NextPodName(s)
	s.Status.PodUID = ""
	s.Status.NodeName = ""
	s.Status.Use = nil
}

// inBackoff says whether the Sandbox's next pod must wait, because the Sandbox has lost one pod after another.
func (r *Reconciler) inBackoff(w *work) bool {
	id := string(w.sandbox.UID)
	if !r.replacements.IsInBackOffSinceUpdate(id, r.Clock.Now()) {
		return false
	}
	w.requeueAfter = r.replacements.Get(id)
	return true
}

// restoreOwners restores a pod's owner references. The host's garbage collector removes the reference to a Sandbox that it does not find. It would
// do so again, so the references are restored only once the host finds the Sandbox.
func (r *Reconciler) restoreOwners(ctx context.Context, w *work, built, pod *corev1.Pod) error {
	if !hostobjects.LacksOwner(built, pod) {
		return nil
	}
	served := &metav1.PartialObjectMetadata{}
	served.SetGroupVersionKind(v1alpha1.SchemeGroupVersion.WithKind("Sandbox"))
	if err := r.Host.Live.Get(ctx, client.ObjectKeyFromObject(w.sandbox), served); err != nil || served.UID != w.sandbox.UID {
		klog.FromContext(ctx).Info("The host cluster does not find the Sandbox, so the pod's owner reference cannot be restored yet",
			"sandbox", klog.KObj(w.sandbox), "err", err)
		w.requeueAfter = setup.Recheck
		return nil
	}
	before := pod.DeepCopy()
	hostobjects.RestoreOwners(built, pod)
	return asChanged(r.Host.Patch(ctx, pod, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{})))
}

// route ensures the EndpointSlice that connects the Sandbox's Service to its pod, and says whether the Service reaches the pod. The slice is
// created once the pod is ready.
func (r *Reconciler) route(ctx context.Context, w *work, pod *corev1.Pod) (bool, lifecycle.Obstacle, error) {
	if w.sandbox.RunsOnce() || w.sandbox.Spec.Class.GatewayOnly {
		return hostobjects.PodReady(pod), lifecycle.Obstacle{}, nil
	}
	slice := hostobjects.EndpointSlice(w.sandbox, w.clusterIP, pod)
	if slice == nil {
		return false, lifecycle.Obstacle{}, nil
	}
	ready := hostobjects.PodReady(pod)
	if !ready {
		err := r.Host.Get(ctx, client.ObjectKeyFromObject(slice), &discoveryv1.EndpointSlice{})
		if err != nil {
			return false, lifecycle.Obstacle{}, client.IgnoreNotFound(err)
		}
	}
	obstacle, err := r.ensure(ctx, w, slicePart(slice))
	return ready && !obstacle.Exists(), obstacle, err
}
