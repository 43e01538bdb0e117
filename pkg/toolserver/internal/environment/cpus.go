package environment

import (
	"cmp"
	"fmt"
	"math"
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/cgroup"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/filesystem"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
)

// cpuLimitVariable has the CPU limit in thousandths of a core. Package hostobjects sets it for a pod with a
// RuntimeClass, because gVisor may not show the limit in the cgroup.
const cpuLimitVariable = "SANDBOX_CPU_LIMIT_MILLICORES"

// workerVariables tell programs how many CPUs to use. The BLAS libraries have variables of their own, which are left
// out because they would override a caller's OMP_NUM_THREADS. Numba's would make a request for more threads fail.
var workerVariables = []string{
	"OMP_NUM_THREADS",  // GNU nproc, OpenMP, OpenBLAS, MKL and PyTorch
	"PYTHON_CPU_COUNT", // from Python 3.13 on
	"GOMAXPROCS",       // Go reads the cgroup only from 1.25 on
	"PYTEST_XDIST_AUTO_NUM_WORKERS",
}

// cpuLimit returns how many cores the sandbox may use; zero if it has no limit.
func cpuLimit(own cgroup.Cgroup, env process.Environment) float64 {
	if limit := own.CPULimit(); limit > 0 {
		return limit
	}
	millicores, err := strconv.ParseUint(env.Get(cpuLimitVariable), 10, 32)
	if err != nil {
		return 0
	}
	return float64(millicores) / 1000
}

// limitWorkers has programs size themselves to a CPU limit, and not to the node. CPU affinity would convince every
// program, but the sandboxes of a node would then compete for the same CPUs while others are idle.
func limitWorkers(env *process.Environment, limit float64, nodeCPUs int) {
	workers := int(math.Ceil(limit))
	if workers == 0 || workers >= nodeCPUs {
		return
	}
	for _, name := range workerVariables {
		env.SetDefault(name, strconv.Itoa(workers))
	}
}

// UsableCores returns how many cores the sandbox can keep busy.
func UsableCores(own cgroup.Cgroup, env process.Environment) float64 {
	node := float64(runtime.NumCPU())
	return min(cmp.Or(cpuLimit(own, env), node), node)
}

// RecordStarvation writes the seconds for the evaluation providers, which read them in _evaluations/cpus.py.
func RecordStarvation(waited, used time.Duration) {
	text := fmt.Sprintf("%.1f %.1f\n", waited.Seconds(), used.Seconds())
	_ = filesystem.Replace("/dev/shm/.sandbox-starved", strings.NewReader(text), 0o644) // the folder may be full
}
