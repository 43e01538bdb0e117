package v1alpha1

import (
	"slices"

	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/utils/ptr"
)

// ToConfirm returns those of the settings that the response to an acquire confirms; nil if none of them is set.
func (s *SandboxSettings) ToConfirm() *SandboxSettings {
	if UnconfirmedSetting(s, nil) == "" {
		return nil
	}
	return &SandboxSettings{
		Image: s.Image, CPU: s.CPU, Memory: s.Memory, Disk: s.Disk, NoNetwork: s.NoNetwork, Snapshot: s.Snapshot,
		SharedMemory: s.SharedMemory, Hosts: s.Hosts, Group: s.Group, Volumes: s.Volumes, GPUs: s.GPUs,
		Project: s.Project,
	}
}

// UnconfirmedSetting compares the settings of an acquire with those of its response, and returns the API name of the
// first that the server has ignored, or "". Either may be nil.
func UnconfirmedSetting(asked, confirmed *SandboxSettings) string {
	want := ptr.Deref(asked, SandboxSettings{})
	got := ptr.Deref(confirmed, SandboxSettings{})
	switch {
	case want.NoNetwork && !got.NoNetwork:
		return "noNetwork"
	case want.Hosts != nil && got.Hosts == nil: // the list itself may have been replaced since
		return "hosts"
	case want.Group != nil && got.Group == nil:
		return "group"
	case want.Snapshot != "" && want.Snapshot != got.Snapshot:
		return "snapshot"
	case want.Image != "" && want.Image != got.Image:
		return "image"
	case !confirms(got.CPU, want.CPU):
		return "cpu"
	case !confirms(got.Memory, want.Memory):
		return "memory"
	case !confirms(got.Disk, want.Disk):
		return "disk"
	case !confirms(got.SharedMemory, want.SharedMemory):
		return "sharedMemory"
	case len(want.Volumes) > 0 && !slices.Equal(want.Volumes, got.Volumes):
		return "volumes"
	case want.GPUs != 0 && want.GPUs != got.GPUs:
		return "gpus"
	case want.Project != "" && want.Project != got.Project:
		return "project"
	}
	return ""
}

func confirms(got, want *resource.Quantity) bool {
	return want == nil || got != nil && got.Equal(*want)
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
