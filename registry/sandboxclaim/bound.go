package sandboxclaim

import (
	"context"
	"errors"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/registry/rest"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/server/metrics"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
)

var errLeftToController = errors.New("the claim's status is left to its controller")

// BindClaim makes the claim of a Sandbox Bound, in the transaction that makes the Sandbox Ready: ctx is the context that txn.Join gives. It gives an error
// unless lifecycle.BoundWith allows that.
func (c *Store) BindClaim(ctx context.Context, ready *v1alpha1.Sandbox) error {
	ctx = WithoutSubresource(ctx)
	name := ready.Spec.ClaimRef.Name
	cached, err := c.Main.Get(ctx, name, &metav1.GetOptions{ResourceVersion: txn.FromCache})
	if err != nil {
		return err
	}
	info := rest.DefaultUpdatedObjectInfo(nil, func(_ context.Context, _, old runtime.Object) (runtime.Object, error) {
		next := old.DeepCopyObject().(*sandbox.SandboxClaim)
		if !lifecycle.BoundWith(Versioned(next), ready) {
			return nil, errLeftToController
		}
		bindTo(next, ready, metav1.MicroTime{Time: c.Clock.Now()})
		return next, nil
	})
	bound, _, err := c.joinedStatus.Update(txn.WithStored(ctx, cached.DeepCopyObject()), name, info, nil, rest.ValidateAllObjectUpdateFunc, false, &metav1.UpdateOptions{})
	if err == nil {
		metrics.ObserveBound(&v1alpha1.SandboxClaimStatus{}, &Versioned(bound.(*sandbox.SandboxClaim)).Status)
	}
	return err
}
