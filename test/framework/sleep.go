package framework

import (
	"context"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
)

// SuspendIdle gives the sandboxes a workspace, and lets them sleep when they are idle.
func (w *ClassWrapper) SuspendIdle() *ClassWrapper {
	w.spec.SuspendIdle = true
	return w.Workspace()
}

// IdleOvernight dates the last use of a Bound claim back by a night, and waits until its Sandbox is at rest.
func (c *Cluster) IdleOvernight(ctx context.Context, namespace, name string) error {
	api := c.Sandbox.SandboxV1alpha1()
	patch := fmt.Appendf(nil, `{"status":{"lastUsedAt":%q}}`, time.Now().Add(-12*time.Hour).UTC().Format(metav1.RFC3339Micro))
	claim, err := api.SandboxClaims(namespace).Patch(ctx, name, types.MergePatchType, patch, metav1.PatchOptions{}, "status")
	if err != nil {
		return err
	}
	err = wait.PollUntilContextTimeout(ctx, pollInterval, GoneTimeout, true, func(ctx context.Context) (bool, error) {
		s, err := api.Sandboxes(namespace).Get(ctx, claim.Status.SandboxName, metav1.GetOptions{})
		return err == nil && s.AtRest(), err
	})
	if err != nil {
		return fmt.Errorf("waiting for the Sandbox of claim %s to be at rest: %w", name, err)
	}
	return nil
}
