package client

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/klog/v2"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// touchTimeout limits one touch of KeepAlive. Otherwise the sandbox could expire while KeepAlive waits for an answer that never comes.
const touchTimeout = 15 * time.Second

// keepAlives is shared by the KeepAlives of a Sandbox and its Release.
type keepAlives struct {
	// released is closed when Release is first called.
	released chan struct{}
	release  sync.Once
	// touching is full while a KeepAlive touches the sandbox.
	touching chan struct{}
}

// Touch says that the sandbox is in use. It also withdraws a release. It returns a GoneError if the sandbox cannot be used any more, or is suspended.
// To an agent the server answers 403 for a claim that does not exist, so a 403 is a GoneError too, unless the cluster's authorizer refuses all touches.
func (s *Sandbox) Touch(ctx context.Context) error {
	_, err := s.touch(ctx, v1alpha1.SandboxTouchSpec{})
	return err
}

// Renew is Touch for work that began earlier: it never withdraws a release, whoever asked for that. It returns when to call it again.
func (s *Sandbox) Renew(ctx context.Context) (time.Duration, error) {
	answer, err := s.Status(ctx, false)
	return time.Duration(answer.RenewAfterSeconds) * time.Second, err
}

// PodAddresses is Renew, and returns where the sandbox's pod listens at this moment. It is for a program that may reach the sandboxes of several
// tenants, who could point a Service at each other's pods. Ask again for each connection.
func (s *Sandbox) PodAddresses(ctx context.Context) (map[string]string, error) {
	answer, err := s.Status(ctx, true)
	return answer.PodAddresses, err
}

// Status is Renew, and returns the server's whole answer. With findPod, that has what PodAddresses returns.
func (s *Sandbox) Status(ctx context.Context, findPod bool) (v1alpha1.SandboxTouchStatus, error) {
	return s.touch(ctx, v1alpha1.SandboxTouchSpec{KeepRelease: true, FindPod: findPod})
}

// Peek is Status, but does not count as use of the sandbox.
func (s *Sandbox) Peek(ctx context.Context, findPod bool) (v1alpha1.SandboxTouchStatus, error) {
	return s.touch(ctx, v1alpha1.SandboxTouchSpec{KeepRelease: true, FindPod: findPod}, metav1.DryRunAll)
}

// ReportDisruption is Renew, and records that the agent was told of LastDisruption, so that no other caller tells it again.
func (s *Sandbox) ReportDisruption(ctx context.Context) error {
	if !s.LastDisruption.Unreported() {
		return nil
	}
	_, err := s.touch(ctx, v1alpha1.SandboxTouchSpec{KeepRelease: true, ReportedDisruption: &s.LastDisruption.At})
	return err
}

func (s *Sandbox) touch(ctx context.Context, spec v1alpha1.SandboxTouchSpec, dryRun ...string) (v1alpha1.SandboxTouchStatus, error) {
	spec.UID = s.UID
	answer, err := s.client.claims.Touch(ctx, s.Name, &v1alpha1.SandboxTouch{Spec: spec}, metav1.CreateOptions{DryRun: dryRun})
	if err == nil {
		return answer.Status, nil
	}
	if !IsTransient(err) && !authorizerRefused(err) && (apierrors.IsForbidden(err) || gone(err)) {
		err = &GoneError{Claim: s.Name, Err: err}
	}
	return v1alpha1.SandboxTouchStatus{}, err
}

// KeepAlive touches the sandbox every interval. It returns nil when ctx ends or Release is called, and waits up to 15 seconds for a touch in flight
// first. It retries transient errors before the next interval, and returns any other error, such as a GoneError. As in Acquire, a refusal by the
// cluster's authorizer is retried for five seconds.
func (s *Sandbox) KeepAlive(ctx context.Context, interval time.Duration) error {
	delay, pause, retry := touchBackoff, interval, retryPolicy{}
	for {
		select {
		case <-s.client.Clock.After(pause):
		case <-ctx.Done():
		case <-s.keepAlives.released:
		}
		err := s.touchUnlessEnded(ctx)
		switch {
		case s.ended(ctx):
			return nil
		case err == nil:
			delay, pause, retry = touchBackoff, interval, retryPolicy{}
		case !retry.allows(err, s.client.Clock.Now()):
			return err
		default:
			pause = min(pauseAfter(err, &delay), interval)
			klog.FromContext(ctx).V(2).Info("Touch failed; retrying", "claim", klog.KRef(s.Namespace, s.Name), "after", pause, "err", err)
		}
	}
}

// ended says whether KeepAlive must end.
func (s *Sandbox) ended(ctx context.Context) bool {
	select {
	case <-s.keepAlives.released:
		return true
	default:
		return ctx.Err() != nil
	}
}

// touchUnlessEnded touches the sandbox for KeepAlive. The call is not cancelled with ctx: the server could still carry it out, and so withdraw a
// release that was sent after it.
func (s *Sandbox) touchUnlessEnded(ctx context.Context) error {
	s.keepAlives.touching <- struct{}{}
	defer func() { <-s.keepAlives.touching }()
	if s.ended(ctx) {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), touchTimeout)
	defer cancel()
	return s.Touch(ctx)
}

// Release says that the sandbox is no longer needed. The sandbox is deleted after the runtime's grace period unless Acquire or Touch uses it before
// then, and at once if it was never Bound. It is no error if the sandbox is gone already.
//
// Release ends all KeepAlives of this Sandbox and of its copies, also those that begin later, even if it fails; call it again in this case. It
// first waits for a touch in flight. If you need the sandbox after all, acquire it again and keep the new Sandbox alive.
//
// To an agent the server answers 403 both for a claim that does not exist and for one that the agent may not release. So after a 403 Release reads
// the session's claims by a dry run, and returns the 403 only if this claim is among them.
func (s *Sandbox) Release(ctx context.Context) error {
	return s.release(ctx, v1alpha1.SandboxReleaseSpec{UID: s.UID})
}

// ReleaseNow is Release without a grace period. The sandbox ends once its work has been promoted, and no later call brings it back.
func (s *Sandbox) ReleaseNow(ctx context.Context) error {
	return s.release(ctx, v1alpha1.SandboxReleaseSpec{UID: s.UID, Now: true})
}

func (s *Sandbox) release(ctx context.Context, spec v1alpha1.SandboxReleaseSpec) error {
	s.keepAlives.release.Do(func() { close(s.keepAlives.released) })
	select {
	case s.keepAlives.touching <- struct{}{}:
		<-s.keepAlives.touching
	case <-ctx.Done():
		return fmt.Errorf("waiting for a touch of sandbox %s to end before it is released: %w", s.Name, ctx.Err())
	}
	_, err := s.client.claims.Release(ctx, s.Name, &v1alpha1.SandboxRelease{Spec: spec}, metav1.CreateOptions{})
	switch {
	case err == nil || IsTransient(err):
		return err
	case gone(err):
		return nil
	case apierrors.IsForbidden(err):
		return s.checkGone(ctx, err)
	}
	return err
}

// checkGone returns nil if the session does not have this claim any more, and refused if it has or if the server does not say.
func (s *Sandbox) checkGone(ctx context.Context, refused error) error {
	session := &v1alpha1.SandboxRelease{Spec: v1alpha1.SandboxReleaseSpec{AgentRuntime: s.runtime, SessionID: s.session}}
	answer, err := s.client.claims.Release(ctx, v1alpha1.AnyClaim, session, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
	switch {
	case err != nil && IsTransient(err):
		return fmt.Errorf("checking whether sandbox %s is gone: %w", s.Name, err)
	case err != nil || slices.ContainsFunc(answer.Status.Claims, func(claim v1alpha1.ReleasedClaim) bool { return claim.UID == s.UID }):
		return refused
	}
	return nil
}

// gone says whether the claim does not exist, is being deleted, or has been replaced by another of the same name.
func gone(err error) bool {
	return apierrors.IsNotFound(err) || apierrors.IsConflict(err) && apierrors.ReasonForError(err) != v1alpha1.StatusReasonNoWorkspace
}
