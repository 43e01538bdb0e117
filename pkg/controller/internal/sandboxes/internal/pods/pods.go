// Package pods creates the pod of a Sandbox, and replaces it if it is lost.
//
// An agent's pod is not scheduled until its Sandbox records it (run.go), so an unrecorded pod has never run. What the
// leader remembers for fast starts (faststart.go) only saves time: a new leader starts one pod of each class the slow
// way.
package pods

import (
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	expiring "k8s.io/apimachinery/pkg/util/cache"
	"k8s.io/client-go/util/flowcontrol"
	"k8s.io/klog/v2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/podstate"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/internal/server/spans"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/network"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/objects"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/step"
)

// Step ensures the pods.
type Step struct {
	*setup.Clusters
	network   *network.Step
	nodes     *nodeList
	fastStart *fastStart
	// replacements delays the next pod of a Sandbox that loses one pod after another.
	replacements *flowcontrol.Backoff
	// lastStates has pods as they were when they went: those of agents by UID, and evicted ones by namespace and name.
	lastStates *expiring.Expiring
	// fallbacks has the []imageid.Source of pods that replace one without the snapshot's image, by podOfSandbox.
	fallbacks *expiring.Expiring
}

// New returns the step.
func New(c *setup.Clusters, connects *network.Step, found *step.Findings) *Step {
	nodes := &nodeList{Clusters: c, found: found}
	r := &Step{
		Clusters: c, network: connects, nodes: nodes, fastStart: newFastStart(c, nodes, found),
		replacements: flowcontrol.NewBackOff(minBackoff, maxBackoff),
		lastStates:   expiring.NewExpiringWithClock(c.Clock),
		fallbacks:    expiring.NewExpiringWithClock(c.Clock),
	}
	r.replacements.Clock = c.Clock
	return r
}

// Ensure creates the pod that the Sandbox's status names, or replaces it if it was lost, and sets w.Pod.
func (r *Step) Ensure(ctx context.Context, w *step.Work) (obstacle lifecycle.Obstacle, err error) {
	w.Pod, obstacle, err = r.ensure(ctx, w)
	if err != nil || w.Pod == nil || !w.Sandbox.RunsOnce() {
		return obstacle, err
	}
	return r.followRun(ctx, w)
}

// ensure returns nil while there is no pod.
func (r *Step) ensure(ctx context.Context, w *step.Work) (_ *corev1.Pod, _ lifecycle.Obstacle, err error) {
	ctx, span := spans.StartApply(ctx, "Pod", w.Sandbox.Status.PodName)
	defer func() { span.End(err) }()
	pod, err := r.find(ctx, w.Sandbox)
	switch {
	case err != nil:
		return nil, lifecycle.Obstacle{}, fmt.Errorf("reading the sandbox's pod: %w", err)
	case pod != nil:
		return r.check(ctx, w, pod)
	case hadPod(w.Sandbox):
		return r.replace(ctx, w, nil)
	case r.inBackoff(w):
		return nil, lifecycle.Obstacle{}, nil
	}
	return r.create(ctx, w)
}

// find reads the pod that the Sandbox's status names; nil if there is none.
func (r *Step) find(ctx context.Context, s *v1alpha1.Sandbox) (*corev1.Pod, error) {
	pod := &corev1.Pod{}
	err := r.Host.Get(ctx, step.PodKey(s), pod)
	if apierrors.IsNotFound(err) && hadPod(s) {
		// The cache may lag behind. Or the pod has lost the label that the cache and the NetworkPolicy select, and
		// still runs.
		pod, err = objects.LivePod(ctx, r.Host, s)
	}
	if err != nil || pod == nil {
		return nil, client.IgnoreNotFound(err)
	}
	if s.Status.PodUID != "" && s.Status.PodUID != pod.UID {
		return nil, nil
	}
	return pod, nil
}

func hadPod(s *v1alpha1.Sandbox) bool {
	return s.Status.Phase == v1alpha1.SandboxReady || s.Status.PodUID != "" || s.Status.Use != nil
}

// check returns an existing pod, or replaces it if it is lost. A pod is lost if it was deleted, evicted or preempted,
// has ended, or lacks a label that it was created with, so that the NetworkPolicy may no longer select it.
func (r *Step) check(ctx context.Context, w *step.Work, pod *corev1.Pod) (*corev1.Pod, lifecycle.Obstacle, error) {
	s := w.Sandbox
	if hostobjects.OwnerOf(s, pod) != hostobjects.Own {
		obstacle, err := objects.CheckOwner(ctx, r.Clusters, s, "Pod", pod)
		return nil, obstacle, err
	}
	built, err := r.build(ctx, s)
	switch {
	case err != nil:
		return nil, lifecycle.Obstacle{}, err
	case podstate.Ended(pod) && s.Spec.Enrolment == nil && refusedByPrepare(s, pod):
		return pod, lifecycle.Obstacle{}, nil
	case pod.DeletionTimestamp != nil, podstate.Ended(pod), r.network.WaitsInVain(ctx, s, pod),
		r.fastStart.startsWrongly(ctx, s, pod):
		return r.replace(ctx, w, pod)
	case !hostobjects.HasLabels(built, pod):
		objects.RecordRepaired(r.Clusters, s, "Pod", pod, "has lost a label and is replaced")
		return r.replace(ctx, w, pod)
	}
	return pod, lifecycle.Obstacle{}, errors.Join(r.restoreOwners(ctx, w, built, pod), r.protect(ctx, w, pod))
}

// refusedByPrepare reports whether a pod has ended for a reason that fails its Sandbox, so that no other pod is tried.
func refusedByPrepare(s *v1alpha1.Sandbox, pod *corev1.Pod) bool {
	seen := lifecycle.Observed{Pod: podstate.Observe(pod), HoldsWork: lifecycle.HoldsWork(s)}
	return lifecycle.Assess(seen).Phase == v1alpha1.SandboxFailed
}

// restoreOwners restores a pod's owner references. The host's garbage collector removes the reference to a Sandbox that
// it does not find. It would do so again, so the references are restored only once the host finds the Sandbox.
func (r *Step) restoreOwners(ctx context.Context, w *step.Work, built, pod *corev1.Pod) error {
	if !hostobjects.LacksOwner(built, pod) {
		return nil
	}
	served := &metav1.PartialObjectMetadata{}
	served.SetGroupVersionKind(v1alpha1.SchemeGroupVersion.WithKind("Sandbox"))
	if err := r.Host.Live.Get(ctx, w.Key(), served); err != nil || served.UID != w.Sandbox.UID {
		klog.FromContext(ctx).Info(
			"The host cluster does not find the Sandbox, so the pod's owner reference cannot be restored yet",
			"sandbox", klog.KObj(w.Sandbox), "err", err)
		w.RequeueIn(setup.Recheck)
		return nil
	}
	before := pod.DeepCopy()
	hostobjects.RestoreOwners(built, pod)
	return step.AsChanged(r.Host.Patch(ctx, pod, step.LockedPatch(before)))
}
