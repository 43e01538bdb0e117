package validation

import (
	_ "crypto/sha256" // for digests in image names
	_ "crypto/sha512"
	"path"
	"slices"
	"strings"

	"github.com/distribution/reference"
	corev1 "k8s.io/api/core/v1"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	metav1validation "k8s.io/apimachinery/pkg/apis/meta/v1/validation"
	utilvalidation "k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// proxyVariables are set for the claim's egress proxy. A class may not set them, whether in upper or in lower case.
var proxyVariables = []string{"HTTP_PROXY", "HTTPS_PROXY", "NO_PROXY", "ALL_PROXY", "FTP_PROXY"}

// ValidateSandboxClass checks a new class of either kind.
func ValidateSandboxClass(meta *metav1.ObjectMeta, spec *sandbox.SandboxClassSpec, namespaced bool) field.ErrorList {
	errs := validateMeta(meta, namespaced, apivalidation.NameIsDNSSubdomain)
	return append(errs, validateClassSpec(spec, field.NewPath("spec"))...)
}

// ValidateSandboxClassUpdate checks a changed class. Errors that the stored class has too are ignored: it was valid when it was written, and
// it must still be possible to change it, for example to remove a finalizer.
func ValidateSandboxClassUpdate(meta, oldMeta *metav1.ObjectMeta, spec, old *sandbox.SandboxClassSpec) field.ErrorList {
	errs := validateMetaUpdate(meta, oldMeta)
	at := field.NewPath("spec")
	errs = append(errs, NewErrors(validateClassSpec(old, at), validateClassSpec(spec, at))...)
	if !slices.Equal(spec.Ports, old.Ports) {
		errs = append(errs, field.Forbidden(at.Child("ports"), "are immutable, because live claims depend on them: create a new class"))
	}
	if hasWorkspace(spec) != hasWorkspace(old) {
		errs = append(errs, field.Forbidden(at.Child("filesystem", "workspace"), "may not be added or removed, because live claims depend on it: create a new class"))
	}
	return errs
}

// ValidateNamespaceSelector checks a ClusterSandboxClass's namespaceSelector. Errors that the stored one has too are ignored; old is nil for a
// new class.
func ValidateNamespaceSelector(selector, old *metav1.LabelSelector) field.ErrorList {
	at := field.NewPath("spec", "namespaceSelector")
	return NewErrors(validateSelector(old, at), validateSelector(selector, at))
}

func validateSelector(selector *metav1.LabelSelector, at *field.Path) field.ErrorList {
	if selector == nil {
		return nil
	}
	// apimachinery's error for an unknown operator does not say which ones there are.
	options := metav1validation.LabelSelectorValidationOptions{AllowUnknownOperatorInRequirement: true}
	errs := metav1validation.ValidateLabelSelector(selector, options, at)
	operators := []metav1.LabelSelectorOperator{
		metav1.LabelSelectorOpIn, metav1.LabelSelectorOpNotIn, metav1.LabelSelectorOpExists, metav1.LabelSelectorOpDoesNotExist}
	for i, e := range selector.MatchExpressions {
		if !slices.Contains(operators, e.Operator) {
			errs = append(errs, field.NotSupported(at.Child("matchExpressions").Index(i).Child("operator"), e.Operator, operators))
		}
	}
	return sorted(errs)
}

// NewErrors returns the errors that the stored object does not have, so that stricter rules never reject a value that is unchanged.
func NewErrors(stored, errs field.ErrorList) field.ErrorList {
	return slices.DeleteFunc(errs, func(err *field.Error) bool {
		return slices.ContainsFunc(stored, func(s *field.Error) bool { return s.Error() == err.Error() })
	})
}

func hasWorkspace(spec *sandbox.SandboxClassSpec) bool {
	return spec.Filesystem != nil && spec.Filesystem.Workspace != nil
}

func validateClassSpec(spec *sandbox.SandboxClassSpec, at *field.Path) field.ErrorList {
	errs := validateImage(spec, at)
	errs = append(errs, validateEnv(spec.Env, at.Child("env"))...)
	errs = append(errs, validateUser(spec, at.Child("user"))...)
	errs = append(errs, validateFullRoot(spec, at)...)
	errs = append(errs, validateTransparentNetwork(spec, at)...)
	errs = append(errs, validateClassSnapshots(spec, at.Child("snapshots"))...)
	errs = append(errs, validateAllowedSettings(spec, at.Child("allowedSettings"))...)
	errs = append(errs, validateUserNamespace(spec, at.Child("userNamespace"))...)
	errs = append(errs, ValidateWorkingDir(spec.WorkingDir, at.Child("workingDir"))...)
	errs = append(errs, validatePorts(spec.Ports, at.Child("ports"))...)
	errs = append(errs, validateReadiness(spec, at.Child("readiness"))...)
	errs = append(errs, validateFilesystem(spec.Filesystem, at.Child("filesystem"))...)
	errs = append(errs, validateDataVolumes(spec, at.Child("volumes"))...)
	errs = append(errs, validateClassGPUs(spec, at)...)
	errs = append(errs, validateClassProjects(spec, at.Child("projects"))...)
	errs = append(errs, validateResources(spec, at.Child("resources"))...)
	errs = append(errs, validatePlacement(spec, at)...)
	errs = append(errs, validatePodMetadata(spec, at)...)
	errs = append(errs, validateClassMounts(spec, at.Child("mounts"))...)
	errs = append(errs, validateClassConnections(spec, at.Child("connections"))...)
	if spec.ToolServer != nil {
		errs = append(errs, validateToolServer(spec, at)...)
	}
	errs = append(errs, validateToolsVolume(spec, at)...)
	errs = append(errs, validateReuse(spec, at.Child("reuse"))...)
	hasSnapshots := ptr.Deref(spec.Snapshots, spec.ToolServer != nil)
	if spec.SuspendIdle && !hasWorkspace(spec) && !hasSnapshots {
		errs = append(errs, field.Forbidden(at.Child("suspendIdle"),
			"no file would survive a suspension: set snapshots to true, add filesystem.workspace or drop suspendIdle"))
	}
	if spec.View != nil {
		errs = append(errs, validatePortName(spec, spec.View.Port, at.Child("view", "port"))...)
	}
	if spec.Enrolment != nil {
		errs = append(errs, validateClassEnrolment(spec, at)...)
	}
	return errs
}

func validateImage(spec *sandbox.SandboxClassSpec, at *field.Path) field.ErrorList {
	errs := validateImageName(spec.Image, at.Child("image"))
	policies := []corev1.PullPolicy{corev1.PullAlways, corev1.PullIfNotPresent, corev1.PullNever}
	if !slices.Contains(policies, spec.ImagePullPolicy) {
		errs = append(errs, field.NotSupported(at.Child("imagePullPolicy"), spec.ImagePullPolicy, policies))
	}
	for i, secret := range spec.ImagePullSecrets {
		errs = append(errs, invalid(at.Child("imagePullSecrets").Index(i).Child("name"), secret.Name, utilvalidation.IsDNS1123Subdomain(secret.Name))...)
	}
	return errs
}

func validateImageName(image string, at *field.Path) field.ErrorList {
	switch trimmed := strings.TrimSpace(image); {
	case trimmed == "":
		return field.ErrorList{field.Required(at, "name the container image")}
	case trimmed != image:
		return field.ErrorList{field.Invalid(at, image, "may not begin or end with white space: drop it")}
	}
	if _, err := reference.ParseNormalizedNamed(image); err != nil { // as the kubelet does
		return field.ErrorList{field.Invalid(at, image, err.Error()+": write a name such as python:3.15-slim")}
	}
	return nil
}

func validateEnv(env []sandbox.EnvVar, at *field.Path) field.ErrorList {
	var errs field.ErrorList
	for i, e := range env {
		name := at.Index(i).Child("name")
		switch {
		case e.Name == "":
			errs = append(errs, field.Required(name, "name the variable"))
		case slices.Contains(proxyVariables, strings.ToUpper(e.Name)):
			errs = append(errs, field.Forbidden(name, e.Name+" belongs to the sandbox's egress proxy: drop it, and bind a Connection"))
		default:
			errs = append(errs, invalid(name, e.Name, utilvalidation.IsEnvVarName(e.Name))...)
		}
	}
	return errs
}

func validatePorts(ports []sandbox.ClassPort, at *field.Path) field.ErrorList {
	if len(ports) == 0 {
		return field.ErrorList{field.Required(at, "name at least one port that the sandbox serves")}
	}
	var errs field.ErrorList
	seen := map[int32]bool{}
	for i, p := range ports {
		if p.Name == "" {
			errs = append(errs, field.Required(at.Index(i).Child("name"), "name the port: the name is its key in a claim's status.addresses"))
		} else {
			errs = append(errs, invalid(at.Index(i).Child("name"), p.Name, utilvalidation.IsValidPortName(p.Name))...)
		}
		if seen[p.Port] {
			errs = append(errs, field.Duplicate(at.Index(i).Child("port"), p.Port))
		}
		seen[p.Port] = true
	}
	return errs
}

// validateToolsVolume refuses volumes that are in the way of the one that the init container fills.
func validateToolsVolume(spec *sandbox.SandboxClassSpec, at *field.Path) field.ErrorList {
	if spec.ToolServer == nil && len(spec.Connections) == 0 {
		return nil
	}
	names, folders := []string{v1alpha1.ToolsVolume}, []string{v1alpha1.ToolsPath}
	if slices.ContainsFunc(spec.Connections, func(c sandbox.ClassConnection) bool { return c.Session != nil }) {
		names, folders = append(names, v1alpha1.IdentityVolume, v1alpha1.SessionVolume), append(folders, "/var/run/omnia", "/run/omnia")
	}
	return validateNotReserved(spec.Filesystem, "is reserved for the tool server and for Connections: choose another", at.Child("filesystem"), names, folders)
}

// validateNotReserved refuses volumes with one of these names, or within one of these folders.
func validateNotReserved(fs *sandbox.Filesystem, message string, at *field.Path, names, folders []string) field.ErrorList {
	if fs == nil {
		return nil
	}
	var errs field.ErrorList
	checkPath := func(mountPath string, of *field.Path) {
		if slices.ContainsFunc(folders, func(folder string) bool { return within(path.Clean(mountPath), folder) }) {
			errs = append(errs, field.Invalid(of.Child("mountPath"), mountPath, message))
		}
	}
	if fs.Workspace != nil {
		checkPath(fs.Workspace.MountPath, at.Child("workspace"))
	}
	for i, v := range fs.Scratch {
		volume := at.Child("scratch").Index(i)
		checkPath(v.MountPath, volume)
		if slices.Contains(names, v.Name) {
			errs = append(errs, field.Invalid(volume.Child("name"), v.Name, message))
		}
	}
	return errs
}

func validateReadiness(spec *sandbox.SandboxClassSpec, at *field.Path) field.ErrorList {
	r := spec.Readiness
	if r == nil {
		return nil
	}
	var errs field.ErrorList
	if r.Port != "" {
		errs = append(errs, validatePortName(spec, r.Port, at.Child("port"))...)
	}
	if r.HTTPGet != nil && (!strings.HasPrefix(r.HTTPGet.Path, "/") || isUnsafe(r.HTTPGet.Path)) {
		errs = append(errs, field.Invalid(at.Child("httpGet", "path"), r.HTTPGet.Path, "must begin with /, for example /healthz, without .. or control characters"))
	}
	return errs
}

func validateClassMounts(spec *sandbox.SandboxClassSpec, at *field.Path) field.ErrorList {
	beyondScratch := func(m sandbox.ClassMount) bool { return m.Role != sandbox.MountRoleScratch }
	if !hasWorkspace(spec) && slices.ContainsFunc(spec.Mounts, beyondScratch) {
		return field.ErrorList{field.Forbidden(at, "a class without filesystem.workspace has nowhere to mount: add the workspace or drop mounts")}
	}
	var errs field.ErrorList
	for i, m := range spec.Mounts {
		if m.Role == sandbox.MountRoleSession {
			errs = append(errs, field.Invalid(at.Index(i).Child("role"), m.Role, "must not be listed, because a class that allows scratch also allows session: drop it"))
		}
	}
	return errs
}

func validateClassConnections(spec *sandbox.SandboxClassSpec, at *field.Path) field.ErrorList {
	var errs field.ErrorList
	for i, c := range spec.Connections {
		if c.Role == "" {
			errs = append(errs, field.Required(at.Index(i).Child("role"), "name the role that the class offers"))
		}
		if c.Session != nil {
			session := at.Index(i).Child("session")
			errs = append(errs, validateStateFile(spec.Filesystem, c.Session.StateFile, session.Child("stateFile"))...)
			errs = append(errs, validateTemplates(c.Session.Args, sessionFields, session.Child("args"))...)
		}
	}
	return errs
}

// validateClassEnrolment requires what every enrolment needs, so that no claim of the class fails because of it.
func validateClassEnrolment(spec *sandbox.SandboxClassSpec, at *field.Path) field.ErrorList {
	var errs field.ErrorList
	if spec.View == nil {
		errs = append(errs, field.Required(at.Child("view"), "an enrolment needs the sandbox's live view: name the port that serves it, or drop enrolment"))
	}
	if !slices.ContainsFunc(spec.Connections, func(c sandbox.ClassConnection) bool { return c.Session != nil }) {
		errs = append(errs, field.Required(at.Child("connections"),
			"an enrolment needs a Connection role that has session set (session: {} is enough): add one, or drop enrolment"))
	}
	if hasWorkspace(spec) {
		errs = append(errs, field.Forbidden(at.Child("filesystem", "workspace"), "an enrolment has no workspace: use a separate class for enrolments"))
	}
	return append(errs, validateTemplates(spec.Enrolment.Args, enrolmentFields, at.Child("enrolment", "args"))...)
}

// validatePortName checks that the class has a port of this name. If it has no ports at all, that is the only error.
func validatePortName(spec *sandbox.SandboxClassSpec, name string, at *field.Path) field.ErrorList {
	var names []string
	for _, p := range spec.Ports {
		names = append(names, p.Name)
	}
	if len(names) == 0 || slices.Contains(names, name) {
		return nil
	}
	return field.ErrorList{field.NotSupported(at, name, names)}
}
