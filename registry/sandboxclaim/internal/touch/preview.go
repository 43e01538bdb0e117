package touch

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/reuse"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/e2bid"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim"
)

// PreviewREST serves sandboxclaims/{uid}/preview, by which the gateway finds the pod of a public preview.
type PreviewREST struct {
	restutil.Subresource[sandbox.SandboxPreview]
	claims *sandboxclaim.Store
	touch  *REST
}

func NewPreviewREST(touch *REST) *PreviewREST {
	return &PreviewREST{claims: touch.claims, touch: touch}
}

var _ rest.NamedCreater = &PreviewREST{}

// Create gives the same answer for a sandbox that is private, that does not run, and that does not exist. Only for a
// sandbox of E2B's SDKs does it tell the first case from the others.
func (r *PreviewREST) Create(ctx context.Context, uid string, _ runtime.Object, _ rest.ValidateObjectFunc, _ *metav1.CreateOptions) (runtime.Object, error) {
	options := &internalversion.ListOptions{FieldSelector: fields.OneTermEqualSelector(sandboxclaim.UidField, uid), ResourceVersion: txn.FromCache}
	list, err := r.claims.Main.List(request.WithNamespace(sandboxclaim.WithoutSubresource(ctx), metav1.NamespaceAll), options)
	if err != nil {
		return nil, fmt.Errorf("looking for a public preview: %w", err)
	}
	found, unknown := list.(*sandbox.SandboxClaimList).Items, apierrors.NewNotFound(sandbox.Resource("sandboxclaims"), uid)
	if len(found) != 1 {
		return nil, unknown
	}
	claim := &found[0]
	if state, _ := lifecycle.StateOf(sandboxclaim.Versioned(claim)); state != v1alpha1.StateRunning {
		return nil, unknown
	}
	if !claim.Spec.PublicPreviews {
		if e2bid.IsMarked(claim.UID) {
			unknown.ErrStatus.Details.Causes = []metav1.StatusCause{{Type: e2bid.CausePrivate}}
		}
		return nil, unknown
	}
	s, addresses, err := r.touch.findPod(request.WithNamespace(ctx, claim.Namespace), claim, "visitors of "+claim.Namespace)
	if err != nil {
		return nil, err
	}
	port, served := s.Spec.Class.ToolPort()
	if !served || !s.Spec.Class.ToolServer.PublicPreviews { // the class has changed, and the Sandbox was replaced since
		return nil, unknown
	}
	return &sandbox.SandboxPreview{Status: sandbox.SandboxPreviewStatus{
		Namespace:      claim.Namespace,
		Address:        addresses[port.Name],
		UseID:          reuse.ID(s.Status.Use, r.touch.keys),
		PreviewAddress: sandbox.PreviewAddress(s.Spec.Class.ToolServer.PreviewAddress),
	}}, nil
}
