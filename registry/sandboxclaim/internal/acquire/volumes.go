package acquire

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/datavolumes"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/refusal"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
)

// VolumeClaimFinder reads a PersistentVolumeClaim. Unless live is true, it finds only those with v1alpha1.LabelMount.
type VolumeClaimFinder = func(ctx context.Context, namespace, name string, live bool) (*corev1.PersistentVolumeClaim, error)

// checkVolumes refuses a new claim whose Sandbox may not have its data volumes. A refusal by the cache is never the
// answer, because the call then checks again with txn.FromStore.
func (a *acquisition) checkVolumes(ctx context.Context, class *v1alpha1.SandboxClassSpec, version string) error {
	names := datavolumes.ClaimNames(class)
	if len(names) == 0 {
		return nil
	}
	claims := datavolumes.Claims{
		Namespace: a.req.namespace, NamespaceLabels: a.namespaceLabels(),
		ByName: map[string]*corev1.PersistentVolumeClaim{},
	}
	for _, name := range names {
		claim, err := a.volumeClaims(ctx, a.req.namespace, name, version == txn.FromStore)
		switch {
		case err == nil:
			claims.ByName[name] = claim
		case !apierrors.IsNotFound(err):
			return fmt.Errorf("reading PersistentVolumeClaim %s: %w", name, err)
		}
	}
	if why := claims.Refusal(class); why != "" {
		return refusal.New(v1alpha1.StatusReasonVolumeNotAllowed, a.req.name, "%s", why)
	}
	return nil
}
