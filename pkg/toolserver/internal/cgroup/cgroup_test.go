package cgroup

import (
	"testing"
	"testing/fstest"
	"time"

	"github.com/stretchr/testify/assert"
)

// test/toolserver reads a real cgroup, of the version that the machine has.

type texts = map[string]string

func files(inCgroup texts) fstest.MapFS {
	root := fstest.MapFS{"proc/meminfo": {Data: []byte("SwapTotal:     9 kB\nSwapFree:      3 kB\n")}}
	for name, text := range inCgroup {
		root["sys/fs/cgroup/"+name] = &fstest.MapFile{Data: []byte(text)}
	}
	return root
}

func TestCPULimit(t *testing.T) {
	for name, tt := range map[string]struct {
		files texts
		want  float64
	}{
		"v2":                 {texts{"memory.events": "", "cpu.max": "150000 100000\n"}, 1.5},
		"v2 without a limit": {texts{"memory.events": "", "cpu.max": "max 100000\n"}, 0},
		"v1":                 {texts{"cpu/cpu.cfs_quota_us": "25000\n", "cpu/cpu.cfs_period_us": "50000\n"}, 0.5},
		"v1 without a limit": {texts{"cpu/cpu.cfs_quota_us": "-1\n", "cpu/cpu.cfs_period_us": "100000\n"}, 0},
		"no period":          {texts{"cpu/cpu.cfs_quota_us": "25000\n"}, 0},
		"no cgroup":          {nil, 0},
	} {
		assert.Equal(t, tt.want, Open(files(tt.files)).CPULimit(), name)
	}
}

func TestUse_IsTheSameInBothVersions(t *testing.T) {
	for version, inCgroup := range map[string]texts{
		"v1": {
			"cpuacct/cpuacct.usage": "2000000000\n",
			"memory/memory.stat": "active_anon 1\ntotal_inactive_anon 100\ntotal_active_anon 200\n" +
				"total_inactive_file 1000\ntotal_active_file 2000\ntotal_unevictable 10\n",
		},
		"v2": {
			"memory.events": "",
			"cpu.stat":      "usage_usec 2000000\nuser_usec 1500000\n",
			"memory.stat":   "inactive_anon 100\nactive_anon 200\ninactive_file 1000\nactive_file 2000\nunevictable 10\n",
		},
	} {
		c := Open(files(inCgroup))
		assert.Equal(t, 2*time.Second, c.CPUTime(), version)
		assert.Equal(t, Memory{Anonymous: 300, Unswappable: 10, Cached: 3000}, c.Memory(), version)
		assert.EqualValues(t, 310, c.Unreclaimable(), version)
	}
}

func TestUnreclaimable_CgroupV2(t *testing.T) {
	const stat = "anon 9000\nfile 700000\nkernel_stack 10\npagetables 20\npercpu 30\nsock 5\nshmem 1000\n" +
		"inactive_anon 6000\nactive_anon 4000\ninactive_file 699000\nunevictable 200\n" +
		"slab_reclaimable 50000\nslab_unreclaimable 40\n"
	for name, tt := range map[string]struct {
		more, swapMax string
		want          int64
	}{
		"cached files and inodes do not count": {more: "kernel 50700\n", swapMax: "0\n", want: 10905},
		"an older kernel":                      {want: 10305},
		"swap":                                 {swapMax: "1500\n", want: 10305 - 1000},
		"more swap than the node has":          {swapMax: "max\n", want: 10305 - 3072},
	} {
		root := files(map[string]string{
			"memory.events": "", "memory.stat": stat + tt.more,
			"memory.swap.max": tt.swapMax, "memory.swap.current": "500\n",
		})
		assert.Equal(t, tt.want, Open(root).Unreclaimable(), name)
	}
}
