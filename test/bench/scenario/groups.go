package scenario

import (
	"context"
	"errors"
	"time"

	"github.com/altairalabs/omnia-sandboxes/test/measure"
	"github.com/altairalabs/omnia-sandboxes/test/report"
)

// groups measures the start of a group.
func (n installed) groups(ctx context.Context) (_ report.Section, err error) {
	const group, unrelated = "a group of three", "three unrelated sandboxes at once"
	section := report.Section{ID: "groups", Title: "The start of a group",
		About: "From the Python package's call until true has run in all three sandboxes, without a pool."}
	if err := n.loadTaskImages(ctx, 0); err != nil {
		return section, err
	}
	r, err := n.withMachines(ctx, "groups", append(imageFlags, "--groups")...)
	if err != nil {
		return section, err
	}
	python, err := n.startProgram(ctx, []string{"OMNIA_SANDBOX_TOKEN=" + r.caller.Token},
		"python3", "test/bench/scenario/programs/groups.py", r.runtime)
	if err != nil {
		return section, err
	}
	defer func() { err = errors.Join(err, python.close()) }()
	start := func(name, line string) measure.Path {
		return measure.Path{Name: name, Take: func(ctx context.Context, turn int) (time.Duration, error) {
			took, err := python.timed(name, line).Take(ctx, turn)
			return took, errors.Join(err, python.do("end"), n.awaitNoPods(ctx))
		}}
	}
	times, err := measure.InTurns(ctx, coldWarmUp, n.turns(coldTurns),
		desynchronized([]measure.Path{start(group, "group"), start(unrelated, "unrelated")})...)
	if err == nil {
		section.Rows = beside(group, times[0], unrelated, times[1], targets{p50: report.AtMost(1.3)})
	}
	return section, err
}
