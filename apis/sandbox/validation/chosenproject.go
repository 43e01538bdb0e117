package validation

import (
	utilvalidation "k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

func validateProjectName(name string, at *field.Path) field.ErrorList {
	if problems := utilvalidation.IsDNS1123Label(name); name != "" && len(problems) > 0 {
		return field.ErrorList{field.Invalid(at, name, problems[0])}
	}
	return nil
}

func validateClassProjects(spec *sandbox.SandboxClassSpec, at *field.Path) field.ErrorList {
	if spec.Projects == nil {
		return nil
	}
	if !hasWorkspace(spec) {
		return field.ErrorList{field.Forbidden(at, "need filesystem.workspace: add that, or drop projects")}
	}
	if errs := validateMountPath(spec.Projects.HomePath, at.Child("homePath")); len(errs) > 0 {
		return errs
	}
	class := &v1alpha1.SandboxClassSpec{}
	if err := v1alpha1.Convert_sandbox_SandboxClassSpec_To_v1alpha1_SandboxClassSpec(spec, class, nil); err != nil {
		return field.ErrorList{field.InternalError(at, err)}
	}
	// The home's path has the same rules as that of a data volume, and those check that they are apart from it.
	class.Projects, class.Volumes = nil, nil
	if why := class.VolumeConflict(v1alpha1.DataVolume{Name: "home", MountPath: spec.Projects.HomePath}); why != "" {
		return field.ErrorList{field.Invalid(at.Child("homePath"), spec.Projects.HomePath, why)}
	}
	return nil
}
