// Package units parses the durations and quantities that people write. Its errors say what was probably meant, and are phrased to follow the
// name and value of a field or flag.
package units

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

var (
	durationPart = regexp.MustCompile(`^[\s,]*(\d+(?:\.\d+)?)\s*([a-z]+)`)
	bareNumber   = regexp.MustCompile(`^\d{1,9}(\.\d+)?$`)

	// spellings are the names of each unit of time, without a plural s.
	spellings = map[string]time.Duration{
		"s": time.Second, "sec": time.Second, "second": time.Second,
		"m": time.Minute, "min": time.Minute, "minute": time.Minute,
		"h": time.Hour, "hr": time.Hour, "hour": time.Hour,
		"d": 24 * time.Hour, "day": 24 * time.Hour,
		"w": 7 * 24 * time.Hour, "week": 7 * 24 * time.Hour,
	}
)

// ParseDuration is time.ParseDuration with a helpful error.
func ParseDuration(text string) (time.Duration, error) {
	duration, err := time.ParseDuration(text)
	if err == nil {
		return duration, nil
	}
	if bareNumber.MatchString(text) {
		return 0, fmt.Errorf("needs a unit: did you mean %[1]ss, %[1]sm or %[1]sh?", text)
	}
	const form = "must be a duration in the units h, m and s"
	if meant, ok := likelyDuration(text); ok {
		return 0, fmt.Errorf("%s: did you mean %s?", form, shortDuration(meant))
	}
	return 0, errors.New(form + ", such as 30m or 24h")
}

// likelyDuration reads forms such as 1d, "30 min" and PT30M.
func likelyDuration(text string) (time.Duration, bool) {
	rest := strings.TrimPrefix(strings.ToLower(strings.TrimSpace(text)), "pt")
	var total float64
	for rest != "" {
		part := durationPart.FindStringSubmatch(rest)
		if part == nil {
			return 0, false
		}
		name := part[2]
		if len(name) > len("ms") {
			name = strings.TrimSuffix(name, "s")
		}
		count, err := strconv.ParseFloat(part[1], 64)
		if err != nil || spellings[name] == 0 {
			return 0, false
		}
		total += count * float64(spellings[name])
		rest = rest[len(part[0]):]
	}
	return time.Duration(total), total > 0 && total < 1<<62
}

// shortDuration writes 24h instead of 24h0m0s.
func shortDuration(d time.Duration) string {
	return strings.NewReplacer("h0m0s", "h", "m0s", "m").Replace(d.String())
}
