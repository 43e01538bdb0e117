package scenario

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/altairalabs/omnia-sandboxes/test/measure"
	"github.com/altairalabs/omnia-sandboxes/test/meter"
	"github.com/altairalabs/omnia-sandboxes/test/report"
)

// leastShare is how much of a profile a program must have to get a row.
const leastShare = 0.02

const idleProfile = 20 * time.Second

// profiles has the CPU time that the machine's programs spent on each kind of operation.
type profiles map[string]*profiled

type profiled struct {
	cpu        meter.Profile
	operations int
}

// during profiles some work, which returns how many operations it has made.
func (p profiles) during(what string, work func() (int, error)) error {
	if p[what] == nil {
		p[what] = &profiled{cpu: meter.Profile{}}
	}
	return p[what].cpu.Add(func() error {
		operations, err := work()
		p[what].operations += operations
		return err
	})
}

// idle profiles the machine while the benchmark does nothing. An operation is a second.
func (p profiles) idle(ctx context.Context, what string) error {
	return p.during(what, func() (int, error) { return int(idleProfile.Seconds()), pause(ctx, idleProfile) })
}

// timed profiles one turn's operation, and returns how long it took. It leaves out the turns of the warm-up.
func (p profiles) timed(what string, turn int, operation func() error) (took time.Duration, err error) {
	if turn < coldWarmUp {
		return 0, operation()
	}
	err = p.during(what, func() (int, error) {
		began := time.Now()
		err := operation()
		took = time.Since(began)
		return 1, err
	})
	return took, err
}

// rows returns the CPU time of one operation of each kind, in all and by program.
func (p profiles) rows() (rows []report.Row) {
	for _, what := range slices.Sorted(maps.Keys(p)) {
		one := p[what]
		add := func(program string, spent time.Duration) {
			rows = append(rows, report.Row{
				What: "CPU for " + what, Measure: program, Unit: report.Milliseconds, Samples: one.operations,
				Value: measure.Milliseconds(spent) / float64(max(one.operations, 1)),
			})
		}
		add("all programs", one.cpu.Total())
		for _, program := range one.cpu.Busiest(leastShare) {
			add(program, one.cpu[program])
		}
	}
	return rows
}
