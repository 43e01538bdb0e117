package agentsessions

import (
	"context"
	"fmt"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/klog/v2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/agentsession"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

// write writes the status if it has changed, and tells of the change.
func (p *pass) write(ctx context.Context) error {
	s, revocation := p.session, agentsession.RevocationOf(p.session, p.Revocations)
	if revocation.Action == v1alpha1.RevocationSuspend && !s.Spec.Suspend && !s.Ended() {
		p.setSuspend(ctx)
	}
	if s.Status.ObservedGeneration = s.Generation; equality.Semantic.DeepEqual(&p.before.Status, &s.Status) {
		return nil
	}
	patch := ifUnchanged(p.before)
	forced := revocation.Exists() && revocation.Action != v1alpha1.RevocationBlock || agentsession.Reason(s) == v1alpha1.ReasonExpired
	if agentsession.Stops(s) && forced && !mayBeFetched(p.before) {
		patch = ifSame(p.before) // otherwise whoever changes the session all the time would keep it running
	}
	if err := p.written(s, p.Own.Status().Patch(ctx, s, patch)); err != nil {
		return err
	}
	p.recordEvents(revocation)
	observe(p.before, s)
	p.before = s.DeepCopy()
	return nil
}

// mayBeFetched says whether the pod endpoint may have made a session Running since it was read. Its end must then be decided again, to count its usage.
func mayBeFetched(s *v1alpha1.AgentSession) bool {
	return s.Status.SandboxName != "" && agentsession.InClaimMode(s) && s.Status.Bootstrap == nil
}

// setSuspend sets spec.suspend for a revocation, so that lifting it resumes nobody. If that fails, the session is suspended all the same.
func (p *pass) setSuspend(ctx context.Context) {
	suspended := p.before.DeepCopy()
	suspended.Spec.Suspend = true
	if err := p.Own.Patch(ctx, suspended, ifSame(p.before)); err != nil {
		klog.FromContext(ctx).Error(err, "Setting spec.suspend for a revocation")
		p.requeueIn(setup.Soon)
	}
}

// ifSame is a patch that has the UID in it, so that it fails only for another session of the same name.
func ifSame(before *v1alpha1.AgentSession) client.Patch {
	before = before.DeepCopy()
	before.UID = ""
	return client.MergeFrom(before)
}

func ifUnchanged(before client.Object) client.Patch {
	return client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{})
}

func (r *Reconciler) patch(ctx context.Context, before, after client.Object) error {
	return r.written(after, r.Own.Patch(ctx, after, ifUnchanged(before)))
}

// written interprets the error of a write to our own group.
func (r *Reconciler) written(object client.Object, err error) error {
	switch {
	case err == nil:
		return nil
	case apierrors.IsConflict(err), apierrors.IsNotFound(err), apierrors.IsAlreadyExists(err):
		return errAgain
	}
	// It may be written all the same. That matters where it gives away capacity or a Sandbox, and to find it out holds up all sessions.
	if s, isSession := object.(*v1alpha1.AgentSession); !setup.Refused(err) && (!isSession || s.Status.SandboxName == "" && !s.Ended()) {
		r.cacheSync.Reset()
	}
	return fmt.Errorf("writing %s %s: %w", setup.Ref(object).Kind, klog.KObj(object), err)
}

// changeSandbox writes a change of the Sandbox's spec.
func (p *pass) changeSandbox(ctx context.Context, change func(*v1alpha1.SandboxSpec)) error {
	box := p.Sandbox.DeepCopy()
	change(&box.Spec)
	if err := p.patch(ctx, p.Sandbox, box); err != nil {
		return err
	}
	p.Sandbox, p.box = box, box
	return nil
}
