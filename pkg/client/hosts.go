package client

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// SetHosts limits the sandbox to these hosts of its Connections, and returns once that holds for open connections too.
// Without hosts it reaches nothing, and with v1alpha1.AllHosts all that its Connections allow. After an error, the
// sandbox may have either list.
//
// From then on, the Handle that acquired the sandbox returns no other, which would have the first list again. It
// returns SandboxEnded or SandboxFailed instead.
func (s *Sandbox) SetHosts(ctx context.Context, hosts ...string) error {
	c := s.client
	body := &v1alpha1.SandboxHosts{Spec: v1alpha1.SandboxHostsSpec{UID: s.UID}}
	body.Spec.Allow = hosts
	err := c.retry(ctx, c.Clock.Now().Add(c.timeout(ctx)), func(ctx context.Context) error {
		_, err := c.claims.SetHosts(ctx, s.Name, body, metav1.CreateOptions{})
		return err
	})
	if s.handle != nil && !apierrors.IsInvalid(err) && !apierrors.IsForbidden(err) {
		s.handle.onlyClaim.Store(new(s.UID))
	}
	return err
}
