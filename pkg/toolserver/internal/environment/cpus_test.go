package environment

import (
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/cgroup"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
)

func TestWorkers_AreTheCPULimitRoundedUp_AndTheImageWins(t *testing.T) {
	const nodeCPUs = 8
	for name, tt := range map[string]struct{ quota, given, want string }{
		"one CPU":                {quota: "100000", want: "1"},
		"a part of one":          {quota: "10000", want: "1"},
		"two and a part":         {quota: "210000", want: "3"},
		"more than the node has": {quota: "1600000"},
		"no limit":               {quota: "max"},
		"only the pod tells":     {quota: "max", given: cpuLimitVariable + "=1500", want: "2"},
		"the cgroup knows best":  {quota: "400000", given: cpuLimitVariable + "=1500", want: "4"},
		"not a number":           {quota: "max", given: cpuLimitVariable + "=-1"},
		"the image's own":        {quota: "100000", given: "OMP_NUM_THREADS=6 PYTHON_CPU_COUNT=6", want: "6"},
	} {
		own := cgroup.Open(fstest.MapFS{
			"sys/fs/cgroup/memory.events": {},
			"sys/fs/cgroup/cpu.max":       {Data: []byte(tt.quota + " 100000\n")},
		})
		env := process.Environment(strings.Fields(tt.given))
		limitWorkers(&env, cpuLimit(own, env), nodeCPUs)
		assert.Equal(t, tt.want, env.Get("OMP_NUM_THREADS"), name)
		assert.Equal(t, tt.want, env.Get("PYTHON_CPU_COUNT"), name)
	}
}
