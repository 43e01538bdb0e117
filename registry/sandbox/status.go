package sandbox

import (
	"context"
	"errors"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/registry/rest"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
)

var errNotReady = errors.New("the Sandbox is not Ready")

// StatusREST serves the status of Sandboxes. The write that first makes one Ready also makes its claim Bound, so that an acquire need not wait for another.
type StatusREST struct {
	restutil.StatusREST
	// BindClaim makes that second write, as txn.Join.Also does. If it fails or is nil, the Sandbox is written alone.
	BindClaim func(context.Context, *v1alpha1.Sandbox) error

	joined restutil.StatusREST
}

func (r *StatusREST) Update(ctx context.Context, name string, info rest.UpdatedObjectInfo, createValidation rest.ValidateObjectFunc, admit rest.ValidateObjectUpdateFunc, force bool, options *metav1.UpdateOptions) (runtime.Object, bool, error) {
	cached, err := r.Get(ctx, name, &metav1.GetOptions{ResourceVersion: txn.FromCache})
	if err != nil || r.BindClaim == nil || !startsForClaim(cached.(*sandbox.Sandbox)) {
		return r.StatusREST.Update(ctx, name, info, createValidation, admit, force, options)
	}
	var written *sandbox.Sandbox
	remember := func(ctx context.Context, next, old runtime.Object) error {
		written = next.(*sandbox.Sandbox)
		return admit(ctx, next, old)
	}
	bind := func(ctx context.Context) error {
		if written.Status.Phase != sandbox.SandboxReady {
			return errNotReady
		}
		return r.BindClaim(ctx, versioned(written))
	}
	ctx = txn.With(txn.WithStored(ctx, cached.DeepCopyObject()), txn.Join{Also: bind, OrAlone: true})
	return r.joined.Update(ctx, name, info, createValidation, remember, force, options)
}

func startsForClaim(box *sandbox.Sandbox) bool {
	return box.Status.ReadyAt == nil && box.Spec.ClaimRef != nil && box.Spec.ClaimRef.Kind == v1alpha1.SandboxClaimKind
}
