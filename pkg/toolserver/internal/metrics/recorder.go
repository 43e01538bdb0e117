// Package metrics measures a sandbox's use of CPU, memory and disk, and keeps the samples of the last hour.
package metrics

import (
	"context"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/sandboxmetrics"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/cgroup"
)

const (
	// interval is the time between two samples of the history. Each reads a few small files.
	interval = 5 * time.Second
	// maxHistory must stay below sandboxmetrics.MaxSamples.
	maxHistory = int(time.Hour / interval)
	// minWindow is the shortest time over which the use of CPU is averaged, unless the sandbox is younger.
	minWindow = time.Second
)

// Recorder takes the samples of this container.
type Recorder struct {
	cgroup   cgroup.Cgroup
	cpuLimit func() float64
	disk     *Disk

	mu      sync.Mutex
	history []sandboxmetrics.Sample
	// These are the last two readings of the history, or that of the start.
	earlier, latest cpuReading
}

type cpuReading struct {
	at   time.Time
	used time.Duration // zero if it is not known
}

// NewRecorder returns a Recorder. cpuLimit returns how many cores the sandbox can use.
func NewRecorder(own cgroup.Cgroup, cpuLimit func() float64, disk *Disk) *Recorder {
	r := &Recorder{cgroup: own, cpuLimit: cpuLimit, disk: disk}
	r.latest = r.readCPU()
	r.earlier = r.latest
	return r
}

// Run records the history until ctx ends.
func (r *Recorder) Run(ctx context.Context) {
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			r.record()
		case <-ctx.Done():
			return
		}
	}
}

func (r *Recorder) record() {
	sample, cpu := r.sample(r.disk.forHistory())
	r.mu.Lock()
	defer r.mu.Unlock()
	r.earlier = r.latest
	r.latest = cpu
	if len(r.history) == maxHistory {
		r.history = slices.Delete(r.history, 0, 1)
	}
	r.history = append(r.history, sample)
}

// Samples returns a current sample. With history, the earlier ones come before it.
func (r *Recorder) Samples(history bool) []sandboxmetrics.Sample {
	disk := r.disk.use(0)
	var samples []sandboxmetrics.Sample
	if history {
		r.mu.Lock()
		samples = slices.Clone(r.history)
		r.mu.Unlock()
	}
	current, _ := r.sample(disk)
	return append(samples, current)
}

func (r *Recorder) readCPU() cpuReading { return cpuReading{at: time.Now(), used: r.cgroup.CPUTime()} }

func (r *Recorder) sample(disk diskUse) (sandboxmetrics.Sample, cpuReading) {
	since := r.windowStart()
	cpu := r.readCPU()
	s := sandboxmetrics.Sample{
		Time: cpu.at, CPULimit: r.cpuLimit(), MemoryLimit: r.cgroup.MemoryLimit(),
		DiskUsed: disk.used, DiskLimit: disk.limit,
	}
	if window := cpu.at.Sub(since.at); window > 0 && since.used > 0 && cpu.used >= since.used {
		cores := float64(cpu.used-since.used) / float64(window)
		s.CPUUsed = new(math.Round(cores*1000) / 1000)
	}
	if memory := r.cgroup.Memory(); memory.Anonymous > 0 { // gVisor shows no use
		s.MemoryUsed = new(memory.Anonymous + memory.Unswappable)
		s.MemoryCached = new(memory.Cached)
	}
	return s, cpu
}

// windowStart returns the reading from which the use of CPU is averaged.
func (r *Recorder) windowStart() cpuReading {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.latest.at) < minWindow {
		return r.earlier
	}
	return r.latest
}
