package starvation

import (
	"fmt"
	"testing"
	"testing/fstest"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/cgroup"
)

const ms = time.Millisecond

func TestWaitSince_CountsOnlyWhatOthersCauseOnBusyCPUs(t *testing.T) {
	last := reading{waits: map[string]time.Duration{"old": time.Second}}
	for name, tt := range map[string]struct{ waited, used, busy, idle, want time.Duration }{
		"a busy node":                  {waited: 450 * ms, used: 50 * ms, busy: time.Second, want: 450 * ms},
		"its own threads fill it":      {waited: 3000 * ms, used: time.Second, busy: time.Second},
		"its own threads, and others":  {waited: 3000 * ms, used: 400 * ms, busy: time.Second, want: 100 * ms},
		"it has a whole CPU":           {waited: 3000 * ms, used: 500 * ms, busy: time.Second},
		"two threads that share a CPU": {waited: 400 * ms, used: 500 * ms, busy: 800 * ms, idle: 200 * ms},
	} {
		waits := map[string]time.Duration{"old": time.Second + tt.waited/2, "new": tt.waited / 2}
		now := reading{waits: waits, used: tt.used, busy: tt.busy, idle: tt.idle, at: last.at.Add(interval)}
		assert.Equal(t, tt.want, now.waitSince(last, 1), name)
		assert.Zero(t, now.waitSince(last, 10), "it has had a tenth of a CPU")
	}
}

func TestIsStarved_AfterALongWaitThatIsNotSmallBesideTheWork(t *testing.T) {
	assert.False(t, isStarved(900*ms, 100*ms))
	assert.False(t, isStarved(3*time.Second, 100*time.Second))
	assert.True(t, isStarved(3*time.Second, 20*time.Second))
}

func TestRead_LeavesOutTheToolServerAndTheTotalOfAllCPUs(t *testing.T) {
	cpu := 0
	for mayRunOn := affinity(); !mayRunOn(cpu); {
		cpu++
	}
	const times = " 1 2 3 40 50 4 5 6 0 0\n"
	root := fstest.MapFS{
		"proc/1/task/1/schedstat":   {Data: []byte("1 2 3\n")},
		"proc/12/task/13/schedstat": {Data: []byte("5000000 7000000 9\n")},
		"proc/stat":                 {Data: fmt.Appendf(nil, "cpu  %[1]d%[2]scpu%[1]d%[2]sintr 1 2\n", cpu, times)},
	}
	want := reading{waits: map[string]time.Duration{"proc/12/task/13/schedstat": 7 * ms}, busy: 210 * ms, idle: 900 * ms}
	assert.Equal(t, want, read(root, cgroup.Open(root)))
}
