package agentsessions

import (
	"context"
	"errors"
	"time"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/klog/v2"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/agentsession"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/sandboxpod"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/usage"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

// cleanUp removes what the stored status no longer allows. The pod comes first, because all else may have to wait for others.
func (p *pass) cleanUp(ctx context.Context) error {
	s := p.session
	if err := p.stopPod(ctx); err != nil {
		return err
	}
	if reason := agentsession.TokenReady(s).Reason; reason == v1alpha1.ReasonWithdrawn || reason == v1alpha1.ReasonBlocked {
		if err := p.withdrawRelease(ctx); err != nil && p.Now.Before(s.Status.ExpiresAt.Time) { // then it ends by itself
			klog.FromContext(ctx).Error(err, "Withdrawing a release")
			p.poll(time.Time{})
		}
	}
	if !s.Ended() {
		return p.write(ctx)
	}
	p.reportUsage(ctx)
	if err := errors.Join(p.deleteSecrets(ctx), p.write(ctx), p.deleteSandbox(ctx)); err != nil || s.Status.Outcome.UsageReport == v1alpha1.UsagePending {
		return err
	}
	return p.deleteRecord(ctx)
}

func (p *pass) stopPod(ctx context.Context) error {
	grace := agentsession.Grace(p.session)
	if !agentsession.Stops(p.session) || p.Sandbox == nil || p.Sandbox.Suspends() && ptr.Equal(grace, p.Sandbox.Spec.TerminationGracePeriodSeconds) {
		return nil
	}
	if left := agentsession.PodStays(p.session, p.Now); left > 0 {
		p.requeueIn(left)
		return nil
	}
	return p.changeSandbox(ctx, func(spec *v1alpha1.SandboxSpec) {
		spec.OperatingMode, spec.TerminationGracePeriodSeconds = v1alpha1.OperatingSuspended, grace
	})
}

func (p *pass) deleteSecrets(ctx context.Context) error {
	s := p.session
	if agentsession.Reason(s) == v1alpha1.ReasonRestored && !secretsDeleted(s) {
		return p.deleteRestoredSecrets(ctx)
	}
	if s.Status.StartedAt == nil || agentsession.InClaimMode(s) || secretsDeleted(s) {
		return nil
	}
	if err := p.DeleteSecrets(ctx, s.Namespace, secretNames(s)...); err != nil {
		return err
	}
	agentsession.SetCondition(s, v1alpha1.ConditionTokenReady, false, v1alpha1.ReasonWithdrawn,
		"the session has ended, and no Secret holds a token of it", p.Now)
	agentsession.SetCondition(s, v1alpha1.ConditionSecretsDeleted, true, v1alpha1.ConditionSecretsDeleted, "", p.Now)
	return nil
}

// deleteRestoredSecrets deletes the Secrets that a backup tool has restored before their session. Anybody can write the
// annotation, so Secrets whose Sandbox exists are left alone.
func (p *pass) deleteRestoredSecrets(ctx context.Context) error {
	s := p.session
	original := s.Annotations[v1alpha1.AnnotationOriginalUID]
	if original == "" {
		return nil
	}
	name := hostobjects.Name(s.AgentName(), types.UID(original))
	inUse, err := setup.Find[v1alpha1.Sandbox](ctx, p.Own.Live, s.Namespace, name)
	if err != nil || inUse != nil {
		return err
	}
	err = p.DeleteSecrets(ctx, s.Namespace, sandboxpod.TokenSecretName(name), sandboxpod.InputSecretName(name))
	if err == nil {
		agentsession.SetCondition(s, v1alpha1.ConditionSecretsDeleted, true, v1alpha1.ConditionSecretsDeleted, "", p.Now)
	}
	return err
}

// secretsDeleted keeps a new leader from deleting the Secrets of thousands of ended sessions again. Up to format 4,
// only a message recorded the deletion. This copy of it must stay as it is, even if today's is reworded.
func secretsDeleted(s *v1alpha1.AgentSession) bool {
	const format4Message = "the session has ended, and no Secret holds a token of it"
	return apimeta.IsStatusConditionTrue(s.Status.Conditions, v1alpha1.ConditionSecretsDeleted) ||
		agentsession.TokenReady(s).Message == format4Message
}

// deleteSandbox waits until the pod has gone, which so gets the grace that the session's end allows.
func (p *pass) deleteSandbox(ctx context.Context) error {
	if p.Sandbox == nil || !p.Sandbox.AtRest() || agentsession.KeepsFiles(p.session, p.Sandbox) {
		return nil
	}
	return p.written(p.Sandbox, p.Own.Delete(ctx, p.Sandbox.DeepCopy(), setup.AsRead(p.Sandbox)))
}

// reportUsage tries once more even after its deadline, because no server may have run until then.
func (p *pass) reportUsage(ctx context.Context) {
	s, outcome := p.session, p.session.Status.Outcome
	if outcome.UsageReport != v1alpha1.UsagePending {
		return
	}
	err := p.usageCalls.do(func() error {
		if p.Sessions.Usage == nil {
			return errors.New("the server no longer has a --usage-report-url")
		}
		return p.Sessions.Usage.Send(ctx, string(s.UID), usage.Report{
			Namespace: s.Namespace, Session: s.Name, Agent: s.AgentName(), User: s.User(), Tier: s.Status.Run.TrustTier,
			ReadyAt: s.Status.ReadyAt.UTC(), FinishedAt: outcome.FinishedAt.UTC(), SuspendedSeconds: s.Status.SuspendedSeconds,
		})
	})
	if err == nil {
		outcome.UsageReport = v1alpha1.UsageRecorded
		return
	}
	p.polls = true
	switch ending := p.namespaceDeleted(ctx); {
	case errors.Is(err, errBusy) && (ending == nil || p.Now.Before(agentsession.UsageDeadline(s, ending))):
		p.poll(outcome.FinishedAt.Time)
		return
	case p.Now.Before(agentsession.UsageDeadline(s, ending)):
		klog.FromContext(ctx).Error(err, "Reporting a session's usage")
		p.requeueIn(min(agentsession.UsageDeadline(s, ending).Sub(p.Now), agentsession.UsageRetry))
		return
	}
	outcome.UsageReport = v1alpha1.UsageLost
	p.event(corev1.EventTypeWarning, reasonUsageReportFailed, "the usage report is lost: "+err.Error())
}

// namespaceDeleted is when the session's namespace was deleted; nil if it is not known to be.
func (p *pass) namespaceDeleted(ctx context.Context) *metav1.Time {
	if namespace, err := p.ReadNamespace(ctx, p.session.Namespace); err == nil {
		return namespace.GetDeletionTimestamp()
	}
	return nil
}

// deleteRecord deletes an ended session when it has been kept for long enough, and lets a deleted one go once its pod has. Its release is waited for as long as
// its usage report.
func (p *pass) deleteRecord(ctx context.Context) error {
	s := p.session
	switch left := s.Status.Outcome.FinishedAt.Add(p.Workspaces.SessionRetention).Sub(p.Now); {
	case s.DeletionTimestamp == nil && left > 0:
		p.requeueIn(left)
	case s.DeletionTimestamp == nil:
		return p.written(s, p.Own.Delete(ctx, s, setup.AsRead(s)))
	case p.box != nil && controllerutil.ContainsFinalizer(p.box, v1alpha1.FinalizerHost):
	case s.Status.Release != nil && p.Now.Before(s.Status.ExpiresAt.Time) && p.Now.Before(agentsession.UsageDeadline(s, p.namespaceDeleted(ctx))):
	case controllerutil.RemoveFinalizer(s, v1alpha1.FinalizerSession):
		return p.patch(ctx, p.before, s)
	}
	return nil
}
