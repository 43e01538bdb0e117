package scenario

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"

	"github.com/altairalabs/omnia-sandboxes/test/measure"
	"github.com/altairalabs/omnia-sandboxes/test/report"
)

const (
	// baselineRelease has the Python package that uses MCP, and a thread for each asynchronous call.
	baselineRelease    = "c1ed730"
	theBaselinePackage = "the package of " + baselineRelease

	// The baseline can run only 64 commands in one sandbox.
	pythonSandboxes       = 8
	fewAtOnce, manyAtOnce = 40, 400
	manyTurns             = 3
)

// python measures commands from the Python package.
func (n installed) python(ctx context.Context) (_ report.Section, err error) {
	section := report.Section{ID: "python", Title: "Commands from Python",
		About: "A further command is true, from the blocking class. Those at once are sleep 2, from asyncio, " +
			"in eight sandboxes. Both packages call the same gateway and sandboxes."}
	dir, err := os.MkdirTemp("", "python-")
	if err != nil {
		return section, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	if err := n.extract(ctx, baselineRelease, "clients/python", dir); err != nil {
		return section, err
	}
	args := []string{"python3", "test/bench/scenario/programs/commands.py", n.runtime}
	for i := range pythonSandboxes {
		session := numbered("s", i)
		if _, err := n.acquire(ctx, n.agent, session, initSandbox); err != nil {
			return section, err
		}
		args = append(args, session)
	}
	ours, err := n.startProgram(ctx, nil, args...)
	if err != nil {
		return section, err
	}
	defer func() { err = errors.Join(err, ours.close()) }()
	baseline, err := n.startProgram(ctx, []string{"PYTHONPATH=" + filepath.Join(dir, "clients", "python")}, args...)
	if err != nil {
		return section, err
	}
	defer func() { err = errors.Join(err, baseline.close()) }()
	if err := pause(ctx, quietAfterPods); err != nil {
		return section, err
	}
	section.Rows, err = n.comparePackages(ctx, ours, baseline)
	return section, err
}

func (n installed) comparePackages(ctx context.Context, ours, baseline *program) ([]report.Row, error) {
	const one = "a further command"
	times, err := measure.InTurns(ctx, commandWarmUp, n.turns(commandTurns),
		ours.timed(one, "1"), baseline.timed(theBaselinePackage, "1"))
	if err != nil {
		return nil, err
	}
	rows := beside(one, times[0], theBaselinePackage, times[1], targets{p50: report.AtMost(1)})

	many := fmt.Sprint(manyAtOnce, " commands at once")
	times, err = measure.InTurns(ctx, 1, n.turns(manyTurns),
		ours.timed(many, strconv.Itoa(manyAtOnce)), baseline.timed(theBaselinePackage, strconv.Itoa(manyAtOnce)))
	if err != nil {
		return nil, err
	}
	rows = append(rows, beside(many, times[0], theBaselinePackage, times[1], targets{})[0])

	withFew, fewErr := threadsFor(ours, fewAtOnce)
	withMany, manyErr := threadsFor(ours, manyAtOnce)
	ofBaseline, baselineErr := threadsFor(baseline, manyAtOnce)
	threadsBeside := func(name string, floor float64, target *report.Target) report.Row {
		return report.Row{
			What: many, Measure: "threads", Unit: report.Count, Value: withMany, FloorName: name, Floor: &floor, Target: target,
		}
	}
	rows = append(rows, threadsBeside(fmt.Sprint(fewAtOnce, " at once"), withFew, report.AtMost(1)),
		threadsBeside(theBaselinePackage, ofBaseline, nil))
	return rows, errors.Join(fewErr, manyErr, baselineErr)
}

func threadsFor(p *program, commands int) (float64, error) {
	answer, err := p.ask(strconv.Itoa(commands))
	if err != nil {
		return 0, err
	}
	return strconv.ParseFloat(answer, 64)
}
