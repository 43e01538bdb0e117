// Package release serves sandboxclaims/release.
package release

import (
	"context"
	"path"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/audit"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/util/dryrun"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/callers"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim"
)

// REST serves sandboxclaims/{name}/release, which says that a conversation has ended, or that it goes on after all.
type REST struct {
	restutil.Subresource[sandbox.SandboxRelease]
	claims *sandboxclaim.Store
}

func NewREST(shared sandboxclaim.Shared) *REST {
	return &REST{claims: shared.Claims}
}

var _ rest.NamedCreater = &REST{}

// Create releases the named claim, or with - all claims of the session, or cancels their release. It is no error if there are none.
func (r *REST) Create(ctx context.Context, name string, obj runtime.Object, admit rest.ValidateObjectFunc, options *metav1.CreateOptions) (runtime.Object, error) {
	body := obj.(*sandbox.SandboxRelease)
	if err := callers.CheckBody(ctx, name, body, validation.ValidateSandboxRelease(body, name == v1alpha1.AnyClaim), admit); err != nil {
		return nil, err
	}
	claims, owner, err := r.find(ctx, name, body)
	if err != nil {
		return nil, err
	}
	if claims, err = r.claims.WithWholeGroup(ctx, claims); err != nil {
		return nil, err
	}
	body.Status = sandbox.SandboxReleaseStatus{}
	if len(claims) > 0 {
		audit.AddAuditAnnotation(ctx, sandboxclaim.AuditAnnotation, namesOf(claims))
	}
	dryRun := dryrun.IsDryRun(options.DryRun)
	for i := range claims {
		var done *sandbox.ReleasedClaim
		if body.Spec.Cancel {
			done, err = r.claims.CancelRelease(ctx, &claims[i], dryRun)
		} else {
			done, err = r.claims.Release(ctx, &claims[i], owner, sandboxclaim.ReleaseOptions{Now: body.Spec.Now, DryRun: dryRun})
		}
		if err != nil {
			return nil, err
		}
		if done != nil {
			body.Status.Claims = append(body.Status.Claims, *done)
		}
	}
	body.ManagedFields = nil
	return body, nil
}

// find gives the claims that the call is about, and their AgentRuntime, for which the caller must be allowed to act. The runtime is nil if it is
// gone: its claims can still be released.
func (r *REST) find(ctx context.Context, name string, body *sandbox.SandboxRelease) ([]sandbox.SandboxClaim, *omniav1alpha1.AgentRuntime, error) {
	if name == v1alpha1.AnyClaim {
		owner, err := r.claims.Callers.AuthorizeEvenIfGone(ctx, request.NamespaceValue(ctx), body.Spec.AgentRuntime)
		if err != nil {
			return nil, nil, err
		}
		claims, err := r.claims.BySession(ctx, body.Spec.AgentRuntime, body.Spec.SessionID, txn.FromStore)
		if err != nil {
			return nil, nil, err
		}
		return slices.DeleteFunc(claims.Items, func(c sandbox.SandboxClaim) bool { return !hasHandle(&c, body.Spec.Handle) }), owner, nil
	}
	claim, owner, err := r.claims.NamedClaim(ctx, name, body.Spec.UID)
	if apierrors.IsNotFound(err) {
		return nil, nil, nil
	}
	if err != nil {
		return nil, nil, err
	}
	return []sandbox.SandboxClaim{*claim}, owner, nil
}

// hasHandle says whether the handle of a release, which may be empty, includes the claim.
func hasHandle(claim *sandbox.SandboxClaim, handle string) bool {
	return handle == "" || handle == claim.Spec.Handle || handle == v1alpha1.OnlySandbox+"/"+path.Base(claim.Spec.Handle)
}

func namesOf(claims []sandbox.SandboxClaim) string {
	names := make([]string, len(claims))
	for i := range claims {
		names[i] = claims[i].Name
	}
	return strings.Join(names, ",")
}
