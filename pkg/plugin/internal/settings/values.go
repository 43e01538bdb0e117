package settings

import (
	"fmt"

	"github.com/distribution/reference"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/altairalabs/omnia-sandboxes/apis/units"
)

// CheckImage validates the value of --image.
func CheckImage(image string) error {
	if _, err := reference.ParseNormalizedNamed(image); err != nil {
		return fmt.Errorf("--image is %q: %w: write a name such as python:3.13-slim", image, err)
	}
	return nil
}

func parseSize(flag, value string, least resource.Quantity) (*resource.Quantity, error) {
	size, err := units.ParseSize(value, least)
	if err != nil {
		return nil, fmt.Errorf("%s is %q, which %w", flag, value, err)
	}
	return &size, nil
}

// CheckSize validates the value of a flag for memory or disk.
func CheckSize(flag, value string, least resource.Quantity) error {
	_, err := parseSize(flag, value, least)
	return err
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
