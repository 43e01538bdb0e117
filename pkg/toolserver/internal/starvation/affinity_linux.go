package starvation

import "golang.org/x/sys/unix"

// affinity returns a function that reports whether this process may run on a CPU.
func affinity() func(cpu int) bool {
	var set unix.CPUSet
	_ = unix.SchedGetaffinity(0, &set) // with an empty set, nothing is measured
	return set.IsSet
}
