package validation

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/resource"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/patterns"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/units"
)

const (
	maxVariables, maxVariablesSize = 128, 32 << 10
	maxMetadata, maxMetadataSize   = 64, 8 << 10
	maxPort                        = 65535
	maxImageLength                 = 1024
	// maxLinkSeconds is how long a preview's link may work.
	maxLinkSeconds = 24 * 60 * 60
)

// MinCPU and MinSize are the least CPU, and the least memory or disk, that a caller may ask for.
var (
	MinCPU  = resource.MustParse("10m")
	MinSize = resource.MustParse("32Mi")
)

var variableName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_.-]*$`)

func validateSettings(settings *sandbox.SandboxSettings, at *field.Path) field.ErrorList {
	if settings == nil {
		return nil
	}
	errs := slices.Concat(
		validateVariables(settings.Variables, at.Child("variables")),
		validateMetadata(settings.Metadata, at.Child("metadata")),
		validateCPU(settings.CPU, at.Child("cpu")),
		validateSize(settings.Memory, at.Child("memory")),
		validateSize(settings.Disk, at.Child("disk")),
		validateSize(settings.SharedMemory, at.Child("sharedMemory")),
		validateSnapshotName(settings.Snapshot, at.Child("snapshot")),
		validateHostList(settings.Hosts, at.Child("hosts")),
		validateVolumeMounts(settings.Volumes, at.Child("volumes")),
		apivalidation.ValidateNonnegativeField(int64(settings.GPUs), at.Child("gpus")),
		validateProjectName(settings.Project, at.Child("project")),
	)
	switch {
	case len(settings.Image) > maxImageLength:
		errs = append(errs, field.TooLong(at.Child("image"), "", maxImageLength))
	case settings.Image != "":
		errs = append(errs, validateImageName(settings.Image, at.Child("image"))...)
	}
	return errs
}

func validateAllowedSettings(spec *sandbox.SandboxClassSpec, at *field.Path) field.ErrorList {
	allowed := spec.AllowedSettings
	if allowed == nil {
		return nil
	}
	errs := slices.Concat(
		validateCPU(allowed.MaxCPU, at.Child("maxCPU")),
		validateSize(allowed.MaxMemory, at.Child("maxMemory")),
		validateSize(allowed.MaxDisk, at.Child("maxDisk")),
	)
	if spec.ToolServer == nil {
		errs = append(errs, field.Forbidden(at, "needs toolServer: add toolServer: {}, or drop allowedSettings"))
	}
	if allowed.Groups {
		errs = append(errs, validateGroupsAllowed(spec, at.Child("groups"))...)
	}
	for i, pattern := range allowed.Images {
		if _, err := patterns.ParseImage(pattern); err != nil {
			errs = append(errs, field.Invalid(at.Child("images").Index(i), pattern, err.Error()))
		}
	}
	return errs
}

func validateCPU(cpu *resource.Quantity, at *field.Path) field.ErrorList {
	if cpu == nil {
		return nil
	}
	if cpu.Cmp(MinCPU) < 0 {
		return field.ErrorList{field.Invalid(at, cpu.String(), "must be at least 10m, such as 2 or 500m")}
	}
	if err := units.CheckCPU(*cpu); err != nil {
		return field.ErrorList{field.Invalid(at, cpu.String(), err.Error())}
	}
	return nil
}

func validateSize(size *resource.Quantity, at *field.Path) field.ErrorList {
	if size == nil {
		return nil
	}
	if err := units.CheckSize(*size, MinSize); err != nil {
		return field.ErrorList{field.Invalid(at, size.String(), err.Error())}
	}
	return nil
}

// validateVariables never quotes a value, because many are keys. An invalid name is not quoted either: it may be NAME=value.
func validateVariables(variables map[string]string, at *field.Path) field.ErrorList {
	if errs := validateMapSize(variables, maxVariables, maxVariablesSize, at); len(errs) > 0 {
		return errs
	}
	for _, name := range slices.Sorted(maps.Keys(variables)) {
		switch {
		case !variableName.MatchString(name):
			return field.ErrorList{field.Invalid(at, field.OmitValueType{},
				"each name must begin with a letter or '_', and have only letters, digits, '_', '.' and '-'")}
		case slices.Contains(proxyVariables, strings.ToUpper(name)):
			return field.ErrorList{field.Forbidden(at.Key(name), "belongs to the sandbox's egress proxy: drop it, and bind a Connection")}
		case strings.Contains(variables[name], "\x00"):
			return field.ErrorList{field.Invalid(at.Key(name), field.OmitValueType{}, "must not contain a zero byte: encode it, for example in base64")}
		}
	}
	return nil
}

func validateMetadata(metadata map[string]string, at *field.Path) field.ErrorList {
	if _, unnamed := metadata[""]; unnamed {
		return field.ErrorList{field.Invalid(at, field.OmitValueType{}, "a key is empty: give every entry a name")}
	}
	return validateMapSize(metadata, maxMetadata, maxMetadataSize, at)
}

func validateMapSize(entries map[string]string, maxEntries, maxSize int, at *field.Path) field.ErrorList {
	if len(entries) > maxEntries {
		return field.ErrorList{field.TooMany(at, len(entries), maxEntries)}
	}
	size := 0
	for key, value := range entries {
		size += len(key) + len(value)
	}
	if size > maxSize {
		return field.ErrorList{field.Invalid(at, field.OmitValueType{},
			fmt.Sprintf("has %d bytes, but the limit is %d KiB in total: write larger values to a file in the sandbox", size, maxSize>>10))}
	}
	return nil
}

func validateLifetime(keepUntil, endAt *metav1.Time, at *field.Path) field.ErrorList {
	var errs field.ErrorList
	if keepUntil != nil {
		errs = append(errs, validateTime(keepUntil.Time, at.Child("keepUntil"))...)
	}
	if endAt != nil {
		errs = append(errs, validateTime(endAt.Time, at.Child("endAt"))...)
	}
	return errs
}

// ValidateSandboxTouch checks the body of a touch.
func ValidateSandboxTouch(touch *sandbox.SandboxTouch) field.ErrorList {
	spec, at := &touch.Spec, field.NewPath("spec")
	errs := validateLifetime(spec.KeepUntil, spec.EndAt, at)
	if spec.Suspend && (spec.KeepUntil != nil || spec.EndAt != nil || spec.FindPod || spec.Link != nil) {
		errs = append(errs, field.Forbidden(at.Child("suspend"), "cannot be combined with keepUntil, endAt, findPod or link: send it alone"))
	}
	if spec.Link != nil {
		errs = append(errs, ValidatePreviewLink(v1alpha1.PreviewLinkRequest(*spec.Link), at.Child("link"))...)
	}
	return errs
}

// ValidatePreviewLink checks the request for a link.
func ValidatePreviewLink(link v1alpha1.PreviewLinkRequest, at *field.Path) field.ErrorList {
	var errs field.ErrorList
	if link.Port < 1 || link.Port > maxPort {
		errs = append(errs, field.Invalid(at.Child("port"), link.Port, "must be between 1 and 65535"))
	}
	if v1alpha1.IsE2BPort(link.Port) {
		errs = append(errs, field.Invalid(at.Child("port"), link.Port, "is reserved for E2B's SDKs: use another port"))
	}
	if link.ExpirationSeconds < 0 || link.ExpirationSeconds > maxLinkSeconds {
		errs = append(errs, field.Invalid(at.Child("expirationSeconds"), link.ExpirationSeconds, "must be between 1 and 86400, which is a day"))
	}
	return errs
}

// ValidateSandboxSearch checks the body of a search.
func ValidateSandboxSearch(search *sandbox.SandboxSearch) field.ErrorList {
	spec, at := &search.Spec, field.NewPath("spec")
	errs := validateRuntimeName(spec.AgentRuntime, at.Child("agentRuntime"))
	errs = append(errs, validateLabelValue(spec.SessionID, at.Child("sessionID"))...)
	errs = append(errs, validateMetadata(spec.Metadata, at.Child("metadata"))...)
	states := []v1alpha1.SandboxState{v1alpha1.StateStarting, v1alpha1.StateRunning, v1alpha1.StateSuspended}
	if i := slices.IndexFunc(spec.States, func(s sandbox.SandboxState) bool { return !slices.Contains(states, v1alpha1.SandboxState(s)) }); i >= 0 {
		errs = append(errs, field.NotSupported(at.Child("states").Index(i), spec.States[i], states))
	}
	return append(errs, validatePageSize(spec.Limit, at.Child("limit"))...)
}

func validatePageSize(limit int32, at *field.Path) field.ErrorList {
	if limit < 0 || limit > v1alpha1.MaxSearchLimit {
		return field.ErrorList{field.Invalid(at, limit, "must be between 1 and 100: get further pages with continue")}
	}
	return nil
}
