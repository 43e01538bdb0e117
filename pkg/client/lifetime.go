package client

import (
	"context"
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

// Suspend ends the sandbox's processes and keeps the files of its workspace. The next Acquire resumes it. The server refuses with the reason
// NoWorkspace if the class has no workspace.
func (s *Sandbox) Suspend(ctx context.Context) error {
	_, err := s.touch(ctx, v1alpha1.SandboxTouchSpec{Suspend: true})
	return err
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
			if !IsTransient(err) || !c.Clock.Now().Before(deadline) || c.sleep(ctx, pauseAfter(err, &delay)) != nil {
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
