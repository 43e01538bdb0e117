package meter

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/prometheus/procfs"
)

// tick is the unit of the CPU times in /proc.
const tick = 10 * time.Millisecond

// Profile is CPU time by the name of a program. A program's time includes that of the children that it has waited for,
// so runc counts for containerd's shim, and a command for its tool server.
type Profile map[string]time.Duration

type process struct {
	name    string
	parent  int
	started uint64
	cpu     time.Duration
}

// Add adds what all processes of this machine spend during some work.
func (p Profile) Add(work func() error) error {
	before, err := readProcesses()
	if err != nil {
		return err
	}
	if err := work(); err != nil {
		return err
	}
	after, err := readProcesses()
	if err == nil {
		p.addBetween(before, after)
	}
	return err
}

func (p Profile) addBetween(before, after map[int]process) {
	for _, now := range after {
		p[now.name] += now.cpu
	}
	ended := func(pid int) bool {
		now, runs := after[pid]
		return !runs || now.started != before[pid].started
	}
	for pid, earlier := range before {
		// The whole time of a process that has ended has gone to its parent, including what it spent before the work.
		for ended(pid) && before[pid].parent != 0 {
			pid = before[pid].parent
		}
		if !ended(pid) {
			p[after[pid].name] -= earlier.cpu
		}
	}
}

func readProcesses() (map[int]process, error) {
	all, err := procfs.AllProcs()
	if err != nil {
		return nil, err
	}
	out := map[int]process{}
	for _, one := range all {
		stat, err := one.Stat()
		if err != nil {
			continue // it has just ended
		}
		ticks := int(stat.UTime+stat.STime) + stat.CUTime + stat.CSTime
		read := process{name: stat.Comm, parent: stat.PPID, started: stat.Starttime, cpu: time.Duration(ticks) * tick}
		if stat.VSize == 0 && stat.State != "Z" {
			read.name = "the kernel's threads"
		}
		out[stat.PID] = read
	}
	return out, nil
}

// Total returns the time of all programs.
func (p Profile) Total() (total time.Duration) {
	for _, spent := range p {
		total += spent
	}
	return total
}

// Busiest returns the programs that have at least this share of the total, the busiest first.
func (p Profile) Busiest(share float64) []string {
	least := time.Duration(share * float64(p.Total()))
	names := slices.SortedFunc(maps.Keys(p), func(a, b string) int {
		return cmp.Or(cmp.Compare(p[b], p[a]), cmp.Compare(a, b))
	})
	return slices.DeleteFunc(names, func(name string) bool { return p[name] <= 0 || p[name] < least })
}
