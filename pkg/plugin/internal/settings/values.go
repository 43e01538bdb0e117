package settings

import (
	"fmt"
	"regexp"

	"github.com/distribution/reference"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/units"
)

// CheckImage validates the value of --image.
func CheckImage(image string) error {
	if _, err := reference.ParseNormalizedNamed(image); err != nil {
		return fmt.Errorf("--image is %q: %w: write a name such as python:3.15-slim", image, err)
	}
	return nil
}

var (
	volumePattern = regexp.MustCompile(`^([a-z0-9](?:[a-z0-9-]{0,56}[a-z0-9])?)(?::(/[^:]*))?(?::(ro|rw))?$`)
	accesses      = map[string]v1alpha1.MountAccess{"ro": v1alpha1.MountReadOnly, "rw": v1alpha1.MountReadWrite}
)

// ParseVolume parses NAME[:PATH][:ro|rw].
func ParseVolume(flag, value string) (v1alpha1.VolumeMount, error) {
	match := volumePattern.FindStringSubmatch(value)
	if match == nil {
		return v1alpha1.VolumeMount{}, fmt.Errorf("%s is %q: write a name of lower-case letters, digits and hyphens, "+
			"and optionally an absolute path and ro or rw, such as data:/mnt/data:ro", flag, value)
	}
	return v1alpha1.VolumeMount{Name: match[1], MountPath: match[2], Access: accesses[match[3]]}, nil
}

// ParseSize parses the value of a flag for memory or disk.
func ParseSize(flag, value string, least resource.Quantity) (*resource.Quantity, error) {
	size, err := units.ParseSize(value, least)
	if err != nil {
		return nil, fmt.Errorf("%s is %q, which %w", flag, value, err)
	}
	return &size, nil
}

// ParseCPU parses the value of a flag for CPUs.
func ParseCPU(flag, value string, least resource.Quantity) (*resource.Quantity, error) {
	cpu, err := units.ParseQuantity(value, true)
	if err == nil {
		err = units.CheckCPU(cpu)
	}
	if err == nil && cpu.Cmp(least) < 0 {
		err = fmt.Errorf("must be at least %s", &least)
	}
	if err != nil {
		return nil, fmt.Errorf("%s is %q, which %w", flag, value, err)
	}
	return &cpu, nil
}
