package hostobjects

import (
	"path"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

const TmpPath = "/tmp"

// tmpLimit is the size limit of /tmp if a Sandbox lists no volume there. Even a sandbox that needs no volume has this
// one, because the policies of some clusters refuse a pod without volumes.
var tmpLimit = resource.MustParse("512Mi")

func ScratchVolumes(class *v1alpha1.SandboxClassSpec) ([]corev1.Volume, []corev1.VolumeMount) {
	var volumes []corev1.Volume
	var mounts []corev1.VolumeMount
	add := func(name, at string, limit resource.Quantity, medium corev1.StorageMedium) {
		volumes = append(volumes, EmptyDir(name, limit, medium))
		mounts = append(mounts, corev1.VolumeMount{Name: name, MountPath: at})
	}
	hasTmp := false
	for _, v := range ScratchOf(class) {
		medium := corev1.StorageMediumDefault
		if v.Medium == v1alpha1.ScratchMediumMemory {
			medium = corev1.StorageMediumMemory
		}
		add(v.Name, v.MountPath, v.SizeLimit, medium)
		hasTmp = hasTmp || path.Clean(v.MountPath) == TmpPath
	}
	if !hasTmp && !class.FullRoot { // a volume would hide what the image has there
		add(v1alpha1.ReservedScratchName, TmpPath, tmpLimit, corev1.StorageMediumDefault)
	}
	if class.ToolServer != nil || len(class.Connections) > 0 {
		add(v1alpha1.ToolsVolume, v1alpha1.ToolsPath, ToolsLimit, corev1.StorageMediumDefault)
		mounts[len(mounts)-1].ReadOnly = true
	}
	return volumes, mounts
}

func ScratchOf(class *v1alpha1.SandboxClassSpec) []v1alpha1.ScratchVolume {
	if class.Filesystem == nil {
		return nil
	}
	return class.Filesystem.Scratch
}
