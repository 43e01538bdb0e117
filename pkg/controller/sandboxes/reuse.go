package sandboxes

import (
	"cmp"
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/reuse"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/setup"
	"github.com/altairalabs/omnia-sandboxes/pkg/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/pkg/lifecycle"
)

const (
	// keyRecheck is how often a pod in use is checked against the server's keys, whose changes no event reports.
	keyRecheck = time.Minute
	// cordonTTL is how long the pods of a node share one read of it.
	cordonTTL = time.Second
)

func (r *Reconciler) reuseFacts(s *v1alpha1.Sandbox, pod *corev1.Pod) reuse.Facts {
	return reuse.Facts{
		Sandbox: s, Pod: pod, Keys: r.Keys(), ToolsImage: r.ToolsImage, StoreSince: r.StoreSince, Now: r.Clock.Now(),
	}
}

// recycle frees a reusable Sandbox whose claim has ended, or deletes it if its pod may not serve another.
// The claim is nil if it no longer exists.
func (r *Reconciler) recycle(ctx context.Context, w *work, claim client.Object) error {
	s := w.sandbox
	if why := r.whyNotReusable(ctx, s, claim); why != nil {
		return r.discardSandbox(ctx, s, why)
	}
	r.replacements.DeleteEntry(string(s.UID))
	r.restores.Forget(client.ObjectKeyFromObject(s))
	s.Spec.ClaimRef = nil
	s.Spec.Reuses++
	s.Spec.OperatingMode = ""
	err := r.Own.Patch(ctx, s, client.MergeFromWithOptions(w.before, client.MergeFromWithOptimisticLock{}))
	if setup.Refused(err) { // the earlier claim's processes must end all the same
		return r.discardSandbox(ctx, w.before, &reuse.Discard{Reason: reuse.Unavailable, Message: err.Error()})
	}
	return asChanged(err)
}

// whyNotReusable does not retry a failed read, because the ended claim keeps its Connections meanwhile.
func (r *Reconciler) whyNotReusable(ctx context.Context, s *v1alpha1.Sandbox, claim client.Object) *reuse.Discard {
	if claim != nil && controllerutil.ContainsFinalizer(claim, v1alpha1.FinalizerForeground) {
		return &reuse.Discard{Reason: reuse.Requested, Message: "its claim was deleted in the foreground"}
	}
	pod := &corev1.Pod{}
	obstacle, err := r.checkFullRoot(ctx, s)
	switch err := cmp.Or(err, client.IgnoreNotFound(r.Host.Live.Get(ctx, podKey(s), pod))); {
	case err != nil:
		return &reuse.Discard{Reason: reuse.Unavailable, Message: err.Error()}
	case obstacle.Exists():
		return &reuse.Discard{Reason: reuse.Outdated, Message: obstacle.Message()}
	}
	facts := r.reuseFacts(s, pod)
	facts.Cordoned = pod.Spec.NodeName != "" && r.isCordoned(ctx, pod)
	return facts.AtClaimEnd()
}

// advanceUse takes the next step for a guarded pod. It returns a copy that is not ready until its container may serve.
func (r *Reconciler) advanceUse(ctx context.Context, w *work, pod *corev1.Pod) (_ *corev1.Pod, err error) {
	s, facts := w.sandbox, r.reuseFacts(w.sandbox, pod)
	w.requeueAfter = setup.Soonest(w.requeueAfter, keyRecheck)
	if reuse.Idle(s) && s.Spec.Reuses > 0 {
		facts.Cordoned = !s.Unclean() && lifecycle.IsFree(s) && r.isCordoned(ctx, pod)
		w.requeueAfter = setup.Soonest(w.requeueAfter, setup.Recheck)
	}
	step, why := facts.Next()
	if pod.DeletionTimestamp != nil || hostobjects.PodEnded(pod) { // its replacement is backing off
		step, why = reuse.Wait, nil
	}
	switch step {
	case reuse.ChangeImage:
		why, err = r.changeImage(ctx, s, pod)
	case reuse.Resize:
		if !r.awaitsNextClaim(ctx, w) {
			why, err = r.resize(ctx, s, pod)
		}
	case reuse.Open:
		why = r.open(facts)
	case reuse.Wait, reuse.Serve:
	}
	if step != reuse.Open {
		r.orders.Forget(client.ObjectKeyFromObject(s))
	}
	if why != nil {
		err = cmp.Or(r.discardPod(ctx, w.before, pod, why), errChanged)
	}
	r.reportReuse(s)
	if !reuse.Serves(s, pod) {
		pod = notReady(pod)
	}
	return pod, err
}

// notReady returns a copy of a reusable pod as a failing probe would leave it. Only then is its last exit reported.
func notReady(pod *corev1.Pod) *corev1.Pod {
	pod = pod.DeepCopy()
	pod.Status.Conditions = slices.DeleteFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
	for i := range pod.Status.ContainerStatuses {
		pod.Status.ContainerStatuses[i].Ready = false
	}
	return pod
}

// isCordoned also returns true if the pod's node cannot be read.
func (r *Reconciler) isCordoned(ctx context.Context, pod *corev1.Pod) bool {
	name := pod.Spec.NodeName
	if spec, known := r.nodeSpecs.Get(name); known {
		return reuse.Cordoned(spec.(*corev1.NodeSpec), pod)
	}
	spec := corev1.NodeSpec{Unschedulable: true}
	if node := r.ReadNode(ctx, name); node != nil {
		spec = node.Spec
	}
	r.nodeSpecs.Set(name, &spec, cordonTTL)
	return reuse.Cordoned(&spec, pod)
}
