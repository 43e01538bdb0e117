package sandboxspec

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/patterns"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/datavolumes"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
)

// sizeChoice is a limit that a request has chosen.
type sizeChoice struct {
	resource          corev1.ResourceName
	setting, maxField string // their names in the API
	// largest is zero if the class has none.
	asked, largest resource.Quantity
}

// sizeChoices returns the limits that the settings change. Asking for the class's own changes nothing, so a pool can
// serve such a request.
func sizeChoices(class *v1alpha1.SandboxClassSpec, settings v1alpha1.SandboxSettings) []sizeChoice {
	allowed := ptr.Deref(class.AllowedSettings, v1alpha1.AllowedSettings{})
	var out []sizeChoice
	add := func(name corev1.ResourceName, setting, maxField string, asked, largest *resource.Quantity) {
		if asked != nil && !asked.Equal(class.Resources.Limits[name]) {
			out = append(out, sizeChoice{name, setting, maxField, *asked, ptr.Deref(largest, resource.Quantity{})})
		}
	}
	add(corev1.ResourceCPU, "cpu", "maxCPU", settings.CPU, allowed.MaxCPU)
	add(corev1.ResourceMemory, "memory", "maxMemory", settings.Memory, allowed.MaxMemory)
	add(corev1.ResourceEphemeralStorage, "disk", "maxDisk", settings.Disk, allowed.MaxDisk)
	return out
}

func changesImage(class *v1alpha1.SandboxClassSpec, settings v1alpha1.SandboxSettings) bool {
	return settings.Image != "" && patterns.NormalizeImage(settings.Image) != patterns.NormalizeImage(class.Image)
}

// commandToAllowImage returns a command that lets the class accept the request's image, and the others of its owner.
func commandToAllowImage(request Request, hasPatterns bool) string {
	parts := strings.SplitN(patterns.NormalizeImage(request.Settings.Image), "/", 3)
	pattern := path.Join(parts[:len(parts)-1]...) + "/*"
	object := fmt.Sprintf("sandboxclass %s -n %s", request.ClassRef.Name, request.Namespace)
	if request.ClassRef.Kind == v1alpha1.ClusterSandboxClassKind {
		object = "clustersandboxclass " + request.ClassRef.Name
	}
	patch := `--type=merge -p '{"spec": {"allowedSettings": {"images": [%q]}}}'`
	if hasPatterns {
		patch = `--type=json -p '[{"op": "add", "path": "/spec/allowedSettings/images/-", "value": %q}]'`
	}
	return "kubectl patch " + object + " " + fmt.Sprintf(patch, pattern)
}

// notPermitted returns why a class does not allow the settings of a request; empty if it allows them.
func notPermitted(class *v1alpha1.SandboxClassSpec, request Request) string {
	name := request.ClassRef.Name
	settings := request.Settings
	images := ptr.Deref(class.AllowedSettings, v1alpha1.AllowedSettings{}).Images
	matches := func(text string) bool {
		pattern, err := patterns.ParseImage(text)
		return err == nil && pattern.Matches(settings.Image)
	}
	if changesImage(class, settings) && !slices.ContainsFunc(images, matches) {
		allowed := "no other image than " + class.Image
		if len(images) > 0 {
			allowed = "only " + lifecycle.Clip(strings.Join(images, ", "), 400)
		}
		return fmt.Sprintf("settings.image is %s, but class %s allows %s: add a pattern to its "+
			"allowedSettings.images, as in: %s", patterns.NormalizeImage(settings.Image), name, allowed,
			commandToAllowImage(request, len(images) > 0))
	}
	if settings.SharedMemory != nil && !class.FullRoot {
		return fmt.Sprintf("settings.sharedMemory needs fullRoot, which class %s lacks: leave it out, and give the "+
			"class a scratch volume in memory at %s", name, sharedMemoryPath)
	}
	for _, choice := range sizeChoices(class, settings) {
		switch {
		case choice.largest.IsZero():
			return fmt.Sprintf("settings.%s is %s, but class %s lets no request choose it: leave it out, or set the "+
				"class's allowedSettings.%s", choice.setting, &choice.asked, name, choice.maxField)
		case choice.asked.Cmp(choice.largest) > 0:
			return fmt.Sprintf("settings.%s is %s, but class %s allows at most %s: ask for less, or raise its "+
				"allowedSettings.%s", choice.setting, &choice.asked, name, &choice.largest, choice.maxField)
		}
	}
	why := cmp.Or(datavolumes.NotPermitted(class, name, settings.Volumes), gpusNotPermitted(class, request),
		projectNotPermitted(class, request))
	if why == "" && settings.Group != nil {
		return groupNotPermitted(name, class)
	}
	return why
}

// WithSettings returns the class as a Sandbox with these settings has it. It does not check that they are allowed. The
// result shares memory with the class.
func WithSettings(class *v1alpha1.SandboxClassSpec, settings v1alpha1.SandboxSettings) *v1alpha1.SandboxClassSpec {
	class = WithDefaults(class)
	out := *class
	out.AllowedSettings = nil // it can be large, and a change of it must not outdate a pool's Sandboxes
	out.Reuse = class.Reuse && settings.Group == nil
	if changesImage(class, settings) {
		// A container runtime may resolve a short name to another registry than the one that was matched.
		out.Image = patterns.NormalizeImage(settings.Image)
	}
	// With a list of hosts, the class has gained its egress since the list was checked.
	if (settings.NoNetwork || settings.Hosts.Restricts()) && lifecycle.AllowsEgress(class) {
		out.Egress = nil
	}
	for _, choice := range sizeChoices(class, settings) {
		out.Resources = resized(out.Resources, choice.resource, choice.asked)
		if choice.resource == corev1.ResourceEphemeralStorage {
			out.Filesystem = withScratchLimit(class, choice.asked)
		}
	}
	if class.Evaluations {
		out.Resources = reserved(out.Resources, settings)
	}
	if settings.SharedMemory != nil {
		out.Filesystem = withSharedMemory(out.Filesystem, *settings.SharedMemory)
	}
	out.Volumes = datavolumes.Mounted(class.Volumes, settings.Volumes)
	if class.GPUs != nil && settings.GPUs > 0 {
		giveGPUs(&out, settings.GPUs)
	}
	return &out
}

// leastSharedCPU is the least that a member of a group requests, in millicores, unless its class requests less.
const leastSharedCPU = 50

// reserved returns a copy that requests all of each size that the settings name. The class's CPU request is for one
// sample, so the members of a group share it.
func reserved(of corev1.ResourceRequirements, settings v1alpha1.SandboxSettings) corev1.ResourceRequirements {
	out := *of.DeepCopy()
	if whole := out.Requests.Cpu().MilliValue(); settings.Group != nil && whole > leastSharedCPU {
		share := max(whole/int64(max(len(settings.Group.Members), 1)), leastSharedCPU)
		out.Requests[corev1.ResourceCPU] = *resource.NewMilliQuantity(share, resource.DecimalSI)
	}
	for name, size := range map[corev1.ResourceName]*resource.Quantity{
		corev1.ResourceCPU: settings.CPU, corev1.ResourceMemory: settings.Memory,
		corev1.ResourceEphemeralStorage: settings.Disk,
	} {
		if _, requested := out.Requests[name]; requested && size != nil { // otherwise Kubernetes requests the limit
			out.Requests[name] = *size
		}
	}
	return out
}

const sharedMemoryPath = "/dev/shm"

func withSharedMemory(of *v1alpha1.Filesystem, size resource.Quantity) *v1alpha1.Filesystem {
	out := cmp.Or(of.DeepCopy(), &v1alpha1.Filesystem{})
	out.Scratch = slices.DeleteFunc(out.Scratch, func(volume v1alpha1.ScratchVolume) bool {
		return path.Clean(volume.MountPath) == sharedMemoryPath
	})
	out.Scratch = append(out.Scratch, v1alpha1.ScratchVolume{
		Name: "requested-shm", MountPath: sharedMemoryPath, Medium: v1alpha1.ScratchMediumMemory, SizeLimit: size,
	})
	return out
}

// resized returns a copy with another limit, and a request that is in the same proportion to it.
func resized(of corev1.ResourceRequirements, name corev1.ResourceName, limit resource.Quantity) corev1.ResourceRequirements {
	out := corev1.ResourceRequirements{Limits: corev1.ResourceList{}, Requests: corev1.ResourceList{}}
	maps.Copy(out.Limits, of.Limits)
	maps.Copy(out.Requests, of.Requests)
	out.Limits[name] = limit

	oldLimit := of.Limits[name]
	request, requested := of.Requests[name]
	switch {
	case !oldLimit.IsZero() && !requested:
		return out // Kubernetes requests the whole limit, before and after
	case !oldLimit.IsZero():
		request = portion(limit, request.AsApproximateFloat64()/oldLimit.AsApproximateFloat64(), name)
	}
	if request.Cmp(limit) > 0 {
		request = limit
	}
	out.Requests[name] = request
	return out
}

func portion(of resource.Quantity, share float64, name corev1.ResourceName) resource.Quantity {
	if name == corev1.ResourceCPU {
		return *resource.NewMilliQuantity(int64(math.Round(float64(of.MilliValue())*share)), resource.DecimalSI)
	}
	return *resource.NewQuantity(int64(math.Round(float64(of.Value())*share)), resource.BinarySI)
}

// withScratchLimit lets each scratch volume on disk take the whole disk. The pod's limit still bounds their sum.
func withScratchLimit(class *v1alpha1.SandboxClassSpec, limit resource.Quantity) *v1alpha1.Filesystem {
	out := cmp.Or(class.Filesystem.DeepCopy(), &v1alpha1.Filesystem{})
	for i := range out.Scratch {
		if out.Scratch[i].Medium != v1alpha1.ScratchMediumMemory {
			out.Scratch[i].SizeLimit = limit
		}
	}
	return out
}

// groupNotPermitted is the part of notPermitted that concerns settings.group.
func groupNotPermitted(name string, class *v1alpha1.SandboxClassSpec) string {
	switch {
	case class.AllowedSettings == nil || !class.AllowedSettings.Groups:
		return fmt.Sprintf("class %s does not permit groups: set its allowedSettings.groups, "+
			"or run kubectl sandbox init with --groups", name)
	case class.SuspendIdle:
		return fmt.Sprintf("class %s has suspendIdle, and a group cannot be suspended: use a class without it", name)
	}
	return ""
}
