package process

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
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

// unmarkSelf undoes markNextChild. PAM can give a session of su or sudo the limits of PID 1, and with them the mark of
// whichever command has started last.
func unmarkSelf() {
	_ = unix.Setrlimit(markResource(), &unix.Rlimit{Cur: unix.RLIM_INFINITY, Max: unix.RLIM_INFINITY}) // as for the mark
}

// markOf returns the mark of the command that a process belongs to.
func markOf(pid int) mark { return callMarkOf(pid) &^ callBits }

// callMarkOf returns the mark with the number of a Call.
func callMarkOf(pid int) mark {
	var limit unix.Rlimit
	if err := unix.Prlimit(pid, markResource(), nil, &limit); errors.Is(err, unix.EPERM) {
		limit.Cur = listedLimit(pid)
	}
	if limit.Cur/firstMark != 1 {
		return 0
	}
	return mark(limit.Cur)
}

// limitNames are the marks' resources in /proc/PID/limits.
var limitNames = map[int]string{unix.RLIMIT_LOCKS: "Max file locks", unix.RLIMIT_RSS: "Max resident set"}

// listedLimit reads the soft limit of another user's process, for which prlimit would need CAP_SYS_RESOURCE.
func listedLimit(pid int) (soft uint64) {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/limits", pid)) // it may have ended
	_, values, _ := strings.Cut(string(text), limitNames[markResource()])
	_, _ = fmt.Sscan(values, &soft) // "unlimited" is no mark
	return soft
}
