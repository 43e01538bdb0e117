package v1alpha1

import (
	"cmp"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// This file has names that earlier versions exported, so that programs which use them still compile.

const (
	// LabelClaim has the claim's name, on the objects of sandboxes that ran in Deployments.
	//
	// Deprecated: no new object has it. Read the claim's status.sandboxName, which is the name of its objects.
	LabelClaim = "omnia.altairalabs.ai/sandbox-claim"
	// LabelClaimUID has the claim's UID, on the objects of sandboxes that ran in Deployments.
	//
	// Deprecated: no new object has it. Select by LabelSandboxUID, with the claim's status.sandboxUID.
	LabelClaimUID = "omnia.altairalabs.ai/sandbox-claim-uid"
)

// StatusReasonNotYetSupported was returned for requests that used a feature which the server did not implement yet.
//
// Deprecated: the server no longer returns it.
const StatusReasonNotYetSupported metav1.StatusReason = "NotYetSupported"

// IsNotYetSupported reports whether err has the reason StatusReasonNotYetSupported.
//
// Deprecated: the server no longer returns that reason.
func IsNotYetSupported(err error) bool { return is(err, StatusReasonNotYetSupported) }

// SetDefaults_ClassReference sets an empty kind to SandboxClass. It is a variable because defaulter-gen would apply a function of this name
// to every ClassReference, also where an empty kind means something else.
//
// Deprecated: use SetDefaults_SandboxClaimSpec.
var SetDefaults_ClassReference = func(ref *ClassReference) {
	ref.Kind = cmp.Or(ref.Kind, SandboxClassKind)
}

// DeploymentRecord named one state of a sandbox's Deployment.
//
// Deprecated: sandboxes no longer run in Deployments, and no object has a field of this type.
type DeploymentRecord struct {
	UID        types.UID `json:"uid"`
	Generation int64     `json:"generation"`
}
