package toolserver

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/assert"
)

// limitCPU sets a quota for the default period of 100 ms.
func limitCPU(t *testing.T, cgroup string, percent int) {
	quota := strconv.Itoa(percent * 1000)
	if !hasCgroupV2() {
		write(t, cgroup, "cpu.cfs_quota_us", quota)
		return
	}
	write(t, cgroupRoot, "cgroup.subtree_control", "+memory") // the tool server recognises v2 by that controller
	write(t, cgroup, "cpu.max", quota)
}

func TestCPULimit_IsWhatNprocPrints(t *testing.T) {
	s := startContainer(t, limits{cpuPercent: 90})
	assert.Equal(t, "1\n", s.run("nproc").Stdout)
	assert.Equal(t, "1\n", s.run("env -i /dev/shm/sandbox-tools exec -- nproc").Stdout, "kubectl sandbox shell")
	own := object{"command": "nproc", "env": []string{"OMP_NUM_THREADS=3"}}
	assert.Equal(t, "3\n", s.call("run_command", own).Stdout)
}
