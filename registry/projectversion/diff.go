package projectversion

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/registry/rest"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/server/access"
	"github.com/altairalabs/omnia-sandboxes/pkg/diff"
)

// diffWait is how long one call waits for a diff. Beyond a minute kube-apiserver would end it.
const diffWait = v1alpha1.MaxWaitSeconds * time.Second

// DiffREST serves projectversions/{name}/diff, which streams a preview's diff from its workspace pod.
type DiffREST struct{ relay }

var _ rest.Connecter = &DiffREST{}

func (*DiffREST) ConnectMethods() []string { return []string{http.MethodGet} }

// Connect checks the caller, and returns the handler that waits for the diff and streams it.
func (r *DiffREST) Connect(ctx context.Context, name string, _ runtime.Object, responder rest.Responder) (http.Handler, error) {
	version, err := r.requested(ctx, name)
	if err != nil {
		return nil, err
	}
	if err := r.authorize(ctx, version); err != nil {
		return nil, err
	}
	if !version.Spec.Diff {
		return nil, apierrors.NewBadRequest(fmt.Sprintf("ProjectVersion %s has no diff: request a preview with spec.diff", name))
	}
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		err := r.withPod(ctx, version, diffWait, func(pod podConn) {
			stream(w, "application/json", io.LimitReader(pod, diff.MaxEncoded))
		})
		if err != nil {
			responder.Error(err)
		}
	}), nil
}

// authorize checks that the caller may still request the preview.
func (r *DiffREST) authorize(ctx context.Context, version *sandbox.ProjectVersion) error {
	needed, source := "sandboxclaims/sync", claimOf(version).Name
	if of := version.Spec.Of; of != nil {
		source = of.Name
		switch v1alpha1.PromotionCause(version.Spec.Cause) {
		case v1alpha1.CauseUndo:
			needed = "projectversions/undo"
		case v1alpha1.CauseApproval:
			needed = "projectversions/review"
		default:
			needed = "projectversions/retry"
		}
	}
	review := access.Review{Authorizer: r.versions.Authorizer, Resource: r.versions.DefaultQualifiedResource,
		Name: version.Name}
	return review.Require(ctx, "create", sandbox.Resource(needed), source,
		fmt.Sprintf("this diff needs the verb create on %s: ask for the ClusterRole omnia-sandboxes:operator", needed))
}
