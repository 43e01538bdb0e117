package metrics

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/sandboxmetrics"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/cgroup"
)

const mib = 1 << 20

func twoCores() float64 { return 2 }

// container is a cgroup v2 whose use of CPU a test sets.
type container struct {
	files fstest.MapFS
	used  time.Duration
}

func newContainer() *container {
	c := &container{files: fstest.MapFS{
		"sys/fs/cgroup/memory.events": {},
		"sys/fs/cgroup/memory.max":    {Data: []byte("4096\n")},
		"sys/fs/cgroup/memory.stat":   {Data: []byte("active_anon 1000\nkernel 24\ninactive_file 2048\n")},
	}}
	c.works(time.Second)
	return c
}

func (c *container) works(cpuTime time.Duration) {
	c.used += cpuTime
	c.files["sys/fs/cgroup/cpu.stat"] = &fstest.MapFile{Data: fmt.Appendf(nil, "usage_usec %d\n", c.used.Microseconds())}
}

func TestSamples_HaveTheCgroupsFigures_AndCPUOfTheLastSeconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newContainer()
		r := NewRecorder(cgroup.Open(c.files), twoCores, &Disk{})
		c.works(interval * 3 / 2)
		time.Sleep(interval)
		r.record()
		want := sandboxmetrics.Sample{
			Time: time.Now(), CPUUsed: new(1.5), CPULimit: 2,
			MemoryUsed: new(int64(1024)), MemoryCached: new(int64(2048)), MemoryLimit: 4096,
		}
		assert.Equal(t, []sandboxmetrics.Sample{want, want}, r.Samples(true), "the window is never empty")

		c.works(time.Second)
		time.Sleep(2 * time.Second)
		want.Time = time.Now()
		want.CPUUsed = new(0.5)
		assert.Equal(t, []sandboxmetrics.Sample{want}, r.Samples(false))
	})
}

func TestSamples_WithoutACgroup_InventNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewRecorder(cgroup.Open(fstest.MapFS{}), twoCores, &Disk{})
		time.Sleep(interval)
		assert.Equal(t, []sandboxmetrics.Sample{{Time: time.Now(), CPULimit: 2}}, r.Samples(true))
	})
}

func TestHistory_IsTheLastHour_AndScansNoDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := &Disk{Path: t.TempDir(), Limit: mib}
		r := NewRecorder(cgroup.Open(newContainer().files), twoCores, disk)
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Hour+time.Second)
		defer cancel()
		r.Run(ctx)
		assert.Zero(t, disk.measuredAt)

		samples := r.Samples(true)
		require.Len(t, samples, maxHistory+1)
		assert.LessOrEqual(t, len(samples), sandboxmetrics.MaxSamples)
		assert.WithinDuration(t, time.Now().Add(-time.Hour), samples[0].Time, interval)
		assert.Nil(t, samples[0].DiskUsed)
		assert.Equal(t, new(int64(0)), samples[maxHistory].DiskUsed)
	})
}

func TestDisk_WithALimit_AddsUpItsOwnFiles(t *testing.T) {
	dir, outside := t.TempDir(), t.TempDir()
	content := make([]byte, mib)
	_, _ = rand.Read(content) // a file system may compress zeros
	require.NoError(t, errors.Join(
		os.MkdirAll(filepath.Join(dir, "a/b"), 0o755),
		os.WriteFile(filepath.Join(dir, "a/b/file"), content, 0o644),
		os.Link(filepath.Join(dir, "a/b/file"), filepath.Join(dir, "hard")),
		os.WriteFile(filepath.Join(outside, "file"), content, 0o644),
		os.Symlink(outside, filepath.Join(dir, "link")),
		os.WriteFile(filepath.Join(dir, "sparse"), nil, 0o644),
		os.Truncate(filepath.Join(dir, "sparse"), 1<<30),
	))
	synctest.Test(t, func(t *testing.T) { // so that the scan is never too slow
		disk := &Disk{Path: dir, Limit: 8 * mib}
		got := disk.use(0)
		assert.EqualValues(t, 8*mib, got.limit)
		assert.InDelta(t, mib, *got.used, mib/8)

		require.NoError(t, os.WriteFile(filepath.Join(dir, "more"), content, 0o644))
		disk.took = time.Minute / pauseFactor
		assert.Equal(t, got, disk.use(0), "a slow scan is not repeated at once")
		time.Sleep(time.Minute)
		assert.InDelta(t, 2*mib, *disk.use(0).used, mib/8)
	})
}

func TestDisk_WithoutALimit_IsItsFileSystem_WhichTheHistoryAsksOnceAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := &Disk{Path: t.TempDir()}
		got := disk.forHistory()
		require.NotNil(t, got.used)
		assert.Greater(t, got.limit, *got.used)

		require.NoError(t, os.Remove(disk.Path))
		time.Sleep(maxAge - time.Second)
		assert.Equal(t, got, disk.forHistory())
		time.Sleep(time.Second)
		assert.Zero(t, disk.forHistory())
	})
}

// BenchmarkRecord shows what an idle sandbox does in each interval.
func BenchmarkRecord(b *testing.B) {
	own := cgroup.Open(os.DirFS("/"))
	r := NewRecorder(own, own.CPULimit, &Disk{Path: b.TempDir()})
	for b.Loop() {
		r.record()
	}
}
