// Package starvation measures how long the node's other workloads keep a sandbox's threads waiting for a CPU.
//
// It samples the scheduler's statistics, because a container has the kernel's pressure stall information only on some
// nodes with cgroup v2. It misses the waits of a thread since the last sample before its end, so the result is a lower
// bound.
package starvation

import (
	"context"
	"fmt"
	"io/fs"
	"strings"
	"time"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/cgroup"
)

const (
	interval = 500 * time.Millisecond
	// statTick is the unit of /proc/stat.
	statTick = 10 * time.Millisecond
	// busyShare is the use from which the CPUs count as contended. Below it, threads mostly wait for each other.
	busyShare = 0.9
	// A sandbox is starved once it has waited for leastWait, and for leastShare of the CPU time that it has used.
	leastWait  = time.Second
	leastShare = 0.1
)

// reading has counters that only grow.
type reading struct {
	// waits is the time that each thread has spent runnable, but not running.
	waits map[string]time.Duration
	// used is the sandbox's CPU time. busy and idle are those of the node's CPUs on which it may run.
	used, busy, idle time.Duration
	at               time.Time
}

// Watch calls report whenever a starved sandbox has waited for longer, until ctx ends. root has /proc and /sys.
// services is the number of sandboxes that share the CPU of one sample.
func Watch(ctx context.Context, root fs.FS, services int, report func(waited, used time.Duration)) {
	own := cgroup.Open(root)
	last := read(root, own)
	last.at = time.Now()
	var waited time.Duration
	for ticks := time.Tick(interval); ; {
		select {
		case <-ticks:
		case <-ctx.Done():
			return
		}
		now := read(root, own)
		now.at = time.Now()
		wait := now.waitSince(last, services)
		waited += wait
		last = now
		if wait > 0 && isStarved(waited, now.used) {
			report(waited, now.used)
		}
	}
}

func isStarved(waited, used time.Duration) bool {
	return waited >= leastWait && float64(waited) >= leastShare*float64(used)
}

// waitSince returns the part of the threads' waits that others have caused. It cannot exceed their CPU time. A sandbox
// that has had its share of the sample's CPU is not starved, however many threads it runs.
func (r reading) waitSince(last reading, services int) time.Duration {
	busy := r.busy - last.busy
	if float64(busy) < busyShare*float64(busy+r.idle-last.idle) {
		return 0
	}
	var waited time.Duration
	for thread, wait := range r.waits {
		waited += max(wait-last.waits[thread], 0) // a new thread may have the ID of an earlier one
	}
	used := r.used - last.used
	ofOthers := busy - used
	shortOfShare := r.at.Sub(last.at)/time.Duration(services) - used
	return max(min(waited, ofOthers, shortOfShare), 0)
}

func read(root fs.FS, own cgroup.Cgroup) reading {
	r := reading{waits: map[string]time.Duration{}, used: own.CPUTime()}
	files, _ := fs.Glob(root, "proc/[0-9]*/task/*/schedstat") // the pattern is valid
	for _, file := range files {
		if strings.HasPrefix(file, "proc/1/") { // the tool server's own waits delay no task
			continue
		}
		var ran, waited time.Duration
		text, _ := fs.ReadFile(root, file) // the thread may have ended
		if _, err := fmt.Sscan(string(text), &ran, &waited); err == nil {
			r.waits[file] = waited
		}
	}
	r.busy, r.idle = cpuTimes(root)
	return r
}

// cpuTimes adds up the times of the CPUs on which the tool server, and so each command, may run.
func cpuTimes(root fs.FS) (busy, idle time.Duration) {
	mayRunOn := affinity()
	text, _ := fs.ReadFile(root, "proc/stat") // without it, nothing is measured
	for line := range strings.Lines(string(text)) {
		var cpu int
		var user, nice, system, free, ioWait, irq, softIRQ, stolen int64
		_, err := fmt.Sscanf(line, "cpu%d %d %d %d %d %d %d %d %d",
			&cpu, &user, &nice, &system, &free, &ioWait, &irq, &softIRQ, &stolen)
		isTotal := strings.HasPrefix(line, "cpu ")
		if err == nil && !isTotal && mayRunOn(cpu) {
			busy += time.Duration(user+nice+system+irq+softIRQ+stolen) * statTick
			idle += time.Duration(free+ioWait) * statTick
		}
	}
	return busy, idle
}
