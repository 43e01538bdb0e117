// Package cleaning passes a reusable pod from one claim to the next, and opens each container of a guarded pod with a
// signed order. internal/decision/reuse decides what a pod needs next.
package cleaning

import (
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	expiring "k8s.io/apimachinery/pkg/util/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/podstate"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/scheduling"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/reuse"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/poduse"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/proxies"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/pods"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/step"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/tasks"
)

const (
	// keyRecheck is how often a pod in use is checked against the server's keys, whose changes no event reports.
	keyRecheck = time.Minute
	// cordonTTL is how long the pods of a node share one read of it.
	cordonTTL = time.Second
)

// Step cleans and opens pods.
type Step struct {
	*setup.Clusters
	// Orders has the orders that are being sent to guarded pods, by the use that they begin.
	Orders tasks.Table[v1alpha1.SandboxUse, poduse.Report]

	proxies *proxies.Reconciler
	// failures has a streak by failureKey.
	failures *expiring.Expiring
	// nodeSpecs remembers the *corev1.NodeSpec of nodes for cordonTTL.
	nodeSpecs *expiring.Expiring
}

// New returns the step.
func New(c *setup.Clusters, egress *proxies.Reconciler) *Step {
	return &Step{
		Clusters: c, proxies: egress,
		failures: expiring.NewExpiringWithClock(c.Clock), nodeSpecs: expiring.NewExpiringWithClock(c.Clock),
	}
}

func (r *Step) facts(s *v1alpha1.Sandbox, pod *corev1.Pod) reuse.Facts {
	return reuse.Facts{
		Sandbox: s, Pod: pod, Keys: r.Keys(), ToolsImage: r.ToolsImage, StoreSince: r.StoreSince, Now: r.Clock.Now(),
	}
}

// Recycle frees a reusable Sandbox whose claim has ended, or deletes it if its pod may not serve another.
// The claim is nil if it no longer exists.
func (r *Step) Recycle(ctx context.Context, w *step.Work, claim client.Object) error {
	s := w.Sandbox
	if why := r.whyNotReusable(ctx, s, claim); why != nil {
		return r.discardSandbox(ctx, s, why)
	}
	s.Spec.ClaimRef = nil
	s.Spec.Reuses++
	s.Spec.OperatingMode = ""
	err := r.Own.Patch(ctx, s, step.LockedPatch(w.Stored))
	if setup.Refused(err) { // the earlier claim's processes must end all the same
		return r.discardSandbox(ctx, w.Stored, unavailable(err))
	}
	return step.AsChanged(err)
}

// whyNotReusable returns nil if the pod may serve another claim. It does not retry a failed read, because the ended
// claim keeps its Connections meanwhile.
func (r *Step) whyNotReusable(ctx context.Context, s *v1alpha1.Sandbox, claim client.Object) *reuse.Discard {
	if claim != nil && controllerutil.ContainsFinalizer(claim, v1alpha1.FinalizerForeground) {
		return &reuse.Discard{Reason: reuse.Requested, Message: "its claim was deleted in the foreground"}
	}
	obstacle, err := r.checkPermissions(ctx, s)
	if err != nil {
		return unavailable(err)
	}
	if obstacle.Exists() {
		return &reuse.Discard{Reason: reuse.Outdated, Message: obstacle.Message()}
	}
	pod := &corev1.Pod{}
	if err := r.Host.Live.Get(ctx, step.PodKey(s), pod); client.IgnoreNotFound(err) != nil {
		return unavailable(err)
	}
	facts := r.facts(s, pod)
	facts.Cordoned = pod.Spec.NodeName != "" && r.isCordoned(ctx, pod)
	return facts.AtClaimEnd()
}

// checkPermissions returns an obstacle if the namespace no longer allows a Sandbox's full root or its volumes.
func (r *Step) checkPermissions(ctx context.Context, s *v1alpha1.Sandbox) (lifecycle.Obstacle, error) {
	obstacle, err := pods.CheckFullRoot(ctx, r.Clusters, s)
	if err != nil || obstacle.Exists() {
		return obstacle, err
	}
	claims, err := pods.VolumeClaims(ctx, r.Clusters, r.Host, s)
	if err != nil {
		return lifecycle.Obstacle{}, err
	}
	return lifecycle.VolumeNotAllowed(claims.Refusal(&s.Spec.Class)), nil
}

func unavailable(err error) *reuse.Discard {
	return &reuse.Discard{Reason: reuse.Unavailable, Message: err.Error()}
}

// Advance returns an obstacle until the pod is clean. It observes a guarded pod as not ready until its container may
// serve.
func (r *Step) Advance(ctx context.Context, w *step.Work) (lifecycle.Obstacle, error) {
	s := w.Sandbox
	if s.Guarded() {
		if err := r.advanceUse(ctx, w); err != nil {
			return lifecycle.Obstacle{}, err
		}
		r.reportPauses(w)
		pod := w.Pod
		if !reuse.Serves(s, pod) {
			pod = notReady(pod)
		}
		w.Observe(pod)
	}
	if s.Unclean() {
		return lifecycle.Cleaning(s), nil
	}
	return lifecycle.Obstacle{}, nil
}

// advanceUse takes the next action for a guarded pod, or discards the pod.
func (r *Step) advanceUse(ctx context.Context, w *step.Work) error {
	facts := r.facts(w.Sandbox, w.Pod)
	w.RequeueIn(keyRecheck)
	if s := w.Sandbox; reuse.Idle(s) && s.Spec.Reuses > 0 {
		facts.Cordoned = !s.Unclean() && scheduling.IsFree(s) && r.isCordoned(ctx, w.Pod)
		w.RequeueIn(setup.Recheck)
	}
	why, err := r.act(ctx, w, facts)
	if why == nil {
		return err
	}
	if err := r.discardPod(ctx, w.Stored, w.Pod, why); err != nil {
		return err
	}
	return step.ErrChanged
}

// act carries out the action that the facts call for. It returns a reason if the pod must be discarded.
func (r *Step) act(ctx context.Context, w *step.Work, facts reuse.Facts) (*reuse.Discard, error) {
	if w.Pod.DeletionTimestamp != nil || podstate.Ended(w.Pod) { // its replacement is backing off
		r.Orders.Forget(w.Key())
		return nil, nil
	}
	next, why := facts.Next()
	if next != reuse.Open {
		r.Orders.Forget(w.Key())
	}
	switch next {
	case reuse.ChangeImage:
		return r.changeImage(ctx, w.Sandbox, w.Pod)
	case reuse.Resize:
		if !r.awaitsNextClaim(ctx, w) {
			return r.resize(ctx, w.Sandbox, w.Pod)
		}
	case reuse.Open:
		return r.open(w, facts.NextUse()), nil
	case reuse.Wait, reuse.Serve:
	}
	return why, nil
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
func (r *Step) isCordoned(ctx context.Context, pod *corev1.Pod) bool {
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
