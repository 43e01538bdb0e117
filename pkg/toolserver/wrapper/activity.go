package wrapper

import (
	"bytes"
	"cmp"
	"context"
	"os"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/await"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/agentapi"
)

const (
	maxActivityInterval = 20 * time.Second
	// busyPercent is how much of one processor counts as work. An interpreter that waits still runs its timers and its garbage collector.
	busyPercent = 2
	// tick is the unit of times in /proc.
	tick = 10 * time.Millisecond
)

// reportActivity reports at once, because a session of which nothing was reported is never idle. A report that fails is made up for.
func (p *Pod) reportActivity(ctx context.Context, idleTimeout time.Duration, wrote *atomic.Bool, used func() time.Duration) {
	interval := min(maxActivityInterval, cmp.Or(idleTimeout/4, maxActivityInterval))
	var before time.Duration
	for due, failing := true, false; ; {
		if due {
			call, cancel := context.WithTimeout(ctx, interval)
			_, err := p.post(call, agentapi.ActivityPath)
			cancel()
			if ended(err) || ctx.Err() != nil {
				return
			}
			if err != nil && !failing {
				p.log.Print("reporting activity failed, will retry: ", err)
			}
			failing = err != nil
		}
		if await.Timer(ctx, p.after(interval)) != nil {
			return
		}
		now := used()
		due = wrote.Swap(false) || now-before > interval*busyPercent/100 || failing
		before = now
	}
}

// processorTime is what the descendants of a process have used, with those that have ended. The cgroup's figure would include the wrapper's own reports.
func processorTime(root int) time.Duration {
	const parent, user, system, reapedUser, reapedSystem = 1, 11, 12, 13, 14 // the fields of stat, counted after the program's name
	children, ticks := map[int][]int{}, map[int]int{}
	files, _ := filepath.Glob("/proc/[0-9]*/stat")
	for _, file := range files {
		stat, _ := os.ReadFile(file)
		fields := bytes.Fields(stat[bytes.LastIndexByte(stat, ')')+1:])
		if len(fields) <= reapedSystem { // it has ended meanwhile
			continue
		}
		field := func(i int) int { n, _ := strconv.Atoi(string(fields[i])); return n }
		pid, _ := strconv.Atoi(filepath.Base(filepath.Dir(file)))
		ticks[pid] = field(reapedUser) + field(reapedSystem)
		if pid != root {
			ticks[pid] += field(user) + field(system)
			children[field(parent)] = append(children[field(parent)], pid)
		}
	}
	var sum time.Duration
	for queue := []int{root}; len(queue) > 0; queue = append(queue[1:], children[queue[0]]...) {
		sum += time.Duration(ticks[queue[0]]) * tick
	}
	return sum
}
