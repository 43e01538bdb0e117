package setup

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/spf13/pflag"
)

const (
	// evaluationsInUse leaves it to the harness and the nodes to limit most runs.
	evaluationsInUse = 100
	// evaluationsMebibytes is the memory that is reserved for a task that names none.
	evaluationsMebibytes = 256
)

func (o *initOptions) addEvaluationsFlags(flags *pflag.FlagSet) {
	flags.BoolVar(&o.Evaluations, "evaluations", false, "Run benchmarks that were written for Docker. It implies "+
		"--full-root, --snapshots, --gateway-only and, for a new class, --groups and --transparent-network. "+
		"It needs --internet, --allow or --no-network. By default, a "+
		"task may name any image of Docker Hub, and reserves the size that it names, up to 16 CPUs, 64Gi of memory "+
		"and 100Gi of disk. Without one, it reserves one CPU, which its services share, and may use 8 CPUs, 16Gi "+
		"and 50Gi")
	flags.BoolVar(&o.noNetwork, "no-network", false, "Confirm that the sandboxes of --evaluations get no network")
}

// completeEvaluations sets what --evaluations implies, unless other flags have.
func (o *initOptions) completeEvaluations(flags *pflag.FlagSet) error {
	hasNetwork := o.access.allowsAny()
	switch {
	case o.noNetwork && hasNetwork:
		return errors.New("--no-network cannot be combined with --internet, --allow or --tcp: give one of them")
	case !o.Evaluations:
		return nil
	case !o.noNetwork && !hasNetwork:
		return errors.New("--evaluations needs a choice of network, because most benchmarks download packages and " +
			"score 0 without them: give --internet for all public hosts as in Docker, --allow with your mirrors, or " +
			"--no-network")
	}
	for _, flag := range []string{"root", "e2b", "workdir", "project"} {
		if flags.Changed(flag) {
			return fmt.Errorf("--evaluations and --%s cannot be combined, because each task chooses its own user and "+
				"folder: give one of them", flag)
		}
	}
	o.FullRoot = true
	o.Snapshots = true
	o.GatewayOnly = o.GatewayOnly || !flags.Changed("gateway-only")
	o.CPU = "8"
	if !flags.Changed("cpu-request") {
		o.CPURequest = "1"
	}
	if !flags.Changed("memory") {
		o.Memory = "16Gi"
	}
	if !flags.Changed("disk") {
		o.Disk = "50Gi"
	}
	if !flags.Changed("images") {
		o.Allowed.Images = []string{"docker.io/*"}
	}
	o.Allowed.MaxCPU = cmp.Or(o.Allowed.MaxCPU, "16")
	o.Allowed.MaxMemory = cmp.Or(o.Allowed.MaxMemory, "64Gi")
	o.Allowed.MaxDisk = cmp.Or(o.Allowed.MaxDisk, "100Gi")
	return nil
}
