// Package memory keeps a sandbox below its memory limit by killing its largest command, and finds out when the kernel
// has killed one. A killed process itself only shows SIGKILL.
package memory

import (
	"fmt"
	"io/fs"
	"sync"
	"sync/atomic"
	"time"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/cgroup"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
)

// Watch follows the memory of this container.
type Watch struct {
	// SingleProcess has Guard kill only the largest process, as the kernel does in a container of Docker. The rest of
	// a background command may then never end, so Report returns true for any new kill.
	SingleProcess bool

	cgroup cgroup.Cgroup
	// guardKills counts the commands that Guard has killed.
	guardKills atomic.Int64
	// processes is how many Guard found at countedAt.
	processes int
	countedAt time.Time

	mu sync.Mutex
	// These are the counts that Report has seen.
	reportedKernelKills int
	reportedGuardKills  int64
}

// NewWatch returns a Watch that reads /sys and /proc below this root.
func NewWatch(root fs.FS) *Watch {
	w := &Watch{cgroup: cgroup.Open(root)}
	w.reportedKernelKills = w.KernelKills()
	return w
}

// KernelKills returns how many processes the kernel has killed so far; zero if that is not known.
func (w *Watch) KernelKills() int { return w.cgroup.MemoryKills() }

// Report returns whether a command may have lost a process, and a notice of any kill that no result has reported.
// Commands run side by side, so after a kill by the kernel, one that failed is told even if another was told first.
func (w *Watch) Report(exit process.Exit) (outOfMemory bool, notice string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	kernelKills := w.KernelKills()
	guardKills := w.guardKills.Load()
	newKernelKill := kernelKills > w.reportedKernelKills
	newGuardKill := guardKills > w.reportedGuardKills
	w.reportedKernelKills = kernelKills
	w.reportedGuardKills = guardKills
	switch {
	case exit.KilledByGuard && !w.SingleProcess:
		return true, "This command was killed because " + w.Cause()
	case exit.OutOfMemory() || exit.KernelKill && newKernelKill:
		return true, "While this command ran, a process was killed because " + w.Cause()
	case newKernelKill:
		return w.SingleProcess, "Before this command, a background process was killed because " + w.Cause()
	case newGuardKill:
		return w.SingleProcess, "Another command or a background process was killed because " + w.Cause()
	}
	return false, ""
}

// Cause completes a sentence that ends with "was killed because".
func (w *Watch) Cause() string {
	limit := w.cgroup.MemoryLimit()
	if limit == 0 {
		return "the sandbox's node ran out of memory."
	}
	return fmt.Sprintf("the sandbox reached its memory limit of %d MiB. Use less memory, or ask for a class with more.",
		limit>>20)
}
