package sandboxclaim

import (
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
)

// Versioned converts a claim for internal/decision/lifecycle. The two share their memory.
func Versioned(claim *sandbox.SandboxClaim) *v1alpha1.SandboxClaim {
	return restutil.Convert(claim, v1alpha1.Convert_sandbox_SandboxClaim_To_v1alpha1_SandboxClaim)
}

// Internal is the reverse of Versioned.
func Internal(claim *v1alpha1.SandboxClaim) *sandbox.SandboxClaim {
	return restutil.Convert(claim, v1alpha1.Convert_v1alpha1_SandboxClaim_To_sandbox_SandboxClaim)
}

// CopyStatus gives a claim the status of its versioned form.
func CopyStatus(versioned *v1alpha1.SandboxClaim, claim *sandbox.SandboxClaim) {
	claim.Status = Internal(versioned).Status
}

func InternalInfo(info *v1alpha1.SandboxInfo) *sandbox.SandboxInfo {
	return restutil.Convert(info, v1alpha1.Convert_v1alpha1_SandboxInfo_To_sandbox_SandboxInfo)
}
