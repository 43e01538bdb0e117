package memory

import (
	"io/fs"
	"strconv"
	"strings"
)

// noLimit is below the number that cgroup v1 shows in place of max.
const noLimit = 1 << 60

// cgroup reads the memory cgroup of this container. What cannot be read counts as zero.
type cgroup struct {
	root fs.FS
	v2   bool
}

func openCgroup(root fs.FS) cgroup {
	_, err := fs.Stat(root, "sys/fs/cgroup/memory.events")
	return cgroup{root: root, v2: err == nil}
}

// read returns the file of this cgroup's version.
func (c cgroup) read(v2, v1 string) string {
	path := "sys/fs/cgroup/memory/" + v1
	if c.v2 {
		path = "sys/fs/cgroup/" + v2
	}
	text, _ := fs.ReadFile(c.root, path)
	return string(text)
}

// parseSize returns noLimit for the word max.
func parseSize(text string) int64 {
	if text = strings.TrimSpace(text); text == "max" {
		return noLimit
	}
	size, _ := strconv.ParseInt(text, 10, 64)
	return size
}

// field returns the number after a name, in a file that has one name on each line.
func field(text, name string) int64 {
	for line := range strings.Lines(text) {
		if rest, found := strings.CutPrefix(line, name); found && strings.HasPrefix(rest, " ") {
			number, _, _ := strings.Cut(strings.TrimSpace(rest), " ")
			return parseSize(number)
		}
	}
	return 0
}

// limit is in bytes; zero if there is none.
func (c cgroup) limit() int64 {
	if limit := parseSize(c.read("memory.max", "memory.limit_in_bytes")); limit < noLimit {
		return limit
	}
	return 0
}

// kills returns how many processes the kernel has killed for lack of memory.
func (c cgroup) kills() int {
	return int(field(c.read("memory.events", "memory.oom_control"), "oom_kill"))
}

// unreclaimable returns the bytes that the kernel cannot free without killing. Its lists of anonymous pages include
// shared memory and memory-backed volumes, and leave out what a program has returned by MADV_FREE.
func (c cgroup) unreclaimable() int64 {
	stat := c.read("memory.stat", "memory.stat")
	sum := func(names ...string) (total int64) {
		for _, name := range names {
			total += field(stat, name)
		}
		return total
	}
	if !c.v2 { // It does not tell the kernel's caches from its other memory.
		return sum("total_active_anon", "total_inactive_anon", "total_unevictable")
	}
	kernel := max(
		sum("kernel")-sum("slab_reclaimable"),
		sum("kernel_stack", "pagetables", "percpu", "slab_unreclaimable"), // Linux before 5.18 has no total
	)
	unswappable := kernel + sum("sock", "unevictable")
	return unswappable + max(sum("active_anon", "inactive_anon")-c.freeSwap(), 0)
}

// freeSwap returns how many more bytes the container may swap out. Kubernetes allows swap only with cgroup v2.
func (c cgroup) freeSwap() int64 {
	allowed := parseSize(c.read("memory.swap.max", ""))
	if allowed == 0 {
		return 0
	}
	allowed -= parseSize(c.read("memory.swap.current", ""))
	node, _ := fs.ReadFile(c.root, "proc/meminfo")
	return max(min(allowed, field(string(node), "SwapFree:")<<10), 0)
}
