package toolserver

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/sandboxmetrics"
)

func TestCPULimit_IsWhatNprocPrints(t *testing.T) {
	s := startContainer(t, limits{cpuPercent: 90})
	assert.Equal(t, "1\n", s.run("nproc").Stdout)
	assert.Equal(t, "1\n", s.run("env -i /dev/shm/sandbox-tools exec -- nproc").Stdout, "kubectl sandbox shell")
	own := object{"command": "nproc", "env": []string{"OMP_NUM_THREADS=3"}}
	assert.Equal(t, "3\n", s.call("run_command", own).Stdout)
	assert.InDelta(t, 0.9, s.metrics().CPULimit, 0.001)
}

func (s *sandbox) metrics() sandboxmetrics.Sample {
	s.t.Helper()
	samples, err := sandboxmetrics.Read(s.t.Context(), s.client.Transport, false)
	require.NoError(s.t, err)
	return samples[0]
}

func TestMetrics_FollowTheContainersMemory(t *testing.T) {
	s := startContainer(t, limits{memoryMiB: memoryLimit})
	before := s.metrics()
	assert.EqualValues(t, memoryLimit<<20, before.MemoryLimit)
	require.NotNil(t, before.MemoryUsed)

	s.run("head -c 64M /dev/zero >/tmp/in-memory; head -c 32M /dev/zero >/mnt/cached")
	assert.Eventually(t, func() bool { // the kernel updates its statistics in batches
		now := s.metrics()
		grown := *now.MemoryUsed - *before.MemoryUsed
		return grown > 60<<20 && grown < 90<<20 && *now.MemoryCached > 28<<20
	}, waittest.Patience, tick)
}
