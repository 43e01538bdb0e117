// Package datavolumes decides which data volumes a sandbox gets, and whether it may have them. It is pure.
package datavolumes

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// Mounted returns the volumes that a request gets, in the order of the class. Sandboxes with the same mounts have
// equal lists, so a pool or a reused pod serves exactly the requests for its volumes.
func Mounted(offered []v1alpha1.DataVolume, asked []v1alpha1.VolumeMount) (out []v1alpha1.DataVolume) {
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

// NotPermitted returns why a class does not give a request the volumes that it names; empty if it does.
func NotPermitted(class *v1alpha1.SandboxClassSpec, className string, mounts []v1alpha1.VolumeMount) string {
	if len(mounts) == 0 {
		return ""
	}
	var names []string
	for _, volume := range class.Volumes {
		names = append(names, volume.Name)
	}
	for _, asked := range mounts {
		i := slices.Index(names, asked.Name)
		switch {
		case i < 0:
			return fmt.Sprintf("settings.volumes names %s, but class %s has no such volume (it has: %s): add it to the "+
				"class's volumes", asked.Name, className, cmp.Or(strings.Join(names, ", "), "none"))
		case asked.Access == v1alpha1.MountReadWrite && !class.Volumes[i].Writable():
			return fmt.Sprintf("settings.volumes asks to write to %s, but class %s has it read-only: ask for it as it "+
				"is, or change its access in the class", asked.Name, className)
		}
	}
	chosen := *class
	chosen.Volumes = Mounted(class.Volumes, mounts)
	for _, volume := range chosen.Volumes {
		if why := chosen.VolumeConflict(volume); why != "" {
			return fmt.Sprintf("with these settings.volumes, the path %s of volume %s %s", volume.MountPath, volume.Name, why)
		}
	}
	return ""
}

// Mounts describes the data volumes of a Sandbox's class.
func Mounts(class *v1alpha1.SandboxClassSpec) (mounts []v1alpha1.VolumeMount) {
	for _, volume := range class.Volumes {
		mounts = append(mounts, volume.Mount())
	}
	return mounts
}

// ClaimNames returns the PersistentVolumeClaims of a class's data volumes.
func ClaimNames(class *v1alpha1.SandboxClassSpec) (names []string) {
	for _, volume := range class.Volumes {
		if volume.PersistentVolumeClaim != "" {
			names = append(names, volume.PersistentVolumeClaim)
		}
	}
	return names
}

// WritableFolders returns the paths of the data volumes whose changes outlive every sandbox.
func WritableFolders(class *v1alpha1.SandboxClassSpec) (folders []string) {
	for _, volume := range class.Volumes {
		if volume.Writable() {
			folders = append(folders, volume.MountPath)
		}
	}
	return folders
}
