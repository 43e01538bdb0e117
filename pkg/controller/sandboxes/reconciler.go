// Package sandboxes creates, repairs and deletes the objects of each Sandbox in the host cluster, and replaces a pod that is lost.
// pkg/hostobjects builds the objects, and pkg/lifecycle decides in which phase the Sandbox is. The package does not decide which claims get a
// Sandbox (controller/places does), and sends no write to a claim.
//
// An agent's pod is not scheduled until its Sandbox records it (run.go), so an unrecorded pod has never run. What the
// leader remembers for fast starts (faststart.go) only saves time: a new leader starts one pod of each class the slow
// way.
package sandboxes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	expiring "k8s.io/apimachinery/pkg/util/cache"
	utilerrors "k8s.io/apimachinery/pkg/util/errors"
	"k8s.io/client-go/util/flowcontrol"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/reuse"
	"github.com/altairalabs/omnia-sandboxes/pkg/canary"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/proxies"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/setup"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/transfers"
	"github.com/altairalabs/omnia-sandboxes/pkg/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/pkg/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/pkg/spans"
)

// errChanged says that an object has changed since it was read, so the Sandbox must be reconciled again.
var errChanged = errors.New("changed since it was read")

// asChanged returns errChanged for a write that has met another version of its object, and any other error as it is.
func asChanged(err error) error {
	if apierrors.IsConflict(err) || apierrors.IsNotFound(err) {
		return errChanged
	}
	return err
}

// Findings are what probes have found out about the cluster.
type Findings struct {
	// Enforcement returns when the cluster enforces the NetworkPolicy of a new pod.
	Enforcement func() canary.Enforcement
	// DNSFailure returns why names do not resolve, and whether that is known yet.
	DNSFailure func() (string, bool)
	// VerifyNodes corrects what nodes report about user namespaces. It returns false while a probe has yet to tell.
	VerifyNodes func(nodes []hostobjects.Node, required bool) bool
	// ImageVolumes returns whether an image volume has worked on the kinds of all these nodes, and whether that is known yet.
	ImageVolumes func(nodes []hostobjects.Node, hostUsers bool) (proven, known bool)
	// RecheckImageVolumes asks for another probe of the kind of a node.
	RecheckImageVolumes func(node hostobjects.Node, hostUsers bool)
}

// Reconciler reconciles Sandboxes.
type Reconciler struct {
	setup.Clusters
	proxies *proxies.Reconciler
	found   Findings
	// replacements delays the next pod of a Sandbox that loses one pod after another.
	replacements *flowcontrol.Backoff
	// hostNetworked remembers for hostNetworkTTL which allowed Services have pods with hostNetwork.
	hostNetworked *expiring.Expiring
	// lastStates has pods as they were when they went: those of agents by UID, and evicted ones by namespace and name.
	lastStates *expiring.Expiring
	// nodes remembers for nodesTTL what the nodes support.
	nodes knownNodes
	// userFiles has the *hostobjects.UserFiles of classes, by hostobjects.UserFilesKey; nil if their pods report none.
	userFiles *expiring.LRUExpireCache
	// failedMounts has the UIDs of the Sandboxes whose image volume has failed.
	failedMounts *expiring.Expiring
	// fallbacks has the []imageid.Source of pods that replace one without the snapshot's image, by podOfSandbox.
	fallbacks *expiring.Expiring
	// toolServers asks new pods whether they are ready.
	toolServers *toolServers
	// restores has the snapshots that are being restored.
	restores transfers.Table
	// orders has the orders that are being sent to guarded pods.
	orders transfers.Table
	// rosters has the names that were last sent to each member of a group.
	rosters transfers.Table
	// confirmations has the lists of hosts that askProxy is waiting for.
	confirmations transfers.Table
	askProxy      func(context.Context, *v1alpha1.Sandbox) error
	// reuseFailures has failures by failureKey.
	reuseFailures *expiring.Expiring
	// nodeSpecs remembers the *corev1.NodeSpec of nodes for cordonTTL.
	nodeSpecs *expiring.Expiring
}

var _ reconcile.Reconciler = &Reconciler{}

// work is the state of one reconcile.
type work struct {
	// sandbox has the new status, and before the stored one.
	sandbox, before *v1alpha1.Sandbox
	egress          *egress
	// boundAt is when the Sandbox's claim was first Bound; zero if it never was.
	boundAt time.Time
	// snapshot is what the Sandbox's claim starts or resumes from; nil if nothing.
	snapshot *v1alpha1.SnapshotReference
	// hosts is the list of the Sandbox's claim; nil if it has none. It belongs to the cache.
	hosts *v1alpha1.HostsStatus
	// saved means that the snapshot is that of a suspension, and claimSuspended that the claim wants no pod.
	saved, claimSuspended bool
	// builds means that the claim is a build's, in which the snapshot's start command must not run.
	builds bool
	// resumes says that the Sandbox was suspended, so that it lacks its NetworkPolicy.
	resumes bool
	// clusterIP is the address of the Sandbox's Service; empty until there is one.
	clusterIP string
	// requeueAfter is the delay of a requeue for a change that no event reports; zero if there is none.
	requeueAfter time.Duration
}

func (w *work) noteClaim(claim *v1alpha1.SandboxClaim) {
	w.snapshot = claim.Snapshot()
	w.hosts = claim.Status.Hosts
	w.builds = lifecycle.BuildOfSession(claim.Spec.SessionID) != ""
	w.saved = claim.Status.SnapshotRef != nil
	w.claimSuspended = lifecycle.WantsNoPod(claim)
}

// Reconcile reconciles one Sandbox.
func (r *Reconciler) Reconcile(ctx context.Context, request reconcile.Request) (_ reconcile.Result, err error) {
	s := &v1alpha1.Sandbox{}
	err = r.Own.Get(ctx, request.NamespacedName, s)
	switch {
	case apierrors.IsNotFound(err):
		r.forgetTransfers(request.NamespacedName)
		return reconcile.Result{}, r.removeLeftovers(ctx, request.NamespacedName)
	case err != nil:
		return reconcile.Result{}, fmt.Errorf("reading a Sandbox: %w", err)
	case s.DeletionTimestamp != nil:
		r.forgetTransfers(request.NamespacedName)
		return r.remove(ctx, s)
	}
	w := &work{sandbox: s, before: s.DeepCopy()}
	ended, err := r.claimEnded(ctx, w)
	switch {
	case err != nil, ended:
		w.requeueAfter = 0
	case s.Suspends():
		r.confirmations.Forget(request.NamespacedName)
		err = r.suspend(ctx, w)
	case s.Status.Phase == v1alpha1.SandboxFailed, s.Status.Exit != nil:
		return reconcile.Result{}, nil // it is deleted once its claim is Failed too, by its pool, or by its session
	case w.saved && w.claimSuspended && s.Status.Restarts != nil:
		return reconcile.Result{}, nil // Its operatingMode follows. Until then, its pod must not get its own snapshot.
	default:
		err = r.keepRunning(ctx, w)
	}
	switch {
	case errors.Is(err, errChanged):
		return reconcile.Result{RequeueAfter: setup.Soon}, nil // usually the event of the change comes sooner
	case err != nil:
		return reconcile.Result{}, err
	}
	return reconcile.Result{RequeueAfter: w.requeueAfter}, nil
}

func (r *Reconciler) forgetTransfers(key client.ObjectKey) {
	r.restores.Forget(key)
	r.orders.Forget(key)
	r.rosters.Forget(key)
	r.confirmations.Forget(key)
}

// keepRunning gives the Sandbox its objects, and writes its status.
func (r *Reconciler) keepRunning(ctx context.Context, w *work) (err error) {
	s := w.sandbox
	if w.resumes = s.Status.Phase == v1alpha1.SandboxSuspended; w.resumes {
		r.report(w, lifecycle.Assess(lifecycle.Observed{}))
	}
	ctx, span := r.JoinSandbox(ctx, s, spans.ReconcileSandbox)
	defer func() {
		span.Stands(string(s.UID), string(s.Status.Phase), v1alpha1.ReadyCondition(s.Status.Conditions).Reason)
		span.End(utilerrors.FilterOut(err, func(err error) bool { return errors.Is(err, errChanged) }))
	}()
	seen, err := r.advance(ctx, w)
	if err != nil {
		return err
	}
	seen.Exit = s.Status.Exit
	seen.Resumes = w.saved && w.awaitsFirstRestore()
	r.report(w, lifecycle.Assess(seen))
	if seen.Obstacle.Exists() { // no event reports when it disappears
		w.requeueAfter = setup.Soonest(w.requeueAfter, setup.Recheck)
	}
	w.requeueAfter = setup.Soonest(w.requeueAfter, w.egress.requeueAfter, lifecycle.Starting(s, r.Clock.Now()),
		lifecycle.PullGraceLeft(s, r.Clock.Now()))
	if err := r.write(ctx, w); err != nil {
		return err
	}
	r.confirmHosts(w.before)
	return nil
}

// advance creates or repairs the Sandbox's objects, and returns what it observed. It stops at the first object that it cannot create or repair:
// without its NetworkPolicy, a sandbox neither starts nor becomes Ready.
func (r *Reconciler) advance(ctx context.Context, w *work) (lifecycle.Observed, error) {
	s := w.sandbox
	s.Status.PodIPs = nil // until its pod is seen
	seen := lifecycle.Observed{Starting: lifecycle.Starting(s, r.Clock.Now()) > 0, HoldsWork: lifecycle.HoldsWork(s)}
	var err error
	if w.egress, err = r.egressOf(ctx, r.Host, s); err != nil {
		return seen, err
	}
	policy := r.policyPart(w)
	if seen.Obstacle, err = r.ensure(ctx, w, policy); err != nil || seen.Obstacle.Exists() {
		if s.Unclean() && seen.Obstacle.Exists() { // the earlier claim's processes must end all the same
			why := &reuse.Discard{Reason: reuse.Unavailable, Message: seen.Obstacle.Message()}
			return seen, cmp.Or(r.discardSandbox(ctx, s, why), errChanged)
		}
		err = errors.Join(err, r.reportIsolation(ctx, w, policy, &seen))
		return seen, err
	}
	pod, err := r.ensurePodAndService(ctx, w, &seen)
	if err != nil {
		return seen, err
	}
	if pod != nil && !seen.Obstacle.Exists() {
		if !s.Guarded() {
			pod = r.withOwnReadiness(w, pod)
		} else if pod, err = r.advanceUse(ctx, w, pod); err != nil {
			return seen, err
		}
		seen.Pod = hostobjects.ObservePod(pod)
		if s.Unclean() {
			seen.Obstacle = lifecycle.Cleaning(s)
		}
	}
	r.followHosts(w, pod)
	if pod != nil && !seen.Obstacle.Exists() {
		r.learnUserFiles(ctx, s, pod)
		r.noteRestarts(w, pod)
		joining, err := r.joinGroup(ctx, w, pod)
		seen.Obstacle = cmp.Or(w.awaitHosts(pod), joining)
		if err == nil && !seen.Obstacle.Exists() {
			seen.Obstacle, err = r.restoreSnapshot(ctx, w, pod)
		}
		if err == nil && !seen.Obstacle.Exists() {
			seen.Routed, seen.Obstacle, err = r.route(ctx, w, pod)
		}
		if err != nil {
			return seen, err
		}
		s.Status.NodeName = pod.Spec.NodeName
		seen.VolumeFailure = r.volumeFailure(ctx, w, pod)
	}
	err = errors.Join(r.reportAddresses(ctx, w, pod), r.reportIsolation(ctx, w, policy, &seen))
	return seen, err
}

// ensurePodAndService ensures both at the same time, because neither needs the other.
func (r *Reconciler) ensurePodAndService(ctx context.Context, w *work, seen *lifecycle.Observed) (*corev1.Pod, error) {
	if w.sandbox.RunsOnce() {
		return r.ensureRun(ctx, w, seen)
	}
	if w.sandbox.Spec.Class.GatewayOnly {
		pod, obstacle, err := r.ensurePod(ctx, w)
		seen.Obstacle = obstacle
		return pod, err
	}
	copied := &work{sandbox: w.sandbox.DeepCopy()} // ensurePod may write the status meanwhile
	service := servicePart(copied.sandbox)
	var ofService lifecycle.Obstacle
	var group errgroup.Group
	group.Go(func() (err error) {
		ofService, err = r.ensure(ctx, copied, service)
		return err
	})
	pod, ofPod, err := r.ensurePod(ctx, w)
	err = errors.Join(group.Wait(), err)
	if w.clusterIP = service.live.(*corev1.Service).Spec.ClusterIP; w.clusterIP == corev1.ClusterIPNone {
		w.clusterIP = ""
	}
	if seen.Obstacle = ofPod; !ofPod.Exists() {
		seen.Obstacle = ofService
	}
	return pod, err
}

// report sets the Sandbox's status to an assessment. It does not write it.
func (r *Reconciler) report(w *work, assessed lifecycle.Assessment) {
	lifecycle.SetAssessment(w.sandbox, assessed, r.Clock.Now())
	if assessed.Phase == v1alpha1.SandboxReady {
		host := w.clusterIP
		if w.sandbox.Spec.Class.GatewayOnly && !w.sandbox.RunsOnce() {
			host = v1alpha1.GatewayOnlyHost
		}
		w.sandbox.Status.Addresses = hostobjects.Addresses(w.sandbox, host)
	}
}

func (r *Reconciler) setCondition(s *v1alpha1.Sandbox, condition metav1.Condition) {
	condition.ObservedGeneration, condition.LastTransitionTime = s.Generation, metav1.Time{Time: r.Clock.Now()}
	apimeta.SetStatusCondition(&s.Status.Conditions, condition)
}

// write writes the status if it changed.
func (r *Reconciler) write(ctx context.Context, w *work) (err error) {
	next := w.sandbox.Status
	if next.Phase == v1alpha1.SandboxPending {
		next.NodeName = w.before.Status.NodeName // not worth a write of its own
	}
	if equality.Semantic.DeepEqual(w.before.Status, next) {
		return nil
	}
	ctx, span := spans.Start(ctx, spans.WriteStatus)
	defer func() { span.End(err) }()
	err = r.Own.Status().Patch(ctx, w.sandbox, client.MergeFromWithOptions(w.before, client.MergeFromWithOptimisticLock{}))
	switch {
	case apierrors.IsConflict(err), apierrors.IsNotFound(err):
		return errChanged
	case err != nil:
		return fmt.Errorf("writing the status of Sandbox %s/%s: %w", w.sandbox.Namespace, w.sandbox.Name, err)
	}
	w.sandbox.DeepCopyInto(w.before)
	return nil
}
