package sandboxclaim

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/datavolumes"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/sandboxpod"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
)

// InfoOf describes a claim to its caller. Its Sandbox may be nil.
func InfoOf(claim *v1alpha1.SandboxClaim, s *v1alpha1.Sandbox) *v1alpha1.SandboxInfo {
	spec, status := &claim.Spec, &claim.Status
	settings := lifecycle.CurrentSettings(claim)
	settings.Metadata = nil // it can be large, and has a field of its own
	info := &v1alpha1.SandboxInfo{
		ClaimName: claim.Name, ClaimUID: claim.UID, SessionID: spec.SessionID, Handle: spec.Handle, Metadata: spec.Metadata,
		CreatedAt: CreatedAt(claim), KeepUntil: status.KeepUntil, EndAt: status.EndAt, SuspendAtEnd: spec.SuspendAtEnd, AutoResume: spec.AutoResume,
		Settings: &settings, RetainedUntil: status.RetainedUntil, LastLoss: status.LastLoss,
	}
	info.State, _ = lifecycle.StateOf(claim)
	if s == nil {
		return info
	}
	class := &s.Spec.Class
	port, _ := class.ToolPort()
	info.ToolPort = port.Name
	if !s.Reusable() || s.IsFor(claim) { // the claim may have just ended
		info.Image = class.Image
	}
	info.FullRoot = class.FullRoot
	info.Snapshots = class.HasSnapshots()
	info.User = class.UserName()
	info.Volumes = datavolumes.Mounts(class)
	if class.ToolServer != nil {
		info.PreviewAddress = class.ToolServer.PreviewAddress
	}
	info.SuspendAtEnd = spec.SuspendAtEnd && lifecycle.CanSuspend(&s.Spec)
	size := SizeOf(class)
	info.CPU = size.CPU
	info.Memory = size.Memory
	info.Disk = size.Disk
	return info
}

func SizeOf(class *v1alpha1.SandboxClassSpec) v1alpha1.SandboxSize {
	limits := sandboxpod.Limits(class)
	return v1alpha1.SandboxSize{
		CPU:    limitOf(limits, corev1.ResourceCPU),
		Memory: limitOf(limits, corev1.ResourceMemory),
		Disk:   limitOf(limits, corev1.ResourceEphemeralStorage),
	}
}

func CreatedAt(claim *v1alpha1.SandboxClaim) metav1.MicroTime {
	return ptr.Deref(claim.Status.QueuedAt, metav1.MicroTime(claim.CreationTimestamp))
}

func limitOf(limits corev1.ResourceList, name corev1.ResourceName) *resource.Quantity {
	if limit, found := limits[name]; found {
		return &limit
	}
	return nil
}
