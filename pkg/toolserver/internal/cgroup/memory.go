package cgroup

import "io/fs"

// MemoryLimit is in bytes; zero if there is none.
func (c Cgroup) MemoryLimit() int64 {
	if limit := parseNumber(c.readEither("memory.max", "memory.limit_in_bytes")); limit < noLimit {
		return limit
	}
	return 0
}

// MemoryKills returns how many processes the kernel has killed for lack of memory.
func (c Cgroup) MemoryKills() int {
	return int(sum(c.readEither("memory.events", "memory.oom_control"), "oom_kill"))
}

// Memory is what a container has in RAM, in bytes.
type Memory struct {
	// Anonymous includes shared memory and memory-backed volumes, and leaves out what a program has returned by
	// MADV_FREE.
	Anonymous int64
	// Unswappable is locked memory, and what the kernel needs for the container.
	Unswappable int64
	// Cached is the content of files, which the kernel frees when it has to.
	Cached int64
}

// Memory returns the container's use of memory.
func (c Cgroup) Memory() Memory {
	stat := c.read("memory.stat")
	if !c.v2 { // It does not tell the kernel's caches from its other memory.
		return Memory{
			Anonymous:   sum(stat, "total_active_anon", "total_inactive_anon"),
			Unswappable: sum(stat, "total_unevictable"),
			Cached:      sum(stat, "total_active_file", "total_inactive_file"),
		}
	}
	kernel := max(
		sum(stat, "kernel")-sum(stat, "slab_reclaimable"),
		sum(stat, "kernel_stack", "pagetables", "percpu", "slab_unreclaimable"), // Linux before 5.18 has no total
	)
	kernel += min(c.tmpfs.pinnedSlab(), sum(stat, "slab_reclaimable")) // files may be charged to another container
	return Memory{
		Anonymous:   sum(stat, "active_anon", "inactive_anon"),
		Unswappable: kernel + sum(stat, "sock", "unevictable"),
		Cached:      sum(stat, "active_file", "inactive_file"),
	}
}

// Unreclaimable returns the bytes that the kernel cannot free without killing.
func (c Cgroup) Unreclaimable() int64 {
	memory := c.Memory()
	return memory.Unswappable + max(memory.Anonymous-c.freeSwap(), 0)
}

// freeSwap returns how many more bytes the container may swap out. Kubernetes allows swap only with cgroup v2.
func (c Cgroup) freeSwap() int64 {
	if !c.v2 {
		return 0
	}
	allowed := parseNumber(c.read("memory.swap.max"))
	if allowed == 0 {
		return 0
	}
	allowed -= parseNumber(c.read("memory.swap.current"))
	node, _ := fs.ReadFile(c.root, "proc/meminfo")
	return max(min(allowed, sum(string(node), "SwapFree:")<<10), 0)
}
