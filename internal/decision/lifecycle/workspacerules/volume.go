package workspacerules

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
)

// VolumeName is the name that Omnia gives the PersistentVolumeClaim of a namespace's workspace content.
func VolumeName(namespace string) string { return v1alpha1.WorkspaceClaimName(namespace) }

// StorageFacts is what decides whether a namespace has a workspace volume.
type StorageFacts struct {
	Namespace  string
	Claim      *corev1.PersistentVolumeClaim // nil if there is none
	Workspaces omniav1alpha1.WorkspaceList   // all of the cluster
	Provision  bool                          // --provision-workspace-volumes
	Scoped     bool                          // --workspace-content-scoped
}

// Storage is the workspace volume of a namespace, or why it has none.
type Storage struct {
	Volume *v1alpha1.WorkspaceVolume
	// Verdict is for the claims that need the volume, while there is none.
	Verdict lifecycle.Verdict
	// CreateFor is the Workspace by whose spec.storage the volume is to be created; nil if it is not.
	CreateFor *omniav1alpha1.Workspace
}

// StorageOf decides whether a namespace has a workspace volume, gets one, or never will. A volume that is not bound is
// used, because it may wait for its first pod.
func StorageOf(in StorageFacts) Storage {
	name := VolumeName(in.Namespace)
	never := func(why string, args ...any) Storage {
		return Storage{Verdict: lifecycle.Failed(v1alpha1.ReasonNoWorkspaceStorage,
			fmt.Sprintf("namespace %s has no workspace volume: %s, or create the PersistentVolumeClaim %s there", in.Namespace, fmt.Sprintf(why, args...), name))}
	}
	workspace, err := in.Workspaces.OwnerOf(in.Namespace)
	switch {
	case err != nil:
		return AwaitedStorage("%v", err)
	case in.Claim == nil && workspace == nil:
		return never("no Workspace owns it. Create one with spec.storage")
	case in.Claim == nil && workspace.Invalid != "":
		return AwaitedStorage("%s", workspace.Invalid)
	case in.Claim == nil && !workspace.StorageEnabled():
		return never("the storage of Workspace %s is disabled. Set its spec.storage.enabled to true", workspace.Name)
	case in.Claim == nil && !in.Provision:
		return never("the server does not create volumes. Start it with --provision-workspace-volumes")
	case in.Claim == nil:
		out := AwaitedStorage("PersistentVolumeClaim %s is being created", name)
		out.CreateFor = workspace
		return out
	case in.Claim.DeletionTimestamp != nil:
		return AwaitedStorage("PersistentVolumeClaim %s is being deleted: it is removed once no pod uses it", name)
	case in.Claim.Spec.VolumeName == "" && in.Claim.Spec.StorageClassName == nil:
		return AwaitedStorage("PersistentVolumeClaim %s has no StorageClass: give the cluster a default one, "+
			"or set the Workspace's spec.storage.storageClass and delete the PersistentVolumeClaim", name)
	}
	volume := in.VolumeOf(workspace)
	volume.Shared = slices.Contains(in.Claim.Spec.AccessModes, corev1.ReadWriteMany)
	return Storage{Volume: &volume}
}

// VolumeOf returns where the namespace's content is, or will be. The Workspace that owns the namespace may be nil.
func (in StorageFacts) VolumeOf(workspace *omniav1alpha1.Workspace) v1alpha1.WorkspaceVolume {
	volume := v1alpha1.WorkspaceVolume{ClaimName: VolumeName(in.Namespace)}
	if workspace != nil && !in.Scoped {
		volume.Content = path.Join(workspace.Name, in.Namespace)
	}
	return volume
}

// AwaitedStorage is a volume that claims wait for, for this reason.
func AwaitedStorage(format string, args ...any) Storage {
	return Storage{Verdict: lifecycle.Pending(v1alpha1.ReasonWaitingForStorage, fmt.Sprintf(format, args...))}
}

// slowProvisioner matches the errors of a CSI driver that is still working on a volume.
var slowProvisioner = regexp.MustCompile(`code = (DeadlineExceeded|Aborted|Unavailable|Canceled)\b`)

// Parts of the message for a volume that its provisioner has refused.
const (
	Unprovisioned = "the workspace volume cannot be provisioned"
	RepairStorage = "Repair the StorageClass"
)

// ProvisionerRefusal returns the last warning among a volume's Events, unless waiting may cure it.
func ProvisionerRefusal(events []corev1.Event) string {
	warning := lifecycle.LastWarning(events)
	if slowProvisioner.MatchString(warning) {
		return ""
	}
	return strings.TrimSuffix(lifecycle.Clip(warning, 400), ".")
}

// VolumeFailure explains why a workspace volume is not provisioned, by its Events. It returns "" if they have no warning.
func VolumeFailure(volume *corev1.PersistentVolumeClaim, events []corev1.Event) string {
	warning := lifecycle.LastWarning(events)
	if warning == "" {
		return ""
	}
	refusal := ProvisionerRefusal(events)
	if refusal == "" {
		return "the workspace volume is not provisioned yet: " + lifecycle.Clip(warning, 400)
	}
	remedy := RepairStorage + ", or name another in the Workspace's spec.storage.storageClass and"
	if slices.Contains(volume.Spec.AccessModes, corev1.ReadWriteMany) {
		remedy = "It asks for ReadWriteMany, which local and block storage do not support. In the Workspace's spec.storage, set accessModes to [ReadWriteOnce] " +
			"or name a storageClass for shared files. Then"
	}
	return fmt.Sprintf("%s: %s. %s delete PersistentVolumeClaim %s and this claim",
		Unprovisioned, refusal, remedy, volume.Name)
}
