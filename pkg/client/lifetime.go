package client

import (
	"context"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// KeepUntil keeps the sandbox from being idle before this time, for example while a background process runs. It replaces an earlier time.
func (s *Sandbox) KeepUntil(ctx context.Context, until time.Time) error {
	_, err := s.touch(ctx, v1alpha1.SandboxTouchSpec{KeepUntil: &metav1.Time{Time: until}})
	return err
}

// EndAt makes the sandbox end at this time, even if it is in use. With the setting suspendAtEnd it is suspended instead. It replaces an
// earlier time.
func (s *Sandbox) EndAt(ctx context.Context, at time.Time) error {
	_, err := s.touch(ctx, v1alpha1.SandboxTouchSpec{EndAt: &metav1.Time{Time: at}})
	return err
}

// Suspend ends the sandbox's processes and keeps the files of its workspace, or all its files if its class has
// snapshots. The next Acquire resumes it. The server refuses with the reason NoWorkspace if the class has neither.
//
// With snapshots, Suspend returns when the files are stored. If that fails, the error has the reason SuspensionFailed,
// and the sandbox keeps running. If ctx ends first, the suspension continues.
func (s *Sandbox) Suspend(ctx context.Context) error {
	status, err := s.touch(ctx, v1alpha1.SandboxTouchSpec{Suspend: true})
	if err != nil || !status.Suspending {
		return err
	}
	return s.AwaitSuspension(ctx)
}

// AwaitSuspension waits until the snapshot of a suspension has been taken, and returns the errors of Suspend. It retries
// transient errors until they have lasted for the client's deadline.
func (s *Sandbox) AwaitSuspension(ctx context.Context) error {
	c := s.client
	var retry retryPolicy
	answered := c.Clock.Now()
	for delay := suspensionBackoff; ; {
		if err := c.wait(ctx, delay.Step()); err != nil {
			return fmt.Errorf("stopped waiting for the suspension of sandbox %s, which continues: %w", s.Name, err)
		}
		status, err := s.touch(ctx, v1alpha1.SandboxTouchSpec{Suspend: true}, metav1.DryRunAll)
		switch {
		case err == nil && status.Suspending:
			answered = c.Clock.Now()
		case err == nil, !retry.allows(err, c.Clock.Now()), c.Clock.Since(answered) >= c.Deadline:
			return err
		}
	}
}

// Link returns a link that opens a port of the sandbox in a browser. A lifetime of zero means an hour.
func (s *Sandbox) Link(ctx context.Context, port int32, lifetime time.Duration) (*v1alpha1.PreviewLink, error) {
	asked := &v1alpha1.PreviewLinkRequest{Port: port, ExpirationSeconds: int32(min(lifetime, 365*24*time.Hour) / time.Second)}
	answer, err := s.touch(ctx, v1alpha1.SandboxTouchSpec{KeepRelease: true, Link: asked})
	return answer.Link, err
}

// List returns all sandboxes that match, from all pages. It needs only the rights that Acquire needs, and does not count as use.
// It retries transient errors until the client's deadline.
func (c *Client) List(ctx context.Context, spec v1alpha1.SandboxSearchSpec) ([]v1alpha1.SandboxInfo, error) {
	var all []v1alpha1.SandboxInfo
	deadline, delay := c.Clock.Now().Add(c.timeout(ctx)), callBackoff
	for {
		page, err := c.claims.Search(ctx, v1alpha1.AnyClaim, &v1alpha1.SandboxSearch{Spec: spec}, metav1.CreateOptions{})
		if err != nil {
			if !IsTransient(err) || !c.Clock.Now().Before(deadline) || c.wait(ctx, pauseAfter(err, &delay)) != nil {
				return nil, err
			}
			continue
		}
		all = append(all, page.Status.Items...)
		if spec.Continue = page.Status.Continue; spec.Continue == "" {
			return all, nil
		}
	}
}
