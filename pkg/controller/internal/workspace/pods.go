package workspace

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/klog/v2"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/podstate"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/workspacepod"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

// startTime is how long a workspace pod is expected to take until it runs. One that takes longer is asked why, and no longer counts towards
// --max-workspace-pods: namespaces whose pods cannot start would otherwise hold up all others.
const startTime = 30 * time.Second

// work is what the workspace pods of one command do.
type work interface {
	command() string
	// next gives what a new pod is to do; nil if nothing is due.
	next(context.Context) (*workspacepod.Job, error)
	// wants says whether a pod that has not ended may go on.
	wants(*corev1.Pod) bool
	// report tells the objects of a pod that it was started or, if there is an obstacle, what keeps it from that.
	report(ctx context.Context, objects []types.UID, obstacle string) error
	// ended carries out the answer of a pod, which is nil if the pod was killed.
	ended(context.Context, *corev1.Pod, *task.Answer) error
}

// tend takes the namespace's pod of one command a step further.
func (p *pass) tend(ctx context.Context, w work) error {
	pod := &corev1.Pod{}
	err := p.Host.Get(ctx, client.ObjectKey{Namespace: p.namespace, Name: workspacepod.Name(w.command())}, pod)
	if apierrors.IsNotFound(err) || err == nil && !workspacepod.IsWorkspacePod(pod) {
		return p.start(ctx, w)
	}
	if err != nil {
		return fmt.Errorf("reading a workspace pod: %w", err)
	}
	switch answer, ended := podstate.AnswerOf(pod); {
	case pod.DeletionTimestamp != nil:
		if p.overdue(pod.DeletionTimestamp.Time) {
			return w.report(ctx, workspacepod.WorksFor(pod), fmt.Sprintf("pod %s is stuck terminating: check its node, %s", pod.Name, pod.Spec.NodeName))
		}
		return nil
	case ended:
		return p.conclude(ctx, w, pod, answer)
	case !w.wants(pod):
		return p.deletePod(ctx, pod)
	case pod.Status.Phase == corev1.PodRunning:
		return w.report(ctx, workspacepod.WorksFor(pod), "")
	}
	return p.awaitStart(ctx, w, pod)
}

// conclude carries out the answer of a pod that has ended, and only then deletes the pod.
func (p *pass) conclude(ctx context.Context, w work, pod *corev1.Pod, answer *task.Answer) error {
	if err := w.ended(ctx, pod, answer); err != nil {
		return err
	}
	if last := p.turnedAway.Load(); last != nil {
		p.yieldsUntil = last.Add(2 * setup.Soon) // otherwise it would take the place again before those that wait have asked
	}
	countPod(w.command(), answer)
	return p.deletePod(ctx, pod, client.GracePeriodSeconds(0)) // its process has ended, and the next one need not wait for the kubelet
}

// overdue says whether startTime has passed since then. If not, the namespace is reconciled when it has.
func (p *pass) overdue(since time.Time) bool {
	left := since.Add(startTime).Sub(p.files.Now)
	p.requeueIn(left)
	return left <= 0
}

// awaitStart reports why a pod does not run yet. It gives the pod up if another may fare better, such as one with the image of a newer server.
func (p *pass) awaitStart(ctx context.Context, w work, pod *corev1.Pod) error {
	seen := podstate.Observe(pod)
	switch {
	case seen.Unschedulable != "" && !p.followDisk && !slices.Contains(p.volume.Spec.AccessModes, corev1.ReadWriteMany):
		p.followDisk = true
		return p.deletePod(ctx, pod)
	case p.files.Now.Sub(pod.CreationTimestamp.Time) >= workspacepod.Deadline:
		return p.deletePod(ctx, pod)
	}
	p.requeueIn(startTime)
	obstacle := cmp.Or(seen.Unschedulable, seen.WaitingMessage, seen.WaitingReason)
	if obstacle == "" && p.overdue(pod.CreationTimestamp.Time) { // only Events tell of a disk that cannot be attached
		obstacle = lifecycle.LastWarning(p.PodEvents(ctx, p.namespace, client.MatchingFields{"involvedObject.uid": string(pod.UID)}))
	}
	if obstacle != "" {
		obstacle = fmt.Sprintf("pod %s does not start: %s", pod.Name, obstacle)
	}
	return w.report(ctx, workspacepod.WorksFor(pod), obstacle)
}

// start starts a pod, if something is due and the cluster may have another.
func (p *pass) start(ctx context.Context, w work) error {
	if left := p.yieldsUntil.Sub(p.files.Now); left > 0 {
		p.requeueIn(left)
		return nil
	}
	if room, err := p.isWithinLimit(ctx, 0); !room {
		return err
	}
	job, err := w.next(ctx)
	if job == nil {
		return err
	}
	pod := workspacepod.Pod(p.volume, p.ToolsImage, *job)
	p.Platform.Adapt(&pod.ObjectMeta, &pod.Spec)
	if p.followDisk {
		workspacepod.FollowDisk(pod)
	}
	started := false
	if err = p.isolate(ctx); err == nil {
		started, err = p.createWithinLimit(ctx, pod)
	}
	switch {
	case err != nil:
		p.setBack(job.Command, job.For...)
		pods.WithLabelValues(job.Command, resultRefused).Inc()
		return w.report(ctx, job.For, fmt.Sprintf("pod %s cannot be created: %v", pod.Name, err))
	case !started:
		return nil
	}
	klog.FromContext(ctx).V(2).Info("Started a workspace pod", "pod", klog.KObj(pod), "objects", len(job.For))
	return w.report(ctx, job.For, "")
}

func (p *pass) createWithinLimit(ctx context.Context, pod *corev1.Pod) (bool, error) {
	others := p.inFlight.Add(1) - 1
	defer p.inFlight.Add(-1)
	if room, err := p.isWithinLimit(ctx, int(others)); !room {
		return false, err
	}
	return true, p.Host.Create(ctx, pod)
}

// isWithinLimit says whether fewer workspace pods run in the cluster than may, with this many being created. If not, the namespace is reconciled again soon.
func (p *pass) isWithinLimit(ctx context.Context, inFlight int) (bool, error) {
	all, err := p.workspacePods(ctx, metav1.NamespaceAll)
	if err != nil {
		return false, err
	}
	running := slices.DeleteFunc(all, func(pod *corev1.Pod) bool {
		age := p.files.Now.Sub(pod.CreationTimestamp.Time)
		return pod.DeletionTimestamp != nil || age >= workspacepod.Deadline || pod.Status.Phase != corev1.PodRunning && age >= startTime
	})
	if len(running)+inFlight >= p.Workspaces.MaxPods {
		p.requeueIn(setup.Soon)
		p.turnedAway.Store(ptr.To(p.files.Now))
		return false, nil
	}
	return true, nil
}

func (p *pass) workspacePods(ctx context.Context, namespace string) ([]*corev1.Pod, error) {
	var all corev1.PodList
	if err := p.Host.List(ctx, &all, client.InNamespace(namespace), client.MatchingFields{byKind: workspacepod.WorkspacePods}); err != nil {
		return nil, fmt.Errorf("listing the workspace pods: %w", err)
	}
	return setup.Pointers(all.Items), nil
}

// isolate creates or restores the NetworkPolicy of the namespace's workspace pods.
func (p *pass) isolate(ctx context.Context) error {
	built, live := workspacepod.Policy(p.volume, p.ServerNamespace), &networkingv1.NetworkPolicy{}
	switch err := p.Host.Get(ctx, client.ObjectKeyFromObject(built), live); {
	case apierrors.IsNotFound(err):
		return p.Host.Create(ctx, built)
	case err != nil || equality.Semantic.DeepEqual(built.Spec, live.Spec):
		return err
	}
	before := live.DeepCopy()
	live.Spec = built.Spec
	return p.Host.Patch(ctx, live, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{}))
}

func (p *pass) deletePod(ctx context.Context, pod *corev1.Pod, options ...client.DeleteOption) error {
	if pod.DeletionTimestamp != nil {
		return nil
	}
	if err := p.Host.Delete(ctx, pod, append(options, client.Preconditions{UID: ptr.To(pod.UID)})...); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("deleting pod %s/%s: %w", pod.Namespace, pod.Name, err)
	}
	return nil
}

// details reads what a pod has told in its log. Nothing is decided by it, so it does without if the log cannot be read.
func (p *pass) details(ctx context.Context, pod *corev1.Pod) (task.Details, bool) {
	var details task.Details
	text, err := p.log(ctx, pod)
	if err == nil {
		details, err = task.DetailsIn(text)
	}
	if err != nil {
		klog.FromContext(ctx).Error(err, "Reading the log of a workspace pod", "pod", klog.KObj(pod))
	}
	return details, err == nil
}

// whyUnfinished quotes a pod that has not done all of its task.
func whyUnfinished(pod *corev1.Pod, answer *task.Answer) string {
	if answer == nil {
		return fmt.Sprintf("pod %s reported no result: %s", pod.Name, podstate.Observe(pod).LastExit)
	}
	return answer.Message
}

// warnOfVolume records an Event about the volume, for work that has no status of its own.
func (p *pass) warnOfVolume(reason, note string) {
	p.warn(&corev1.ObjectReference{APIVersion: "v1", Kind: "PersistentVolumeClaim", Namespace: p.namespace, Name: p.volume.Name, UID: p.volume.UID}, reason, note)
}
