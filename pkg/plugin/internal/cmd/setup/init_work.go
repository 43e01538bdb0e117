package setup

import (
	"errors"
	"fmt"

	"github.com/spf13/pflag"
)

// workName is the runtime that kubectl sandbox work uses by default.
const workName = "work"

// completeWork sets what --work implies, unless other flags have.
func (o *initOptions) completeWork(flags *pflag.FlagSet) error {
	if err := o.access.api.check(); err != nil {
		return err
	}
	if o.access.api.name != "" && o.access.api.secret == "" && !o.apply {
		return errors.New("--api needs --apply to store the key, which is never printed: add that, or --api-secret")
	}
	if !o.Work {
		return nil
	}
	for _, flag := range []string{
		"project", "root", "full-root", "evaluations", "groups", "snapshots", "reuse", "e2b", "pool", "workdir", "disk",
	} {
		if flags.Changed(flag) {
			return fmt.Errorf("--work and --%s cannot be combined, because a run has a copy of your folder and its home "+
				"on the workspace volume: give one of them", flag)
		}
	}
	o.GatewayOnly = o.GatewayOnly || !flags.Changed("gateway-only")
	o.CPU = "4"
	if !flags.Changed("memory") {
		o.Memory = "4Gi"
	}
	return nil
}
