package callers

import (
	"context"
	"errors"
	"reflect"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/apiserver/pkg/registry/rest"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/callertoken"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/refusal"
	"github.com/altairalabs/omnia-sandboxes/internal/server/access"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
)

// ErrBeyondGrant refuses a request that a sandbox's token or link may not make.
var ErrBeyondGrant = apierrors.NewForbidden(sandbox.Resource("sandboxclaims"), "", errors.New(
	"a sandbox's token only gives access to its processes, files and ports: use your own token or key for this"))

// GrantAllows reports whether a sandbox's token, a link or a renewal token may send this body. It compares the spec
// with a copy of only the allowed fields, so a new field or action is refused until it is listed here.
func GrantAllows(grant *callertoken.Grant, name string, body runtime.Object) bool {
	if grant.Files != "" {
		return false
	}
	switch body := body.(type) {
	case *sandbox.SandboxAcquire:
		return !grant.Renewal && equality.Semantic.DeepEqual(body.Spec, allowedAcquire(grant, &body.Spec))
	case *sandbox.SandboxTouch:
		return name == grant.Claim && equality.Semantic.DeepEqual(body.Spec, allowedTouch(grant, &body.Spec))
	}
	return false
}

// allowedAcquire allows finding the grant's sandbox.
func allowedAcquire(grant *callertoken.Grant, asked *sandbox.SandboxAcquireSpec) sandbox.SandboxAcquireSpec {
	return sandbox.SandboxAcquireSpec{
		AgentRuntime: asked.AgentRuntime, // Checker.Authorize compares it with the grant's
		SessionID:    grant.Session,
		Handle:       grant.Handle,
		WaitSeconds:  asked.WaitSeconds,
		UsedAt:       asked.UsedAt,
		// ConfineAcquire overwrites these.
		MustExist:     asked.MustExist,
		UID:           asked.UID,
		ResumeSession: asked.ResumeSession,
		KeepSuspended: asked.KeepSuspended,
	}
}

// allowedTouch allows keeping the sandbox in use, finding its pod, and reporting its disruption. A link may not do the
// last of these, and a renewal token only the first.
func allowedTouch(grant *callertoken.Grant, asked *sandbox.SandboxTouchSpec) sandbox.SandboxTouchSpec {
	allowed := sandbox.SandboxTouchSpec{UID: asked.UID, KeepRelease: asked.KeepRelease} // ConfineTouch overwrites both
	if grant.Renewal {
		return allowed
	}
	allowed.FindPod = asked.FindPod
	if !grant.IsLink() {
		allowed.ReportedDisruption = asked.ReportedDisruption
	}
	return allowed
}

// ConfineAcquire ties an acquire to the claim of the grant, which may be nil.
func ConfineAcquire(grant *callertoken.Grant, spec *sandbox.SandboxAcquireSpec) {
	if grant == nil {
		return
	}
	versioned := restutil.Convert(spec, v1alpha1.Convert_sandbox_SandboxAcquireSpec_To_v1alpha1_SandboxAcquireSpec)
	grant.Confine(versioned)
	*spec = *restutil.Convert(versioned, v1alpha1.Convert_v1alpha1_SandboxAcquireSpec_To_sandbox_SandboxAcquireSpec)
}

// ConfineTouch ties a touch to the claim of the grant, which may be nil, and keeps it from cancelling a release.
func ConfineTouch(grant *callertoken.Grant, spec *sandbox.SandboxTouchSpec) {
	if grant != nil {
		spec.UID = grant.UID
		spec.KeepRelease = true
	}
}

// CheckBody refuses the body of an action if the caller's grant does not allow it, or if validation has found errors.
// It sends any other through admission.
func CheckBody(ctx context.Context, name string, body runtime.Object, errs field.ErrorList, admit rest.ValidateObjectFunc) error {
	kind := reflect.TypeOf(body).Elem().Name()
	if err := refusal.OtherName(kind, body.(metav1.Object).GetName(), name); err != nil {
		return err
	}
	if grant := access.CallerOf(ctx).Grant; grant != nil && !GrantAllows(grant, name, body) {
		return ErrBeyondGrant
	}
	if len(errs) > 0 {
		return apierrors.NewInvalid(sandbox.Kind(kind), name, errs)
	}
	if admit != nil {
		return admit(ctx, body.DeepCopyObject())
	}
	return nil
}
