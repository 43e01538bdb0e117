package workspace

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/workspacepod"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
)

const reasonNotChecked = "MountsNotChecked"

// links checks the directories of configured mounts again and again, and fails a Sandbox on whose path a link has
// appeared. A running sandbox never follows that link: it has the directory that was there when it started.
type links struct{ *pass }

func (links) command() string { return task.CommandCheck }

// isChecked leaves out a suspended Sandbox: prepare checks it when it wakes.
func isChecked(s *v1alpha1.Sandbox) bool {
	return lifecycle.EditsInPlace(s) && !s.Suspends() && s.DeletionTimestamp == nil && s.Status.ReadyAt != nil && s.Status.Phase != v1alpha1.SandboxFailed
}

// due is when a Sandbox is checked next. prepare has checked it when it started.
func (p links) due(s *v1alpha1.Sandbox) time.Time {
	return cmp.Or(p.attempts[attemptKey{p.command(), s.UID}].notBefore, s.Status.ReadyAt.Add(p.Workspaces.CheckInterval))
}

// next checks all mounts when the first is due, so that a namespace needs one pod in each interval.
func (p links) next(context.Context) (*workspacepod.Job, error) {
	checked := slices.DeleteFunc(slices.Clone(p.files.Sandboxes), func(s *v1alpha1.Sandbox) bool { return !isChecked(s) })
	if len(checked) == 0 {
		return nil, nil
	}
	slices.SortFunc(checked, func(a, b *v1alpha1.Sandbox) int { return p.due(a).Compare(p.due(b)) })
	if left := p.due(checked[0]).Sub(p.files.Now); left > 0 {
		p.requeueIn(left)
		return nil, nil
	}
	var gathered batch
	for _, s := range checked {
		gathered.add(workspacerules.Directory{Owner: s, Content: s.Spec.Workspace.Content, Path: lifecycle.DirectoryOf(s)})
	}
	return &workspacepod.Job{Command: p.command(), Task: task.Check{Content: gathered.content, Paths: gathered.paths}, For: gathered.owners}, nil
}

func (p links) wants(*corev1.Pod) bool { return slices.ContainsFunc(p.files.Sandboxes, isChecked) }

func (p links) report(_ context.Context, _ []types.UID, obstacle string) error {
	if obstacle != "" {
		p.warnOfVolume(reasonNotChecked, obstacle)
	}
	return nil
}

func (p links) ended(ctx context.Context, pod *corev1.Pod, answer *task.Answer) error {
	checked := workspacepod.WorksFor(pod)
	if answer == nil || answer.Reason != "" && len(answer.Faulty) == 0 {
		p.setBack(p.command(), checked...)
		return p.report(ctx, checked, whyUnfinished(pod, answer))
	}
	var errs []error
	for _, s := range p.files.Sandboxes {
		switch i := slices.Index(checked, s.UID); {
		case i < 0 || !isChecked(s):
		case slices.Contains(answer.Faulty, i):
			errs = append(errs, p.fail(ctx, s))
		default:
			p.attempts[attemptKey{p.command(), s.UID}] = attempt{notBefore: p.files.Now.Add(p.Workspaces.CheckInterval)}
		}
	}
	return errors.Join(errs...)
}

// fail fails a Sandbox. Its claim follows, and then its pod is deleted.
func (p links) fail(ctx context.Context, before *v1alpha1.Sandbox) error {
	s := before.DeepCopy()
	lifecycle.SetAssessment(s, lifecycle.BecameLink(s), p.files.Now)
	if err := p.Own.Status().Patch(ctx, s, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{})); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("failing Sandbox %s/%s, whose directory has become a link: %w", s.Namespace, s.Name, err)
	}
	return nil
}
