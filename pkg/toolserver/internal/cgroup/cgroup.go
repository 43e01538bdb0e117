// Package cgroup reads the limits of this container, and its use of CPU and memory, from cgroup v1 or v2.
package cgroup

import (
	"io/fs"
	"slices"
	"strconv"
	"strings"
	"time"
)

// noLimit is below the number that cgroup v1 shows in place of max.
const noLimit = 1 << 60

// Cgroup is the cgroup of this container. What cannot be read counts as zero.
type Cgroup struct {
	root  fs.FS
	v2    bool
	tmpfs *tmpfsMounts
}

// Open returns a Cgroup that reads /sys and /proc below this root.
func Open(root fs.FS) Cgroup {
	_, err := fs.Stat(root, "sys/fs/cgroup/memory.events")
	return Cgroup{root: root, v2: err == nil, tmpfs: findTmpfsMounts(root)}
}

// read returns a file, whose name begins with that of its controller. Cgroup v1 has a folder for each of those.
func (c Cgroup) read(name string) string {
	if !c.v2 {
		controller, _, _ := strings.Cut(name, ".")
		name = controller + "/" + name
	}
	text, _ := fs.ReadFile(c.root, "sys/fs/cgroup/"+name)
	return string(text)
}

// readEither returns the file of this cgroup's version.
func (c Cgroup) readEither(v2, v1 string) string {
	if c.v2 {
		return c.read(v2)
	}
	return c.read(v1)
}

// parseNumber returns noLimit for the word max.
func parseNumber(text string) int64 {
	if text = strings.TrimSpace(text); text == "max" {
		return noLimit
	}
	number, _ := strconv.ParseInt(text, 10, 64)
	return number
}

// sum adds up the numbers after these names, in a file that has one name on each line.
func sum(text string, names ...string) (total int64) {
	for line := range strings.Lines(text) {
		if name, rest, _ := strings.Cut(line, " "); slices.Contains(names, name) {
			number, _, _ := strings.Cut(strings.TrimSpace(rest), " ")
			total += parseNumber(number)
		}
	}
	return total
}

// CPULimit returns how many cores the container may use; zero if there is no limit.
func (c Cgroup) CPULimit() float64 {
	quotaText, periodText, _ := strings.Cut(c.readEither("cpu.max", "cpu.cfs_quota_us"), " ")
	if !c.v2 {
		periodText = c.read("cpu.cfs_period_us")
	}
	quota := parseNumber(quotaText)
	period := parseNumber(periodText)
	if quota <= 0 || quota >= noLimit || period <= 0 {
		return 0
	}
	return float64(quota) / float64(period)
}

// CPUTime returns how much CPU time the container has used since it started.
func (c Cgroup) CPUTime() time.Duration {
	if c.v2 {
		return time.Duration(sum(c.read("cpu.stat"), "usage_usec")) * time.Microsecond
	}
	return time.Duration(parseNumber(c.read("cpuacct.usage")))
}

// Tasks returns the number of the container's threads.
func (c Cgroup) Tasks() int { return int(parseNumber(c.read("pids.current"))) }
