package validation

import (
	"path"
	"regexp"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

const (
	// maxUID is the highest ID that a pod's user namespace maps.
	maxUID = 65535

	minOutputBytes, maxOutputBytes = 1 << 10, 1 << 20
	maxTimeoutSeconds              = 3600
)

var (
	userName  = regexp.MustCompile(`^[a-z_][a-z0-9_-]*$`)
	shellName = regexp.MustCompile(`^([\w.+-]+|(/[\w.+-]+)+)$`)
)

func validateUser(spec *sandbox.SandboxClassSpec, at *field.Path) field.ErrorList {
	if spec.User == nil {
		return nil
	}
	name := spec.User.Name
	uid := (&v1alpha1.SandboxClassSpec{User: (*v1alpha1.ClassUser)(spec.User)}).UID()
	var err *field.Error
	switch {
	case name != "" && !userName.MatchString(name):
		err = field.Invalid(at.Child("name"), name, "must be lower-case letters, digits, '_' and '-', and begin with a letter or '_', for example agent")
	case uid < 0 || uid > maxUID:
		err = field.Invalid(at.Child("uid"), uid, "must be between 0 and 65535")
	case name != "" && (name == v1alpha1.RootUser) != (uid == 0):
		err = field.Invalid(at.Child("uid"), uid, "must be 0 if the name is root, and must not be 0 for any other name: drop the name or the uid")
	case spec.User.Sudo && !spec.FullRoot:
		err = field.Forbidden(at.Child("sudo"), "works only in a class with fullRoot: set that, or drop sudo")
	case uid != v1alpha1.DefaultUID && hasWorkspace(spec):
		err = field.Invalid(at.Child("uid"), uid, "must be 65532 with filesystem.workspace, because that user promotes and removes its files: "+
			"set only a name other than root, or use a class without a workspace")
	case name != "" && uid != 0 && spec.ToolServer == nil:
		err = field.Forbidden(at.Child("name"), "only a class with toolServer can add a user to its image: set only the uid")
	default:
		return nil
	}
	return field.ErrorList{err}
}

func validateFullRoot(spec *sandbox.SandboxClassSpec, at *field.Path) field.ErrorList {
	if spec.Evaluations && !spec.FullRoot {
		return field.ErrorList{field.Required(at.Child("fullRoot"), "evaluations needs it: set it, or drop evaluations")}
	}
	if !spec.FullRoot {
		return nil
	}
	var errs field.ErrorList
	if spec.ToolServer == nil {
		errs = append(errs, field.Required(at.Child("toolServer"), "fullRoot needs it: add toolServer: {}, or drop fullRoot"))
	}
	forbid := func(set bool, path *field.Path, why string) {
		if set {
			errs = append(errs, field.Forbidden(path, "cannot be combined with fullRoot, because "+why+": drop one of the two"))
		}
	}
	filesystem := at.Child("filesystem")
	forbid(hasWorkspace(spec), filesystem.Child("workspace"), "root could write files of any owner to the shared volume")
	forbid(spec.Filesystem != nil && spec.Filesystem.ReadOnlyRoot, filesystem.Child("readOnlyRoot"),
		"root could neither install packages nor add users")
	forbid(spec.Enrolment != nil, at.Child("enrolment"), "an enrolment runs no commands")
	forbid(v1alpha1.UserNamespaceMode(spec.UserNamespace) == v1alpha1.UserNamespaceNever, at.Child("userNamespace"),
		"Never would leave root without a user namespace")
	return errs
}

func validateTransparentNetwork(spec *sandbox.SandboxClassSpec, at *field.Path) field.ErrorList {
	if !ptr.Deref(spec.TransparentNetwork, false) || spec.ToolServer != nil {
		return nil
	}
	const remedy = "transparentNetwork needs it: add toolServer: {}, or drop transparentNetwork"
	return field.ErrorList{field.Required(at.Child("toolServer"), remedy)}
}

func validateUserNamespace(spec *sandbox.SandboxClassSpec, at *field.Path) field.ErrorList {
	class := &v1alpha1.SandboxClassSpec{User: (*v1alpha1.ClassUser)(spec.User)}
	if class.RunsAsRoot() && v1alpha1.UserNamespaceMode(spec.UserNamespace) == v1alpha1.UserNamespaceNever {
		return field.ErrorList{field.Invalid(at, spec.UserNamespace,
			"a class that runs as root needs a user namespace: remove either userNamespace or user from the class")}
	}
	return nil
}

// ValidateWorkingDir checks a class's workingDir, which may be empty.
func ValidateWorkingDir(dir string, at *field.Path) field.ErrorList {
	switch {
	case dir == "":
		return nil
	case !path.IsAbs(dir), isUnsafe(dir):
		return field.ErrorList{field.Invalid(at, dir, "must be an absolute path such as /testbed, without .. or control characters")}
	case strings.HasPrefix(path.Clean(dir)+"/", v1alpha1.ToolsPath+"/"):
		return field.ErrorList{field.Invalid(at, dir, "is reserved for the tool server and for Connections: choose another")}
	}
	return nil
}

func validateToolServer(spec *sandbox.SandboxClassSpec, at *field.Path) field.ErrorList {
	var errs field.ErrorList
	if len(spec.Args) > 0 {
		errs = append(errs, field.Forbidden(at.Child("args"), "cannot be set with toolServer, which runs instead of the image's own program: drop one of the two"))
	}
	tools, at := spec.ToolServer, at.Child("toolServer")
	if tools.Port != "" {
		errs = append(errs, validatePortName(spec, tools.Port, at.Child("port"))...)
	}
	if tools.Shell != "" && !shellName.MatchString(tools.Shell) {
		errs = append(errs, field.Invalid(at.Child("shell"), tools.Shell, "must be a program's name or absolute path without arguments, such as bash"))
	}
	if size := tools.MaxOutputBytes; size != 0 && (size < minOutputBytes || size > maxOutputBytes) {
		errs = append(errs, field.Invalid(at.Child("maxOutputBytes"), size, "must be between 1024 and 1048576, such as 32768"))
	}
	if seconds := tools.DefaultTimeoutSeconds; seconds < 0 || seconds > maxTimeoutSeconds {
		errs = append(errs, field.Invalid(at.Child("defaultTimeoutSeconds"), seconds, "must be between 1 and 3600, such as 50"))
	}
	return errs
}
