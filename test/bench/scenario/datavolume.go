package scenario

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/altairalabs/omnia-sandboxes/test/measure"
	"github.com/altairalabs/omnia-sandboxes/test/report"
)

// dataVolume compares two pools whose classes differ only in a volume.
func (n installed) dataVolume(ctx context.Context) (report.Section, error) {
	section := report.Section{ID: "volume", Title: "A data volume",
		About: "A new conversation's first command through the gateway, from a full pool. " +
			"The volume is a PersistentVolumeClaim with 1 GiB in 1,024 files."}
	const runtime, fill = "data", "for i in $(seq 1024); do head -c 1M /dev/zero >/mnt/data/$i; done; sync"
	err := errors.Join(
		n.init(ctx, "loader", "--volume=data:rw"),
		n.runPlugin(ctx, "run", "--runtime=loader", "--", "sh", "-ec", fill),
		n.init(ctx, runtime, "--volume=data", fmt.Sprint("--pool=", poolSize)))
	if err != nil {
		return section, err
	}
	pools := []pool{n.initPool(), n.poolOf(runtime)}
	fromPool := func(name, runtime string) measure.Path {
		take := n.firstCommand(runtime, initSandbox)
		return measure.Path{Name: name, Take: func(ctx context.Context, turn int) (time.Duration, error) {
			for _, each := range pools {
				if err := each.settle(ctx, poolSize, poolSize); err != nil {
					return 0, err
				}
			}
			if err := pause(ctx, time.Second); err != nil {
				return 0, err
			}
			return take(ctx, turn)
		}}
	}
	const what, floor = "a first command with a volume of 1 GiB", "without a volume"
	times, err := measure.InTurns(ctx, poolWarmUp, n.turns(poolTurns), fromPool(what, runtime), fromPool(floor, n.runtime))
	if err != nil {
		return section, err
	}
	section.Rows = beside(what, times[0], floor, times[1], targets{p50: report.AtMost(1.2)})
	return section, nil
}
