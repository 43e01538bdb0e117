package validation

import (
	"maps"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	utilvalidation "k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/units"
)

// No container starts with a smaller limit than smallestLimit. Other sizes may be tiny on purpose, but not less than onePage.
var smallestLimit, onePage = resource.MustParse("1Mi"), resource.MustParse("4Ki")

func validateFilesystem(fs *sandbox.Filesystem, at *field.Path) field.ErrorList {
	if fs == nil {
		return nil
	}
	var errs field.ErrorList
	workspace := ""
	if fs.Workspace != nil {
		errs = append(errs, validateMountPath(fs.Workspace.MountPath, at.Child("workspace", "mountPath"))...)
		workspace = path.Clean(fs.Workspace.MountPath)
	}
	mounted := map[string]bool{}
	for i, v := range fs.Scratch {
		volume := at.Child("scratch").Index(i)
		if v.Name == v1alpha1.ReservedScratchName {
			errs = append(errs, field.Invalid(volume.Child("name"), v.Name, "is reserved for the sandbox's volume at /tmp: choose another name"))
		}
		if v.Name == v1alpha1.WorkspaceVolumeName && fs.Workspace != nil {
			errs = append(errs, field.Invalid(volume.Child("name"), v.Name, "is reserved for the workspace volume: choose another name"))
		}
		mountPath, clean := volume.Child("mountPath"), path.Clean(v.MountPath)
		if bad := validateMountPath(v.MountPath, mountPath); len(bad) > 0 {
			errs = append(errs, bad...)
		} else if mounted[clean] {
			errs = append(errs, field.Duplicate(mountPath, v.MountPath))
		} else {
			mounted[clean] = true
			if workspace != "" && within(workspace, clean) {
				errs = append(errs, field.Invalid(mountPath, v.MountPath, "would hide the workspace at "+workspace+": choose a path beside or below it"))
			}
		}
		if v.SizeLimit.Sign() <= 0 {
			errs = append(errs, field.Invalid(volume.Child("sizeLimit"), v.SizeLimit.String(), "is required and must be positive, for example 1Gi"))
		} else if err := units.CheckSize(v.SizeLimit, onePage); err != nil {
			errs = append(errs, field.Invalid(volume.Child("sizeLimit"), v.SizeLimit.String(), err.Error()))
		}
	}
	return errs
}

// within says whether a clean path is this folder or inside it.
func within(p, folder string) bool { return p == folder || strings.HasPrefix(p, folder+"/") }

func validateMountPath(p string, at *field.Path) field.ErrorList {
	switch {
	case p == "":
		return field.ErrorList{field.Required(at, "name the path in the container, for example /workspace")}
	case !path.IsAbs(p), path.Clean(p) == "/", strings.Contains(p, ":"), isUnsafe(p):
		return field.ErrorList{field.Invalid(at, p, "must be an absolute path below /, without .., : or control characters")}
	}
	return nil
}

func validateStateFile(fs *sandbox.Filesystem, p string, at *field.Path) field.ErrorList {
	if p == "" {
		return nil // nothing is fetched
	}
	isUnder := func(v sandbox.ScratchVolume) bool {
		file, folder := path.Clean(p), path.Clean(v.MountPath)
		return file != folder && within(file, folder)
	}
	if !path.IsAbs(p) || isUnsafe(p) || strings.HasSuffix(p, "/") || fs == nil || !slices.ContainsFunc(fs.Scratch, isUnder) {
		return field.ErrorList{field.Invalid(at, p, "must be the absolute path of a file under one of filesystem.scratch's mount paths, without ..")}
	}
	return nil
}

func validateResources(spec *sandbox.SandboxClassSpec, at *field.Path) field.ErrorList {
	limits, requests := spec.Resources.Limits, spec.Resources.Requests
	errs := validateQuantities(limits, smallestLimit, at.Child("limits"))
	if !spec.Trusted {
		for _, name := range []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory} {
			if limit := limits[name]; limit.IsZero() { // to Kubernetes, 0 means no limit
				errs = append(errs, field.Required(at.Child("limits").Key(string(name)),
					"the pod runs agent-directed code: limit both cpu and memory, or set trusted for first-party code under a LimitRange"))
			}
		}
	}
	errs = append(errs, validateQuantities(requests, onePage, at.Child("requests"))...)
	for _, name := range slices.Sorted(maps.Keys(requests)) {
		request := requests[name]
		if limit, set := limits[name]; set && request.Cmp(limit) > 0 && limit.Sign() >= 0 {
			errs = append(errs, field.Invalid(at.Child("requests").Key(string(name)), request.String(), "must not be above the limit "+limit.String()))
		}
	}
	if len(spec.Resources.Claims) > 0 {
		errs = append(errs, field.Forbidden(at.Child("claims"), "a sandbox has no resource claims: drop it"))
	}
	return errs
}

func validateQuantities(list corev1.ResourceList, minimumSize resource.Quantity, at *field.Path) field.ErrorList {
	var errs field.ErrorList
	for _, name := range slices.Sorted(maps.Keys(list)) {
		q := list[name]
		if !isContainerResource(name) {
			errs = append(errs, field.Invalid(at.Key(string(name)), string(name), "must be cpu, memory, ephemeral-storage, hugepages-<size>, or an extended resource, for example example.com/gpu"))
		} else if q.Sign() < 0 {
			errs = append(errs, field.Invalid(at.Key(string(name)), q.String(), "must not be negative"))
		} else if err := checkMagnitude(name, q, minimumSize); err != nil {
			errs = append(errs, field.Invalid(at.Key(string(name)), q.String(), err.Error()))
		}
	}
	return errs
}

// checkMagnitude rejects a quantity whose unit must be a typo.
func checkMagnitude(name corev1.ResourceName, q, minimumSize resource.Quantity) error {
	switch {
	case name == corev1.ResourceCPU:
		return units.CheckCPU(q)
	case !q.IsZero() && (name == corev1.ResourceMemory || name == corev1.ResourceEphemeralStorage):
		return units.CheckSize(q, minimumSize)
	}
	return nil
}

// isContainerResource says whether a container can request this resource: one of Kubernetes' own, or one whose name has a domain.
func isContainerResource(name corev1.ResourceName) bool {
	if slices.Contains([]corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory, corev1.ResourceEphemeralStorage}, name) {
		return true
	}
	if !strings.HasPrefix(string(name), corev1.ResourceHugePagesPrefix) && !strings.Contains(string(name), "/") {
		return false
	}
	return len(utilvalidation.IsQualifiedName(string(name))) == 0
}
