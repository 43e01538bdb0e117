package sandboxclaim

import (
	"fmt"

	"k8s.io/apimachinery/pkg/conversion"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// convert converts between the registry's types and those of pkg/lifecycle. The result shares memory with in.
func convert[In, Out any](in *In, generated func(*In, *Out, conversion.Scope) error) *Out {
	out := new(Out)
	if err := generated(in, out, nil); err != nil {
		panic(fmt.Sprintf("converting a %T: %v", in, err)) // cannot happen: both versions have the same fields
	}
	return out
}

func versionedClaim(claim *sandbox.SandboxClaim) *v1alpha1.SandboxClaim {
	return convert(claim, v1alpha1.Convert_sandbox_SandboxClaim_To_v1alpha1_SandboxClaim)
}

func internalClaim(claim *v1alpha1.SandboxClaim) *sandbox.SandboxClaim {
	return convert(claim, v1alpha1.Convert_v1alpha1_SandboxClaim_To_sandbox_SandboxClaim)
}

func copyStatus(versioned *v1alpha1.SandboxClaim, claim *sandbox.SandboxClaim) {
	claim.Status = internalClaim(versioned).Status
}

func internalInfo(info *v1alpha1.SandboxInfo) *sandbox.SandboxInfo {
	return convert(info, v1alpha1.Convert_v1alpha1_SandboxInfo_To_sandbox_SandboxInfo)
}
