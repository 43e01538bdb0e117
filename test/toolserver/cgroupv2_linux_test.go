package toolserver

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
)

func onlyWithCgroupV2(t *testing.T) {
	if !*cgroupV2 {
		t.Skip("make test-cgroup-v2 runs it")
	}
}

func TestCgroupV2_ContainersHaveTheCgroupOfAPodsContainer(t *testing.T) {
	onlyWithCgroupV2(t)
	for _, c := range []caller{startContainer(t, limits{memoryMiB: memoryLimit}).as(""), newPod(t, 0).start()} {
		assert.Equal(t, "0::/", c.sh("cat /proc/1/cgroup"))
		assert.Regexp(t, "^cgroup /sys/fs/cgroup cgroup2 ro,", c.sh("grep /sys/fs/cgroup /proc/mounts | tail -n1"))
		settings := c.sh("cd /sys/fs/cgroup; cat memory.max memory.swap.max memory.oom.group")
		assert.Equal(t, []string{strconv.Itoa(memoryLimit << 20), "0", "1"}, strings.Fields(settings))
	}
}

func TestCgroupV2_Metrics_FollowTheContainersCPU(t *testing.T) {
	onlyWithCgroupV2(t)
	s := startContainer(t, limits{cpuPercent: 20})
	usesBetween := func(low, high float64) func() bool {
		return func() bool {
			used := s.metrics().CPUUsed
			return used != nil && *used >= low && *used <= high
		}
	}
	busy := s.call("start_process", object{"command": "while :; do :; done"})
	require.Eventually(t, usesBetween(0.18, 0.22), waittest.Patience, time.Second)
	s.call("stop_process", object{"pid": busy.PID})
	require.Eventually(t, usesBetween(0, 0.1), waittest.Patience, time.Second) // each request uses CPU too
}

// fillKernel returns a command that repeats a Python statement until the container is within 8 MiB of its limit.
func fillKernel(statement string) string {
	return fmt.Sprintf(`ulimit -n hard; python3 -c '
import os, socket, time
def used():
    stat = dict(line.split() for line in open("/sys/fs/cgroup/memory.stat"))
    return sum(int(stat[name]) for name in ("anon", "shmem", "kernel"))
kept = [b"x" * (100 << 20)]
while used() < %d << 20:
    %s
time.sleep(600)'`, memoryLimit-8, statement)
}

func TestCgroupV2_MemoryThatTheKernelHoldsForACommand_Counts(t *testing.T) {
	onlyWithCgroupV2(t)
	for name, statement := range map[string]string{
		"socket buffers":        `kept += socket.socketpair(); kept[-1].send(bytes(150_000))`,
		"empty files in memory": `for _ in range(500): os.mknod("/dev/shm/" + os.urandom(8).hex())`,
	} {
		t.Run(name, func(t *testing.T) {
			s := startContainer(t, limits{memoryMiB: memoryLimit})
			got := s.run(fillKernel(statement))
			assert.Equal(t, result{ExitCode: 137, OutOfMemory: true, Notice: got.Notice}, got)
			assert.Equal(t, "oom_kill 0\n", s.run(kernelKills).Stdout)
		})
	}
}

func TestCgroupV2_CachedDirectoryEntriesDoNotCount(t *testing.T) {
	onlyWithCgroupV2(t)
	s := startContainer(t, limits{memoryMiB: memoryLimit})
	before := *s.metrics().MemoryUsed
	s.run(`python3 -c 'import os; any(os.access(f"/mnt/{i:0255}", 0) for i in range(50_000))'`)
	s.eventually(`test $(sed -n 's/^slab_reclaimable //p' /sys/fs/cgroup/memory.stat) -gt 30000000`)
	assert.Less(t, *s.metrics().MemoryUsed-before, int64(15<<20))
}

func TestCgroupV2_ASnapshotLargerThanTheMemoryLimit_KillsNothing(t *testing.T) {
	onlyWithCgroupV2(t)
	source := newPod(t, 0).start()
	require.Empty(t, source.call("run_code", object{"code": `x = b"x" * (180 << 20)`}).Error)
	source.sh("head -c 30M /dev/urandom | tee /data/{1..9} >/dev/null")
	archive := source.takeSnapshot()
	require.Greater(t, len(archive), memoryLimit<<20)
	assert.Equal(t, result{Result: "180\n"}, source.call("run_code", object{"code": "len(x) >> 20"}))

	fork := newPod(t, 0).start()
	fork.mustRequest("PUT "+archiveURL+"&snapshot=a", archive)
	assert.Equal(t, source.sh("cksum /data/*"), fork.sh("cksum /data/*"))
}
