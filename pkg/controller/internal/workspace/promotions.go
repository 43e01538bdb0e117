package workspace

import (
	"context"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/klog/v2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/workspacepod"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/handover"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/internal/server/metrics"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

// maxDeaths is how many pods of a promotion may end without an answer before it is given up, unless it has begun to change the project.
const maxDeaths = 5

// promotions runs the ProjectVersions.
type promotions struct{ *pass }

func (promotions) command() string { return task.CommandPromote }

func (p promotions) next(ctx context.Context) (*workspacepod.Job, error) {
	for _, version := range p.files.NextPromotions() {
		if p.paused(p.command(), version.UID) {
			continue
		}
		if progress, superseded := p.files.Superseded(version); superseded {
			p.requeueIn(setup.Soon)
			return nil, p.setProgress(ctx, version, progress)
		}
		// A version that an earlier leader has ended as Failed must not be promoted after all, because the cache lags behind.
		// Nor may a new rule be missed.
		live := &v1alpha1.ProjectVersion{}
		confirmErr := p.Confirm(ctx)
		projects, err := p.Projects(ctx, p.namespace)
		getErr := client.IgnoreNotFound(p.Own.Live.Get(ctx, client.ObjectKeyFromObject(version), live))
		if err := errors.Join(confirmErr, err, getErr); err != nil {
			return nil, fmt.Errorf("confirming that ProjectVersion %s/%s is still to run: %w", p.namespace, version.Name, err)
		}
		if live.UID != version.UID || live.Status.Phase.Ended() {
			continue
		}
		p.files.Projects = projects
		// A refused version gets a pod too, because an earlier pod may have begun to change the project.
		_, refused := p.files.Refused(version)
		promote := p.files.PromotionTask(version, p.Workspaces.Limits)
		promote.FinishOnly = promote.FinishOnly || refused ||
			p.attempts[attemptKey{p.command(), version.UID}].deaths.Len() >= maxDeaths
		if version.Spec.Diff || workspacerules.IsTransfer(version.Spec.Cause) {
			promote.DiffFor = handover.Fingerprint(p.Keys().Oldest().DiffCertificate(string(version.UID)))
		}
		return &workspacepod.Job{Command: p.command(), Task: promote, For: []types.UID{version.UID}}, nil
	}
	return nil, nil
}

// unended finds the version that a pod works for; nil if it has ended or gone.
func (p promotions) unended(objects []types.UID) *v1alpha1.ProjectVersion {
	for _, version := range p.files.Versions {
		if slices.Contains(objects, version.UID) && !version.Status.Phase.Ended() {
			return version
		}
	}
	return nil
}

// wants never stops a pod that runs, even if its version has gone: nobody would finish what it has begun.
func (p promotions) wants(pod *corev1.Pod) bool {
	return pod.Status.Phase == corev1.PodRunning || p.unended(workspacepod.WorksFor(pod)) != nil
}

func (p promotions) report(ctx context.Context, objects []types.UID, obstacle string) error {
	progress := workspacerules.Progress{Phase: v1alpha1.PromotionWaiting, Reason: v1alpha1.ReasonCannotStart, Message: obstacle}
	if obstacle == "" {
		progress = workspacerules.Progress{
			Phase: v1alpha1.PromotionRunning, Reason: v1alpha1.ReasonPromoting, Message: fmt.Sprintf(
				"pod %s is running the promotion", workspacepod.Name(p.command())),
		}
	}
	return p.setProgress(ctx, p.unended(objects), progress)
}

func (p promotions) setProgress(ctx context.Context, before *v1alpha1.ProjectVersion, to workspacerules.Progress) error {
	if before == nil {
		return nil
	}
	version := before.DeepCopy()
	if workspacerules.SetProgress(version, to, p.files.Now); equality.Semantic.DeepEqual(before.Status, version.Status) {
		return nil
	}
	if to.Phase == v1alpha1.PromotionWaiting {
		p.warn(setup.Ref(version), to.Reason, to.Message)
	}
	return p.patch(ctx, before, version)
}

func (p promotions) ended(ctx context.Context, pod *corev1.Pod, answer *task.Answer) error {
	version := p.unended(workspacepod.WorksFor(pod))
	if version == nil {
		return nil
	}
	if answer != nil && !answer.Again {
		details, _ := p.details(ctx, pod)
		return p.finish(ctx, version, *answer, details.Changes)
	}
	if key := (attemptKey{p.command(), version.UID}); answer == nil && p.attempts[key].deaths.Len() < maxDeaths {
		p.attempts[key] = attempt{setbacks: p.attempts[key].setbacks, deaths: p.attempts[key].deaths.Clone().Insert(pod.UID)}
	}
	p.setBack(p.command(), version.UID)
	return p.setProgress(ctx, version, workspacerules.Progress{
		Phase: v1alpha1.PromotionWaiting, Reason: v1alpha1.ReasonInterrupted, Message: whyUnfinished(pod, answer) + "; a new pod will continue after a delay",
	})
}

// finish ends a version. The claim and the proposal that it closes are written first, so that they are up to date for
// whoever sees the version end.
func (p *pass) finish(ctx context.Context, before *v1alpha1.ProjectVersion, answer task.Answer, changes []task.Change) error {
	version := before.DeepCopy()
	p.files.SetAnswer(version, answer, changes)
	if version.Spec.Preview {
		return p.patch(ctx, before, version)
	}
	if err := p.noteOnClaim(ctx, version); err != nil {
		return err
	}
	if err := p.closeProposal(ctx, version, answer); err != nil {
		return err
	}
	if err := p.patch(ctx, before, version); err != nil {
		return err
	}
	status := &version.Status
	result := string(status.Phase)
	if status.Reason == v1alpha1.ReasonPartlyPromoted {
		result = status.Reason
	}
	metrics.Promotions.WithLabelValues(string(version.Spec.Cause), result).Inc()
	klog.FromContext(ctx).Info("A promotion has ended", "projectVersion", klog.KObj(version), "phase", status.Phase, "reason", status.Reason)
	if status.Proposal != nil {
		p.announce(version)
	}
	switch {
	case result != string(v1alpha1.PromotionCompleted):
		p.warn(setup.Ref(version), status.Reason, status.Message)
	case status.Conflicts > 0 && status.ProposedIn == "":
		p.warn(setup.Ref(version), v1alpha1.ReasonConflicts, status.Message)
	}
	return nil
}

func (p *pass) noteOnClaim(ctx context.Context, version *v1alpha1.ProjectVersion) error {
	ref, before := version.Spec.ClaimRef, &v1alpha1.SandboxClaim{}
	if ref == nil {
		return nil
	}
	err := p.Own.Get(ctx, client.ObjectKey{Namespace: p.namespace, Name: ref.Name}, before)
	if err == nil && before.UID == ref.UID {
		claim := before.DeepCopy()
		workspacerules.NoteSync(&claim.Status, version)
		err = p.Own.Status().Patch(ctx, claim, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{}))
	}
	if client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("noting a promotion on claim %s/%s: %w", p.namespace, ref.Name, err)
	}
	return nil
}

// deleteOutdated deletes the versions that are no longer kept. Their directories are then removed like all others.
func (p *pass) deleteOutdated(ctx context.Context) error {
	for _, version := range p.files.Outdated(p.Workspaces.VersionsKept) {
		if err := p.Own.Delete(ctx, version.DeepCopy(), setup.AsRead(version)); client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("deleting ProjectVersion %s/%s: %w", p.namespace, version.Name, err)
		}
	}
	return nil
}
