package memory

import (
	"fmt"
	"testing"
	"testing/fstest"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/cgroup"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
)

// test/toolserver runs the guard in a real cgroup, of the version that the machine has.

const mib = 1 << 20

func files(texts map[string]string) fstest.MapFS {
	root := fstest.MapFS{}
	for name, text := range texts {
		root["sys/fs/cgroup/"+name] = &fstest.MapFile{Data: []byte(text)}
	}
	return root
}

func TestReport_AKillIsReportedOnce_WithTheLimit(t *testing.T) {
	for events, limit := range map[string]string{
		"memory.events": "memory.max", "memory/memory.oom_control": "memory/memory.limit_in_bytes",
	} {
		root := files(map[string]string{limit: "536870912\n", events: ""})
		kills := func(n int) {
			root["sys/fs/cgroup/"+events].Data = fmt.Appendf(nil, "oom_kill_disable 0\noom_kill %d\n", n)
		}
		kills(1)
		w := NewWatch(root)
		report := func(before, exitCode int) string {
			killed, notice := w.Report(process.Exit{KernelKill: w.KernelKills() > before, Code: exitCode})
			return fmt.Sprintf("%t %s", killed, notice)
		}
		assert.Equal(t, "false ", report(1, 137), "kill -9 is no lack of memory")
		kills(2)
		assert.Regexp(t, "true While this command ran.*memory limit of 512 MiB", report(1, 0))
		assert.Regexp(t, "true While this command ran", report(1, 137), "the one that was killed is told too")
		assert.Equal(t, "false ", report(1, 0))
		kills(3)
		assert.Regexp(t, "false Before this command, a background process", report(3, 0))
	}
}

func TestLimit_WithoutOne_NothingIsKilled(t *testing.T) {
	for _, texts := range []map[string]string{
		nil,
		{"memory.events": "", "memory.max": "max\n"},
		{"memory/memory.limit_in_bytes": "9223372036854771712\n"},
	} {
		g := guard{limit: cgroup.Open(files(texts)).MemoryLimit()}
		assert.False(t, g.mustKill(1<<40), texts)
		assert.Equal(t, maxPause, g.pause(1<<40), texts)
	}
}

func TestGuard_KillsAboveTheMargin(t *testing.T) {
	for name, tt := range map[string]struct{ limit, lowest, allowed int64 }{
		"a small limit":           {128, 8, 112},
		"a tiny limit":            {24, 8, 16},
		"the usual limit":         {512, 8, 480},
		"a large limit":           {16384, 8, 16128},
		"a kill has freed little": {512, 490, 501},
	} {
		g := guard{limit: tt.limit * mib, lowest: tt.lowest * mib}
		assert.False(t, g.mustKill(tt.allowed*mib), name)
		assert.True(t, g.mustKill(tt.allowed*mib+1), name)
	}
}

func TestGuard_ReadsOftenOnlyNearTheLimit(t *testing.T) {
	g := guard{limit: 1024 * mib}
	assert.Equal(t, 125*time.Millisecond, g.pause(24*mib))
	assert.Equal(t, minPause, g.pause(1030*mib))
}
