package validation

import (
	"slices"

	utilvalidation "k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

const maxMountPathLength = 1024

func validateDataVolumes(spec *sandbox.SandboxClassSpec, at *field.Path) (errs field.ErrorList) {
	if len(spec.Volumes) == 0 || len(spec.Volumes) > v1alpha1.MaxVolumes { // the field's tag refuses too many
		return nil
	}
	class := &v1alpha1.SandboxClassSpec{}
	if err := v1alpha1.Convert_sandbox_SandboxClassSpec_To_v1alpha1_SandboxClassSpec(spec, class, nil); err != nil {
		return field.ErrorList{field.InternalError(at, err)}
	}
	if class.ToolServer == nil {
		errs = append(errs, field.Forbidden(at, "need toolServer, which checks them: add toolServer: {}, or drop volumes"))
	}
	if class.Enrolment != nil {
		errs = append(errs, field.Forbidden(at, "an enrolment has no volumes: use a separate class for enrolments"))
	}
	for i := range class.Volumes {
		errs = append(errs, ValidateDataVolume(class, i, at.Index(i))...)
	}
	return errs
}

// ValidateDataVolume checks the class's volume with this index.
func ValidateDataVolume(class *v1alpha1.SandboxClassSpec, index int, at *field.Path) field.ErrorList {
	volume := class.Volumes[index]
	errs := validateMountPath(volume.MountPath, at.Child("mountPath"))
	if why := class.VolumeConflict(volume); why != "" && len(errs) == 0 {
		errs = append(errs, field.Invalid(at.Child("mountPath"), volume.MountPath, why))
	}
	errs = append(errs, validateVolumeSource(volume, class.Volumes[:index], at)...)
	if class.Filesystem == nil {
		return errs
	}
	if volume.Writable() && class.Filesystem.Workspace != nil {
		errs = append(errs, field.Forbidden(at.Child("access"), "cannot be ReadWrite beside filesystem.workspace, for "+
			"which Kubernetes changes the group of all files in writable volumes: make it ReadOnly, or drop the workspace"))
	}
	inPod := v1alpha1.DataVolumePrefix + volume.Name
	if slices.ContainsFunc(class.Filesystem.Scratch, func(v v1alpha1.ScratchVolume) bool { return v.Name == inPod }) {
		errs = append(errs, field.Invalid(at.Child("name"), volume.Name,
			"would have the same name in the pod as the scratch volume "+inPod+": rename one of them"))
	}
	return errs
}

func validateVolumeSource(volume v1alpha1.DataVolume, earlier []v1alpha1.DataVolume, at *field.Path) field.ErrorList {
	claim := volume.PersistentVolumeClaim
	hasClaim := func(other v1alpha1.DataVolume) bool { return other.PersistentVolumeClaim == claim }
	switch {
	case (claim == "") == (volume.Image == ""):
		return field.ErrorList{field.Invalid(at, volume.Name, "must have either persistentVolumeClaim or image")}
	case claim != "" && slices.ContainsFunc(earlier, hasClaim): // the kubelet cannot mount one claim under two names
		return field.ErrorList{field.Duplicate(at.Child("persistentVolumeClaim"), claim)}
	case claim != "":
		return nil
	case volume.Writable():
		return field.ErrorList{field.Forbidden(at.Child("access"), "an image is always read-only: drop access")}
	}
	return validateImageName(volume.Image, at.Child("image"))
}

func validateVolumeMounts(mounts []sandbox.VolumeMount, at *field.Path) (errs field.ErrorList) {
	if len(mounts) > v1alpha1.MaxVolumes {
		return field.ErrorList{field.TooMany(at, len(mounts), v1alpha1.MaxVolumes)}
	}
	accesses := []v1alpha1.MountAccess{v1alpha1.MountReadOnly, v1alpha1.MountReadWrite}
	for i, mount := range mounts {
		at := at.Index(i)
		if slices.ContainsFunc(mounts[:i], func(other sandbox.VolumeMount) bool { return other.Name == mount.Name }) {
			errs = append(errs, field.Duplicate(at.Child("name"), mount.Name))
		}
		errs = append(errs, invalid(at.Child("name"), mount.Name, utilvalidation.IsDNS1123Label(mount.Name))...)
		if mount.Access != "" && !slices.Contains(accesses, v1alpha1.MountAccess(mount.Access)) {
			errs = append(errs, field.NotSupported(at.Child("access"), mount.Access, accesses))
		}
		switch {
		case len(mount.MountPath) > maxMountPathLength:
			errs = append(errs, field.TooLong(at.Child("mountPath"), "", maxMountPathLength))
		case mount.MountPath != "":
			errs = append(errs, validateMountPath(mount.MountPath, at.Child("mountPath"))...)
		}
	}
	return errs
}
