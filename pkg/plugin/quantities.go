package plugin

import (
	"fmt"

	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/altairalabs/omnia-sandboxes/apis/units"
)

// smallestSize is small enough for any purpose, and catches a size without its unit.
var smallestSize = resource.MustParse("1Mi")

func parseSize(flag, value string, least resource.Quantity) (*resource.Quantity, error) {
	size, err := units.ParseSize(value, least)
	if err != nil {
		return nil, fmt.Errorf("%s is %q, which %w", flag, value, err)
	}
	return &size, nil
}

func checkSize(flag, value string, least resource.Quantity) error {
	_, err := parseSize(flag, value, least)
	return err
}

func parseCPU(flag, value string, least resource.Quantity) (*resource.Quantity, error) {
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

// exceeds compares two quantities that are known to be valid.
func exceeds(amount, limit string) bool {
	parsed := resource.MustParse(amount)
	return parsed.Cmp(resource.MustParse(limit)) > 0
}
