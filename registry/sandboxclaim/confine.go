package sandboxclaim

import (
	"errors"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/callertoken"
)

var errBeyondGrant = apierrors.NewForbidden(sandbox.Resource("sandboxclaims"), "", errors.New(
	"a sandbox's token only gives access to its processes, files and ports: use your own token or key for this"))

// grantAllows reports whether a sandbox's token, a link or a renewal token may send this body. It compares the spec
// with a copy of only the allowed fields, so a new field or action is refused until it is listed here.
func grantAllows(grant *callertoken.Grant, name string, body runtime.Object) bool {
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
		AgentRuntime: asked.AgentRuntime, // callers.authorize compares it with the grant's
		SessionID:    grant.Session,
		Handle:       grant.Handle,
		WaitSeconds:  asked.WaitSeconds,
		UsedAt:       asked.UsedAt,
		// confineAcquire overwrites these.
		MustExist:     asked.MustExist,
		UID:           asked.UID,
		ResumeSession: asked.ResumeSession,
		KeepSuspended: asked.KeepSuspended,
	}
}

// allowedTouch allows keeping the sandbox in use, finding its pod, and reporting its disruption. A link may not do the
// last of these, and a renewal token only the first.
func allowedTouch(grant *callertoken.Grant, asked *sandbox.SandboxTouchSpec) sandbox.SandboxTouchSpec {
	allowed := sandbox.SandboxTouchSpec{UID: asked.UID, KeepRelease: asked.KeepRelease} // confineTouch overwrites both
	if grant.Renewal {
		return allowed
	}
	allowed.FindPod = asked.FindPod
	if !grant.IsLink() {
		allowed.ReportedDisruption = asked.ReportedDisruption
	}
	return allowed
}

// confineAcquire ties an acquire to the claim of the grant, which may be nil.
func confineAcquire(grant *callertoken.Grant, spec *sandbox.SandboxAcquireSpec) {
	if grant == nil {
		return
	}
	versioned := convert(spec, v1alpha1.Convert_sandbox_SandboxAcquireSpec_To_v1alpha1_SandboxAcquireSpec)
	grant.Confine(versioned)
	*spec = *convert(versioned, v1alpha1.Convert_v1alpha1_SandboxAcquireSpec_To_sandbox_SandboxAcquireSpec)
}

// confineTouch ties a touch to the claim of the grant, which may be nil, and keeps it from cancelling a release.
func confineTouch(grant *callertoken.Grant, spec *sandbox.SandboxTouchSpec) {
	if grant != nil {
		spec.UID = grant.UID
		spec.KeepRelease = true
	}
}
