package setup

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/spf13/pflag"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/patterns"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/settings"
)

// The maximums that --images brings with it. They fit the tasks of common evaluations.
const (
	defaultMaxCPU    = "4"
	defaultMaxMemory = "8Gi"
	defaultMaxDisk   = "20Gi"
)

// The most that a class may have.
const (
	maxPatterns = 64
	maxGPUs     = 64
)

// requestedCPU is what a sandbox requests by default, and so the least that its limit may be.
var requestedCPU = resource.MustParse("50m")

// allowedSettings are the flags of init that become the class's allowedSettings. An empty maximum is left out.
type allowedSettings struct {
	Images                     []string
	MaxCPU, MaxMemory, MaxDisk string
	Groups                     bool
	// MaxGPUs and GPUResource become the class's gpus.
	MaxGPUs     int
	GPUResource string
}

func (a *allowedSettings) addFlags(flags *pflag.FlagSet) {
	const withImages = ". With --images it defaults to "
	flags.StringSliceVar(&a.Images, "images", nil,
		"Let a caller choose any image that matches one of these `PATTERNS`, "+
			"separated by commas, such as registry.example.com/team-a/*")
	flags.StringVar(&a.MaxCPU, "max-cpu", "", "The most CPUs that a caller may ask for"+withImages+defaultMaxCPU)
	flags.StringVar(&a.MaxMemory, "max-memory", "",
		"The most memory that a caller may ask for"+withImages+defaultMaxMemory)
	flags.StringVar(&a.MaxDisk, "max-disk", "", "The most disk that a caller may ask for"+withImages+defaultMaxDisk)
	flags.IntVar(&a.MaxGPUs, "max-gpus", 0, "The most GPUs that a caller may ask for")
	flags.StringVar(&a.GPUResource, "gpu-resource", "nvidia.com/gpu",
		"The extended resource that is a GPU on the nodes. It needs --max-gpus")
	flags.BoolVar(&a.Groups, "groups", false, "Let a caller create groups of sandboxes that reach each other, such as "+
		"an application and its database. It implies --full-root and --gateway-only")
}

func (a *allowedSettings) check(flags *pflag.FlagSet) error {
	if flags.Changed("images") && len(a.Images) == 0 {
		return errors.New("--images is empty: give patterns such as registry.example.com/team-a/*, or leave it out")
	}
	if len(a.Images) > maxPatterns {
		return fmt.Errorf("--images has %d patterns, and a class may have %d: "+
			"cover several images with one that ends in *",
			len(a.Images), maxPatterns)
	}
	for _, pattern := range a.Images {
		if _, err := patterns.ParseImage(pattern); err != nil {
			return fmt.Errorf("--images has the pattern %q: %w", pattern, err)
		}
	}
	var cpuErr, memoryErr, diskErr error
	if flags.Changed("max-cpu") {
		_, cpuErr = settings.ParseCPU("--max-cpu", a.MaxCPU, requestedCPU)
	}
	if flags.Changed("max-memory") {
		memoryErr = settings.CheckSize("--max-memory", a.MaxMemory, requestedMemory)
	}
	if flags.Changed("max-disk") {
		diskErr = settings.CheckSize("--max-disk", a.MaxDisk, validation.MinSize)
	}
	return cmp.Or(cpuErr, memoryErr, diskErr, a.checkGPUs(flags))
}

func (a *allowedSettings) checkGPUs(flags *pflag.FlagSet) error {
	if a.MaxGPUs < 0 || a.MaxGPUs > maxGPUs {
		return fmt.Errorf("--max-gpus is %d: give a number from 1 to %d, or 0 for none", a.MaxGPUs, maxGPUs)
	}
	if a.MaxGPUs == 0 && flags.Changed("gpu-resource") {
		return errors.New("--gpu-resource needs --max-gpus: say how many a sandbox may have")
	}
	return validation.ValidateGPUResource(corev1.ResourceName(a.GPUResource), field.NewPath("--gpu-resource")).ToAggregate()
}

// completeGroups sets what --groups implies.
func (o *initOptions) completeGroups(flags *pflag.FlagSet) error {
	switch {
	case !o.Allowed.Groups:
		return nil
	case o.Root, o.Project != "", !o.FullRoot && flags.Changed("full-root"):
		return errors.New("--groups needs --full-root: leave out --root, --project and --full-root=false")
	case !o.GatewayOnly && flags.Changed("gateway-only"):
		return errors.New("--groups needs --gateway-only: leave out --gateway-only=false")
	}
	o.FullRoot = true
	o.GatewayOnly = true
	return nil
}

// MaxMembers returns the limit of a session that may have a group.
func (*initOptions) MaxMembers() int { return v1alpha1.MaxGroupMembers }

// completeAllowed checks the patterns and the maximums, and keeps the class's own size within the latter. Otherwise a
// caller would get more by asking for nothing. Where the two disagree, a default yields to a flag.
func (o *initOptions) completeAllowed(flags *pflag.FlagSet) error {
	if err := o.Allowed.check(flags); err != nil {
		return err
	}
	for _, size := range []struct {
		flag         string
		own, maximum *string
		defaultMax   string
	}{
		{"cpu", &o.CPU, &o.Allowed.MaxCPU, defaultMaxCPU},
		{"memory", &o.Memory, &o.Allowed.MaxMemory, defaultMaxMemory},
		{"disk", &o.Disk, &o.Allowed.MaxDisk, defaultMaxDisk},
	} {
		if len(o.Allowed.Images) > 0 {
			*size.maximum = cmp.Or(*size.maximum, size.defaultMax)
		}
		switch {
		case *size.maximum == "" || !exceeds(*size.own, *size.maximum):
		case !flags.Changed(size.flag):
			*size.own = *size.maximum
		case !flags.Changed("max-" + size.flag):
			*size.maximum = *size.own
		default:
			return fmt.Errorf("--%s is %s, which is more than --max-%[1]s of %[3]s: lower the one, or raise the other",
				size.flag, *size.own, *size.maximum)
		}
	}
	return nil
}

// completeCPURequest checks the request against the limit, which completeAllowed has settled.
func (o *initOptions) completeCPURequest(flags *pflag.FlagSet) error {
	if !flags.Changed("cpu-request") && exceeds(o.CPURequest, o.CPU) {
		o.CPURequest = o.CPU
	}
	request, err := settings.ParseCPU("--cpu-request", o.CPURequest, requestedCPU)
	if err != nil {
		return err
	}
	if exceeds(request.String(), o.CPU) {
		return fmt.Errorf("--cpu-request is %s, which is more than the class's CPU limit of %s: ask for less",
			o.CPURequest, o.CPU)
	}
	o.CPURequest = request.String()
	return nil
}

// exceeds compares two quantities that are known to be valid.
func exceeds(amount, limit string) bool {
	parsed := resource.MustParse(amount)
	return parsed.Cmp(resource.MustParse(limit)) > 0
}
