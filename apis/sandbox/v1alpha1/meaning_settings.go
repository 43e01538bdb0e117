package v1alpha1

import (
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/resource"
)

// ToConfirm returns those of the settings that the response to an acquire confirms; nil if none of them is set.
func (s *SandboxSettings) ToConfirm() *SandboxSettings {
	if s == nil {
		return nil
	}
	confirmed := &SandboxSettings{
		Image: s.Image, CPU: s.CPU, Memory: s.Memory, Disk: s.Disk, NoNetwork: s.NoNetwork, Snapshot: s.Snapshot,
		SharedMemory: s.SharedMemory, Hosts: s.Hosts, Group: s.Group, Volumes: s.Volumes, GPUs: s.GPUs,
		Project: s.Project,
	}
	if equality.Semantic.DeepEqual(confirmed, &SandboxSettings{}) {
		return nil
	}
	return confirmed
}

// VisibleGPUs is the variable by which NVIDIA's container runtime gives a container GPUs, whatever its pod has requested.
const VisibleGPUs = "NVIDIA_VISIBLE_DEVICES"

// GPUCount returns how many GPUs a Sandbox with this copy of its class has.
func (s *SandboxClassSpec) GPUCount() int64 {
	if s.GPUs == nil {
		return 0
	}
	return s.Resources.Limits.Name(s.GPUs.Resource, resource.DecimalSI).Value()
}

// Group returns the group that the claim was acquired for; nil if there is none.
func (c *SandboxClaim) Group() *SandboxGroup {
	if c.Spec.Settings == nil {
		return nil
	}
	return c.Spec.Settings.Group
}

// IsE2BPort reports whether E2B's SDKs reach a sandbox's commands and files, or its code, by this port's preview
// address. Such a port has no preview.
func IsE2BPort(port int32) bool { return port == 49983 || port == 49999 }
