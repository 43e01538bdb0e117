package units

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"k8s.io/apimachinery/pkg/api/resource"
)

const maxQuantityLength = 64

var (
	// A quantity such as 1e-999999999 takes minutes to parse or compare.
	hugeExponent = regexp.MustCompile(`[eE][-+]?0*[1-9]\d\d`)

	misspelledSize = regexp.MustCompile(`(?i)^\s*(\d+(?:[.,]\d+)?)\s*([kmgt])i?b?\s*$`)
	misspelledCPU  = regexp.MustCompile(`(?i)^\s*(\d+(?:[.,]\d+)?)\s*(m|milli)?(v?cpus?|cores?)?\s*$`)

	// maxCPU is beyond any machine, and below 1M and 1Mi.
	maxCPU = resource.MustParse("100k")
)

// ParseQuantity is resource.ParseQuantity with a helpful error. isCPU selects the units that the error suggests.
func ParseQuantity(text string, isCPU bool) (resource.Quantity, error) {
	if len(text) <= maxQuantityLength && !hugeExponent.MatchString(text) {
		if quantity, err := resource.ParseQuantity(text); err == nil {
			return quantity, nil
		}
	}
	decimal := strings.NewReplacer(",", ".")
	if isCPU {
		if part := misspelledCPU.FindStringSubmatch(text); part != nil {
			milli := strings.ToLower(part[2][:min(len(part[2]), 1)])
			return resource.Quantity{}, fmt.Errorf("must be a number of CPUs: did you mean %s%s?", decimal.Replace(part[1]), milli)
		}
		return resource.Quantity{}, errors.New("must be a number of CPUs, such as 2 or 500m")
	}
	if part := misspelledSize.FindStringSubmatch(text); part != nil {
		return resource.Quantity{}, fmt.Errorf("must be a quantity: did you mean %s%si?", decimal.Replace(part[1]), strings.ToUpper(part[2]))
	}
	return resource.Quantity{}, errors.New("must be a quantity, such as 512Mi or 2Gi")
}

// ParseSize parses a number of bytes, and checks it with CheckSize.
func ParseSize(text string, minimum resource.Quantity) (resource.Quantity, error) {
	size, err := ParseQuantity(text, false)
	if err != nil {
		return size, err
	}
	return size, CheckSize(size, minimum)
}

// CheckSize rejects a number of bytes below the minimum. Both 512m and 512 are valid quantities, but nobody means them as a size.
func CheckSize(size, minimum resource.Quantity) error {
	const unitless = 1 << 20 // below this, a plain number was not meant as bytes
	switch bytes, milli := size.Value(), size.MilliValue(); {
	case size.Cmp(minimum) >= 0:
		return nil
	case size.Sign() > 0 && size.Format == resource.DecimalSI && milli%1000 != 0:
		return fmt.Errorf("is less than %s, because m means thousandths of a byte: did you mean %dMi?", &minimum, milli)
	case size.Sign() > 0 && size.Format == resource.DecimalSI && bytes <= 64:
		return fmt.Errorf("is less than %s, because a plain number means bytes: did you mean %dGi?", &minimum, bytes)
	case size.Sign() > 0 && size.Format == resource.DecimalSI && bytes < unitless:
		return fmt.Errorf("is less than %s, because a plain number means bytes: did you mean %dMi?", &minimum, bytes)
	}
	return fmt.Errorf("must be at least %s", &minimum)
}

// CheckCPU rejects a number of CPUs that can only be a mistake, such as 500M for 500m.
func CheckCPU(cpu resource.Quantity) error {
	if cpu.Cmp(maxCPU) < 0 {
		return nil
	}
	number := strings.TrimRight(cpu.String(), "kKMGTPEi")
	if strings.Contains(cpu.String(), "M") {
		number += "m"
	}
	return fmt.Errorf("is more CPUs than any machine has: did you mean %s?", number)
}

// FormatSize returns a number of bytes for a person, such as 12.3 MiB.
func FormatSize(bytes int64) string {
	if bytes < 1<<10 {
		return fmt.Sprintf("%d B", bytes)
	}
	size := float64(bytes) / (1 << 10)
	for _, unit := range []string{"KiB", "MiB", "GiB"} {
		if size < 1<<10 {
			return fmt.Sprintf("%.1f %s", size, unit)
		}
		size /= 1 << 10
	}
	return fmt.Sprintf("%.1f TiB", size)
}
