package process

import (
	"math/rand/v2"
	"sync"

	"golang.org/x/sys/unix"
)

// Marks lie between firstMark and twice that, where nobody would set a limit.
const firstMark = 1 << 62

// markResource is a limit that every process inherits and no kernel enforces. Few programs look at RLIMIT_LOCKS, but
// gVisor refuses to set it.
var markResource = sync.OnceValue(func() int {
	var limit unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_LOCKS, &limit) == nil && unix.Setrlimit(unix.RLIMIT_LOCKS, &limit) == nil {
		return unix.RLIMIT_LOCKS
	}
	return unix.RLIMIT_RSS
})

// markNextChild sets the limit of this process, so that its next child has it from the start. The caller holds the lock
// of children.
func markNextChild() mark {
	limit := unix.Rlimit{Cur: firstMark + rand.Uint64N(firstMark)&^uint64(callBits), Max: unix.RLIM_INFINITY}
	if unix.Setrlimit(markResource(), &limit) != nil {
		return 0
	}
	return mark(limit.Cur)
}

// markOf returns the mark of the command that a process belongs to.
func markOf(pid int) mark { return callMarkOf(pid) &^ callBits }

// callMarkOf returns the mark with the number of a Call.
func callMarkOf(pid int) mark {
	var limit unix.Rlimit
	if unix.Prlimit(pid, markResource(), nil, &limit) != nil || limit.Cur/firstMark != 1 {
		return 0
	}
	return mark(limit.Cur)
}
