package core

import (
	"context"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// Propose requests a proposal of a sandbox's changes, and returns its version in whatever phase that has after
// spec.WaitSeconds. Repeating it does no harm, because equal changes make no second proposal.
func (a Runtime) Propose(ctx context.Context, info *v1alpha1.SandboxInfo,
	spec v1alpha1.SandboxSyncSpec) (v1alpha1.SandboxSyncStatus, error) {
	if err := a.refuseIfLost(ctx, a.Route.Namespace, filesOfInfo(info)); err != nil {
		return v1alpha1.SandboxSyncStatus{}, err
	}
	spec.UID = info.ClaimUID
	var answer *v1alpha1.SandboxSync
	err := a.retry(ctx, func() (err error) {
		answer, err = a.API.SandboxClaims(a.Route.Namespace).Propose(ctx, info.ClaimName,
			&v1alpha1.SandboxSync{Spec: spec}, metav1.CreateOptions{})
		return err
	})
	if err != nil {
		return v1alpha1.SandboxSyncStatus{}, err
	}
	return answer.Status, nil
}

// Outcome returns what has become of the changes of a version so far.
func (a Runtime) Outcome(ctx context.Context, version string) (v1alpha1.SandboxSyncStatus, error) {
	var answer *v1alpha1.SandboxSync
	err := a.retry(ctx, func() (err error) {
		answer, err = a.API.ProjectVersions(a.Route.Namespace).Outcome(ctx, version,
			&v1alpha1.SandboxSync{}, metav1.CreateOptions{})
		return err
	})
	if err != nil {
		return v1alpha1.SandboxSyncStatus{}, err
	}
	return answer.Status, nil
}
