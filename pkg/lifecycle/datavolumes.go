package lifecycle

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// AllowVolumes is the label of a namespace by which an administrator consents to data volumes, as kubectl label takes it.
const AllowVolumes = v1alpha1.LabelVolumes + "=" + v1alpha1.VolumesAllowed

// mountedVolumes returns the volumes that a request gets, in the order of the class. Sandboxes with the same mounts have
// equal lists, so a pool or a reused pod serves exactly the requests for its volumes.
func mountedVolumes(offered []v1alpha1.DataVolume, asked []v1alpha1.VolumeMount) (out []v1alpha1.DataVolume) {
	for _, volume := range offered {
		i := slices.IndexFunc(asked, func(mount v1alpha1.VolumeMount) bool { return mount.Name == volume.Name })
		if i < 0 && volume.Optional {
			continue
		}
		if i >= 0 {
			volume.MountPath = cmp.Or(asked[i].MountPath, volume.MountPath)
		}
		if i >= 0 && asked[i].Access == v1alpha1.MountReadOnly {
			volume.Access = v1alpha1.MountReadOnly
		}
		volume.MountPath = path.Clean(volume.MountPath)
		volume.Optional = false
		out = append(out, volume)
	}
	return out
}

// volumesNotPermitted returns why a class does not give a request the volumes that it names; empty if it does.
func volumesNotPermitted(class *v1alpha1.SandboxClassSpec, request Request) string {
	if len(request.Settings.Volumes) == 0 {
		return ""
	}
	var names []string
	for _, volume := range class.Volumes {
		names = append(names, volume.Name)
	}
	for _, asked := range request.Settings.Volumes {
		i := slices.Index(names, asked.Name)
		switch {
		case i < 0:
			return fmt.Sprintf("settings.volumes names %s, but class %s has no such volume (it has: %s): add it to the "+
				"class's volumes", asked.Name, request.ClassRef.Name, cmp.Or(strings.Join(names, ", "), "none"))
		case asked.Access == v1alpha1.MountReadWrite && !class.Volumes[i].Writable():
			return fmt.Sprintf("settings.volumes asks to write to %s, but class %s has it read-only: ask for it as it "+
				"is, or change its access in the class", asked.Name, request.ClassRef.Name)
		}
	}
	chosen := WithSettings(class, request.Settings)
	for _, volume := range chosen.Volumes {
		if why := chosen.VolumeConflict(volume); why != "" {
			return fmt.Sprintf("with these settings.volumes, the path %s of volume %s %s", volume.MountPath, volume.Name, why)
		}
	}
	return ""
}

// VolumeMounts describes the data volumes of a Sandbox's class.
func VolumeMounts(class *v1alpha1.SandboxClassSpec) (mounts []v1alpha1.VolumeMount) {
	for _, volume := range class.Volumes {
		mounts = append(mounts, volume.Mount())
	}
	return mounts
}

// VolumeClaimNames returns the PersistentVolumeClaims of a class's data volumes.
func VolumeClaimNames(class *v1alpha1.SandboxClassSpec) (names []string) {
	for _, volume := range class.Volumes {
		if volume.PersistentVolumeClaim != "" {
			names = append(names, volume.PersistentVolumeClaim)
		}
	}
	return names
}

// VolumeClaims are the facts that decide which PersistentVolumeClaims the sandboxes of a namespace may mount.
type VolumeClaims struct {
	Namespace       string
	NamespaceLabels map[string]string
	// ByName lacks the claims that do not exist.
	ByName map[string]*corev1.PersistentVolumeClaim
}

// Refusal returns why a Sandbox with this copy of its class may not have its volumes; empty if it may.
func (c VolumeClaims) Refusal(class *v1alpha1.SandboxClassSpec) string {
	for _, volume := range class.Volumes {
		if why := c.refusalOf(volume); why != "" {
			return fmt.Sprintf("volume %s needs PersistentVolumeClaim %s, %s", volume.Name, volume.PersistentVolumeClaim, why)
		}
	}
	return ""
}

func (c VolumeClaims) refusalOf(volume v1alpha1.DataVolume) string {
	name := volume.PersistentVolumeClaim
	claim := c.ByName[name]
	switch {
	case name == "":
		return ""
	case name == VolumeName(c.Namespace):
		return "which is the workspace volume, and is never mounted whole: use another claim"
	case c.NamespaceLabels[v1alpha1.LabelVolumes] != v1alpha1.VolumesAllowed:
		return fmt.Sprintf("but namespace %s lacks the label %s: an administrator can allow volumes with %s",
			c.Namespace, AllowVolumes, LabelCommand(c.Namespace, AllowVolumes))
	case claim == nil:
		return fmt.Sprintf("which does not exist in namespace %s: create it, or correct the class", c.Namespace)
	case claim.DeletionTimestamp != nil:
		return "which is being deleted: create it again once its pods have ended, or correct the class"
	case ptr.Deref(claim.Spec.VolumeMode, "") == corev1.PersistentVolumeBlock:
		return "which is a block device: use a claim with the volumeMode Filesystem"
	case !LabelPermits(claim, volume.Access):
		return fmt.Sprintf("which lacks the label %s=%s: its owner can allow it with %s",
			v1alpha1.LabelMount, volume.Access, MountLabelCommand(c.Namespace, name, volume.Access))
	}
	return ""
}

// LabelPermits reports whether a claim's label lets sandboxes mount it with this access.
func LabelPermits(claim *corev1.PersistentVolumeClaim, access v1alpha1.MountAccess) bool {
	labelled := v1alpha1.MountAccess(claim.Labels[v1alpha1.LabelMount])
	return labelled == v1alpha1.MountReadWrite || labelled == v1alpha1.MountReadOnly && access != v1alpha1.MountReadWrite
}

// MountLabelCommand returns the command that lets sandboxes mount a claim.
func MountLabelCommand(namespace, claim string, access v1alpha1.MountAccess) string {
	return fmt.Sprintf("kubectl label --overwrite pvc %s -n %s %s=%s", claim, namespace, v1alpha1.LabelMount, access)
}

// Obstacle keeps a Sandbox from getting a new pod, or from being reused, once it may no longer have its volumes.
func (c VolumeClaims) Obstacle(class *v1alpha1.SandboxClassSpec) Obstacle {
	if why := c.Refusal(class); why != "" {
		return Obstacle{v1alpha1.ReasonVolumeNotAllowed, why}
	}
	return Obstacle{}
}

// writableVolumeFolders returns the paths of the data volumes whose changes outlive every sandbox.
func writableVolumeFolders(class *v1alpha1.SandboxClassSpec) (folders []string) {
	for _, volume := range class.Volumes {
		if volume.Writable() {
			folders = append(folders, volume.MountPath)
		}
	}
	return folders
}
