package sandbox

import "k8s.io/apimachinery/pkg/types"

// This file has names that earlier versions exported, so that programs which use them still compile.

const (
	// Deprecated: use v1alpha1.AnyClaim.
	AnyClaim = "-"
	// Deprecated: use v1alpha1.MaxWaitSeconds.
	MaxWaitSeconds = 25
	// Deprecated: use v1alpha1.WaitLeaseSlackSeconds.
	WaitLeaseSlackSeconds = 10
)

// DeploymentRecord named one state of a sandbox's Deployment.
//
// Deprecated: sandboxes no longer run in Deployments, and no object has a field of this type.
type DeploymentRecord struct {
	UID        types.UID
	Generation int64
}
