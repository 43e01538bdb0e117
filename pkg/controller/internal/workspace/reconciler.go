// Package workspace has the files of each namespace's workspace volume promoted (promotions.go, proposals.go), removed
// (removal.go) and checked for links (links.go). It starts short-lived pods for that and reads their answers (pods.go).
// internal/decision/lifecycle decides what is due. The package never mounts a volume or opens a file, because agents name those.
//
// Every task may be run twice, so a new leader needs nothing but the objects. What is kept in memory only says when to try again.
//
// SandboxProjects are read live before a promotion's pod starts, so their rules apply to every promotion, even that of
// an older claim. Reviews, approvals and rejections are ProjectVersions too. The project's queue orders them, so they
// need no transaction.
//
// A directory is removed only when the object that owns it is deleted. It is never removed for lack of an owner,
// because etcd may have lost that object.
package workspace

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	expiring "k8s.io/apimachinery/pkg/util/cache"
	utilerrors "k8s.io/apimachinery/pkg/util/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/podstate"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/workspacepod"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/lookup"
)

// resync is how often a namespace is reconciled whose objects expire or are held, which no event reports.
const resync = time.Minute

// Reconciler reconciles the workspace volumes. A request has the name of a namespace.
type Reconciler struct {
	setup.Clusters
	// log reads the beginning of a workspace pod's log.
	log func(context.Context, *corev1.Pod) ([]byte, error)
	// inFlight is how many workspace pods are being created, and turnedAway when a namespace last found no room for one.
	inFlight   atomic.Int32
	turnedAway atomic.Pointer[time.Time]
	// memories has a *memory for each namespace.
	memories sync.Map
	// unconfirmed has the UIDs of Sandboxes whose pods were removed while they ran.
	unconfirmed *expiring.Expiring
}

var _ reconcile.Reconciler = &Reconciler{}

// memory is what is kept of a namespace between its reconciles.
type memory struct {
	attempts map[attemptKey]attempt
	// followDisk says that a workspace pod found no node without tolerations.
	followDisk bool
	// yieldsUntil is until when it leaves the room for pods to other namespaces.
	yieldsUntil time.Time
	// These are for the metrics.
	unowned, unremoved, unpromoted atomic.Int64
	proposals                      atomic.Pointer[map[proposalGroup]int]
}

// pass is the state of one reconcile. The objects of files belong to the cache, and must not be changed.
type pass struct {
	*Reconciler
	*memory
	namespace    string
	files        workspacerules.Files
	volume       *corev1.PersistentVolumeClaim
	requeueAfter time.Duration
}

func (p *pass) requeueIn(delay time.Duration) { p.requeueAfter = setup.Soonest(p.requeueAfter, delay) }

// Reconcile reconciles the volume of one namespace.
func (r *Reconciler) Reconcile(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
	remembered, _ := r.memories.LoadOrStore(request.Name, &memory{attempts: map[attemptKey]attempt{}})
	p := &pass{Reconciler: r, memory: remembered.(*memory), namespace: request.Name}
	if err := p.gather(ctx); err != nil {
		return reconcile.Result{}, err
	}
	if wrote, err := p.recordUnconfirmed(ctx); wrote {
		return reconcile.Result{RequeueAfter: setup.Soon}, utilerrors.FilterOut(err, apierrors.IsConflict)
	}
	var errs []error
	if p.volume == nil {
		r.memories.Delete(p.namespace)
		errs = append(errs, p.withoutVolume(ctx))
	} else {
		p.forgetAttempts()
		errs = append(errs, p.tend(ctx, promotions{p}), p.tend(ctx, removal{p}), p.tend(ctx, links{p}))
	}
	errs = append(errs, p.ageProposals(ctx), p.deleteOutdated(ctx))
	if slices.ContainsFunc(errs, apierrors.IsConflict) {
		p.requeueIn(setup.Soon)
	}
	if err := errors.Join(slices.DeleteFunc(errs, apierrors.IsConflict)...); err != nil {
		return reconcile.Result{}, err
	}
	p.count()
	if len(p.files.Versions) > 0 {
		p.requeueIn(resync)
	}
	return reconcile.Result{RequeueAfter: p.requeueAfter}, nil
}

// gather reads the namespace's objects, and its volume if that can hold files.
func (p *pass) gather(ctx context.Context) error {
	sandboxes, records, versions := &v1alpha1.SandboxList{}, &v1alpha1.WorkspaceDirectoryList{}, &v1alpha1.ProjectVersionList{}
	projects := &v1alpha1.SandboxProjectList{}
	for _, list := range []client.ObjectList{sandboxes, records, versions, projects} {
		if err := p.Own.List(ctx, list, client.InNamespace(p.namespace), client.UnsafeDisableDeepCopy); err != nil {
			return fmt.Errorf("listing %T in namespace %s: %w", list, p.namespace, err)
		}
	}
	p.files = workspacerules.Files{
		Sandboxes: setup.Pointers(sandboxes.Items), Records: setup.Pointers(records.Items),
		Versions: setup.Pointers(versions.Items), Projects: projects.Items, Now: p.Clock.Now(),
	}
	// A push may be the first to use the volume, which some provisioners bind only for a pod.
	pushing := slices.ContainsFunc(p.files.NextPromotions(), func(v *v1alpha1.ProjectVersion) bool {
		return v.Spec.Cause == v1alpha1.CausePush
	})
	if pushing {
		if _, err := lookup.EnsureVolume(ctx, p.Clusters, p.namespace); err != nil {
			return err
		}
	}
	holdsFiles := func(volume *corev1.PersistentVolumeClaim) bool {
		return volume != nil && volume.DeletionTimestamp == nil && (volume.Spec.VolumeName != "" || pushing)
	}
	facts, err := lookup.StorageFacts(ctx, p.Host, p.Workspaces, p.namespace)
	if err == nil && !holdsFiles(facts.Claim) {
		facts, err = lookup.StorageFacts(ctx, p.Host.Live, p.Workspaces, p.namespace) // the cache may lag behind
	}
	if err != nil || !holdsFiles(facts.Claim) {
		return err
	}
	storage := workspacerules.StorageOf(facts)
	if storage.Volume == nil {
		return fmt.Errorf("finding the content of namespace %s: %s", p.namespace, storage.Verdict.Message)
	}
	p.volume, p.files.Content = facts.Claim, storage.Volume.Content
	return nil
}

// withoutVolume lets everything end at once in a namespace whose volume was never bound or is being deleted, as it is with the namespace.
func (p *pass) withoutVolume(ctx context.Context) error {
	pods, err := p.workspacePods(ctx, p.namespace)
	if err != nil {
		return err
	}
	// A promotion that runs is not stopped half way, because a PersistentVolume that is retained keeps the project.
	for _, pod := range pods {
		switch answer, ended := podstate.AnswerOf(pod); {
		case pod.Name != workspacepod.Name(task.CommandPromote) || pod.DeletionTimestamp != nil:
		case ended:
			return p.conclude(ctx, promotions{p}, pod, answer)
		case pod.Status.Phase == corev1.PodRunning:
			return nil
		}
	}
	gone := task.Answer{Reason: task.ReasonFilesGone,
		Message: "the workspace volume was deleted, and the project with it, or nothing has been written to it yet"}
	var errs []error
	for _, version := range p.files.NextPromotions() {
		errs = append(errs, p.finish(ctx, version, gone, nil))
	}
	for _, directory := range p.files.Owned() {
		if lifecycle.OnlyFilesLeft(directory.Owner) {
			errs = append(errs, p.release(ctx, directory.Owner))
		}
	}
	for _, pod := range pods { // they would keep the volume from going
		errs = append(errs, p.deletePod(ctx, pod))
	}
	return errors.Join(errs...)
}

// patch writes a change of a cached object of our own group, unless the object has changed or gone since it was read.
func (p *pass) patch(ctx context.Context, before, after client.Object) error {
	if err := p.Own.Patch(ctx, after, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{})); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("writing %T %s/%s: %w", before, p.namespace, before.GetName(), err)
	}
	return nil
}

func (p *pass) warn(about *corev1.ObjectReference, reason, note string) {
	p.Events.Record(setup.Event{Regarding: about, Type: corev1.EventTypeWarning, Reason: reason, Action: setup.ActionReconcile, Note: note})
}
