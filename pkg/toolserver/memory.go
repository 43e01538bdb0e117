package toolserver

import (
	"fmt"
	"io/fs"
	"strconv"
	"strings"
	"sync"
)

// cgroupFiles are the files with a container's count of kills and with its memory limit.
type cgroupFiles struct{ events, limit string }

var (
	cgroupV2 = cgroupFiles{"memory.events", "memory.max"}
	cgroupV1 = cgroupFiles{"memory/memory.oom_control", "memory/memory.limit_in_bytes"}
)

// noMemoryLimit is below the number that cgroup v1 shows in place of max.
const noMemoryLimit = 1 << 60

// memoryWatch finds out when the kernel has killed a process for lack of memory. The process itself only shows SIGKILL.
type memoryWatch struct {
	cgroup fs.FS
	files  cgroupFiles

	mu       sync.Mutex
	reported int
}

func newMemoryWatch(cgroup fs.FS) *memoryWatch {
	w := &memoryWatch{cgroup: cgroup, files: cgroupV2}
	if _, err := fs.Stat(cgroup, cgroupV2.events); err != nil {
		w.files = cgroupV1
	}
	w.reported = w.kills()
	return w
}

// kills returns how many processes of the container were killed so far; zero if that is not known.
func (w *memoryWatch) kills() int {
	events, _ := fs.ReadFile(w.cgroup, w.files.events)
	for line := range strings.Lines(string(events)) {
		if number, found := strings.CutPrefix(strings.TrimSpace(line), "oom_kill "); found {
			count, _ := strconv.Atoi(number)
			return count
		}
	}
	return 0
}

// report is called when a command has ended. It returns whether a process was killed while the command ran, and a notice of any kill that
// no result has reported. Commands run side by side, so one that failed is told even if another was told first.
func (w *memoryWatch) report(killsBefore, exitCode int) (outOfMemory bool, notice string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	kills := w.kills()
	unreported := kills > w.reported
	w.reported = kills
	switch {
	case kills > killsBefore && (unreported || exitCode != 0):
		return true, "While this command ran, a process was killed because " + w.cause()
	case unreported:
		return false, "Before this command, a background process was killed because " + w.cause()
	}
	return false, ""
}

func (w *memoryWatch) cause() string {
	text, _ := fs.ReadFile(w.cgroup, w.files.limit)
	limit, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
	if err != nil || limit > noMemoryLimit {
		return "the sandbox's node ran out of memory."
	}
	return fmt.Sprintf("the sandbox reached its memory limit of %d MiB. Use less memory, or ask for a class with more.", limit>>20)
}
