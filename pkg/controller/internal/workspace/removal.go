package workspace

import (
	"context"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/klog/v2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/workspacepod"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

const reasonNotRemoved = "FilesNotRemoved"

// removal removes the directories of deleted objects, and then lets those go. It never removes a directory because no object names it: the store may have
// lost that object.
type removal struct{ *pass }

func (removal) command() string { return task.CommandRemove }

func (p removal) next(ctx context.Context) (*workspacepod.Job, error) {
	removable := slices.DeleteFunc(p.files.Removable(), func(d workspacerules.Directory) bool { return p.paused(p.command(), d.Owner.GetUID()) })
	due := func(d workspacerules.Directory) bool {
		wait := workspacerules.RemovalWait(d, p.files.Now)
		p.requeueIn(wait)
		return wait == 0
	}
	if !slices.ContainsFunc(removable, due) {
		return nil, nil
	}
	gathered, err := p.confirm(ctx, removable[:min(len(removable), maxBatch)])
	if err != nil {
		return nil, fmt.Errorf("confirming that nothing needs the directories to remove in namespace %s: %w", p.namespace, err)
	}
	if len(gathered.paths) == 0 {
		return nil, nil
	}
	return &workspacepod.Job{Command: p.command(), Task: task.Remove{Content: gathered.content, Paths: gathered.paths}, For: gathered.owners}, nil
}

// confirm gathers the directories that are removable by live reads too. A cache that lags behind must not cost anybody's files.
func (p removal) confirm(ctx context.Context, removable []workspacerules.Directory) (batch, error) {
	var gathered batch
	var versions v1alpha1.ProjectVersionList
	if err := errors.Join(p.Confirm(ctx), p.Own.Live.List(ctx, &versions, client.InNamespace(p.namespace))); err != nil {
		return gathered, err
	}
	needed := workspacerules.Files{Versions: setup.Pointers(versions.Items), Now: p.files.Now}.Needed()
	for _, directory := range removable {
		inUse, err := p.sessionGoesOn(ctx, directory.Owner)
		switch {
		case err != nil:
			return gathered, err
		case inUse || needed.Has(directory.Path):
			p.setBack(p.command(), directory.Owner.GetUID())
		case p.deletedBeforeRestore(directory.Owner):
			if err := p.release(ctx, directory.Owner); err != nil {
				return gathered, err
			}
		default:
			gathered.add(directory)
		}
	}
	return gathered, nil
}

// deletedBeforeRestore says whether the owner is a record that a restored store has brought back while it was being deleted. Its session may have begun
// again since, so the files are left, and counted as unowned.
func (p removal) deletedBeforeRestore(owner workspacerules.Owner) bool {
	record, isRecord := owner.(*v1alpha1.WorkspaceDirectory)
	return isRecord && record.DeletionTimestamp.Time.Before(p.StoreSince)
}

// sessionGoesOn says whether the owner is a record whose directory a claim has, or may get. It is the only kind of directory whose name is used again.
func (p removal) sessionGoesOn(ctx context.Context, owner workspacerules.Owner) (bool, error) {
	if _, isRecord := owner.(*v1alpha1.WorkspaceDirectory); !isRecord {
		return false, nil
	}
	key, record, claim := client.ObjectKeyFromObject(owner), &v1alpha1.WorkspaceDirectory{}, &v1alpha1.SandboxClaim{}
	if err := p.Own.Live.Get(ctx, key, record); err != nil || record.UID != owner.GetUID() {
		return true, client.IgnoreNotFound(err)
	}
	err := p.Own.Live.Get(ctx, key, claim)
	return err == nil && !lifecycle.Terminal(claim.Status.Phase), client.IgnoreNotFound(err)
}

// wants stops a pod as soon as one of its directories is needed after all, or has lost its owner: somebody may have removed the finalizer, and then a new
// claim can get the same directory.
func (p removal) wants(pod *corev1.Pod) bool {
	missing := sets.New(workspacepod.WorksFor(pod)...)
	for _, directory := range p.files.Removable() {
		missing.Delete(directory.Owner.GetUID())
	}
	return missing.Len() == 0
}

func (p removal) report(_ context.Context, _ []types.UID, obstacle string) error {
	if obstacle != "" {
		p.warnOfVolume(reasonNotRemoved, obstacle)
	}
	return nil
}

func (p removal) ended(ctx context.Context, pod *corev1.Pod, answer *task.Answer) error {
	removed := sets.Set[types.UID]{}
	for i, owner := range workspacepod.WorksFor(pod) {
		if answer == nil || answer.Reason != "" && len(answer.Faulty) == 0 || slices.Contains(answer.Faulty, i) {
			p.setBack(p.command(), owner)
		} else {
			removed.Insert(owner)
		}
	}
	var errs []error
	owned := sets.Set[string]{}
	for _, directory := range p.files.Owned() {
		owned.Insert(directory.Path)
		if removed.Has(directory.Owner.GetUID()) && lifecycle.OnlyFilesLeft(directory.Owner) {
			errs = append(errs, p.release(ctx, directory.Owner))
		}
	}
	if answer == nil || answer.Reason != "" {
		p.warnOfVolume(reasonNotRemoved, whyUnfinished(pod, answer))
	} else if details, read := p.details(ctx, pod); read {
		p.noteUnowned(ctx, slices.DeleteFunc(details.Directories, owned.Has))
	}
	return errors.Join(errs...)
}

// noteUnowned counts the directories that no object owns, and names the first of them in the log when their number changes.
func (p removal) noteUnowned(ctx context.Context, unowned []string) {
	if count := int64(len(unowned)); p.unowned.Swap(count) != count && count > 0 {
		klog.FromContext(ctx).Info("The workspace volume has directories that no object owns; they stay until a person removes them",
			"namespace", p.namespace, "count", count, "first", unowned[:min(count, 20)])
	}
}

// release lets a deleted object go whose directory no longer exists.
func (p *pass) release(ctx context.Context, owner workspacerules.Owner) error {
	after := owner.DeepCopyObject().(client.Object)
	controllerutil.RemoveFinalizer(after, v1alpha1.FinalizerFiles)
	return p.patch(ctx, owner, after)
}
