package memory

import (
	"context"
	"time"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
)

const (
	// A command is killed when less than a sixteenth of the limit is left, but within these bounds.
	minMargin, maxMargin = 16 << 20, 256 << 20
	// maxGrowth is how many bytes commands are assumed to take in a millisecond at most.
	maxGrowth = 8 << 20
	// The pause between two readings is the time in which commands could take what is left, within these bounds.
	minPause, maxPause = 2 * time.Millisecond, time.Second
	// releaseTimeout is how long a killed command may take to release its memory before another one is killed.
	releaseTimeout = time.Second
	// fewProcesses is how many processes the margin covers.
	fewProcesses = 128
	// countInterval is how long the number of processes is reused, because listing thousands takes milliseconds.
	countInterval = 25 * time.Millisecond
)

// Guard kills the largest command whenever the container is about to reach its limit, until ctx ends. At the limit
// itself, the kernel would kill the whole container, because the kubelet sets memory.oom.group on cgroup v2. A cgroup
// announces only that it is full, which cached files make it all the time, so Guard has to poll.
func (w *Watch) Guard(ctx context.Context) {
	g := guard{lowest: w.used()}
	started := process.Starts()
	for ctx.Err() == nil {
		if process.Alone() {
			select {
			case <-started:
				g.lowest = w.used() // an upload may have filled a memory-backed volume
			case <-time.After(maxPause): // for kubectl exec
				continue
			case <-ctx.Done():
			}
		}
		g.limit = w.cgroup.MemoryLimit() // a pod can be resized
		for until := time.Now().Add(maxPause); time.Now().Before(until); {
			used := w.used()
			if g.mustKill(used) {
				w.freeMemory(g)
				g.lowest = w.used()
			}
			time.Sleep(g.pause(used))
		}
	}
}

// used returns the memory that counts against the limit. A command that starts thousands of small processes fills it
// mostly with the kernel's own memory, which cgroup v1 does not show.
func (w *Watch) used() int64 {
	used := w.cgroup.Unreclaimable()
	tasks := w.cgroup.Tasks()
	knownToBeFew := tasks > 0 && tasks <= fewProcesses
	if used == 0 || knownToBeFew {
		return used
	}
	if time.Since(w.countedAt) >= countInterval {
		w.processes = process.Count()
		w.countedAt = time.Now()
	}
	return used + int64(max(w.processes-fewProcesses, 0))*process.Overhead
}

// freeMemory repeats the kill of a single process until the whole margin is free. One small process may free so little
// that the guard would be left with no margin for the next.
func (w *Watch) freeMemory(g guard) {
	for w.killLargest() && w.SingleProcess {
		if w.used() <= g.limit-g.margin() {
			return
		}
	}
}

// killLargest reports whether it has killed something.
func (w *Watch) killLargest() bool {
	findVictim := process.LargestInMemory
	if w.SingleProcess {
		findVictim = process.LargestProcess
	}
	resume := process.PauseSwarm()
	victim := findVictim()
	if victim == nil {
		resume()
		return false
	}
	w.guardKills.Add(1)
	victim.KillForMemory()
	resume()
	for until := time.Now().Add(releaseTimeout); !victim.Ended() && time.Now().Before(until); {
		time.Sleep(minPause)
	}
	w.countedAt = time.Time{}
	return true
}

// guard decides when to kill.
type guard struct {
	// limit is zero if there is none.
	limit int64
	// lowest is the lowest use since the last kill.
	lowest int64
}

// mustKill takes a reading. No kill frees the files of a memory-backed volume, so commands always get half of what the
// last kill left free. Otherwise the command that removes those files would be killed too.
func (g *guard) mustKill(used int64) bool {
	g.lowest = min(g.lowest, used)
	return g.limit > 0 && used > g.limit-min(g.margin(), (g.limit-g.lowest)/2)
}

func (g *guard) margin() int64 { return min(max(g.limit/16, minMargin), maxMargin) }

func (g *guard) pause(used int64) time.Duration {
	if g.limit == 0 || used == 0 { // gVisor shows no use
		return maxPause
	}
	return min(max(time.Duration((g.limit-used)/maxGrowth)*time.Millisecond, minPause), maxPause)
}
