package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"
)

// runner runs a plan, and reports on it.
type runner struct {
	out     io.Writer
	now     func() time.Time
	execute func(context.Context, suite) (output string, err error)

	began    time.Time
	mu       sync.Mutex
	outcomes map[string]outcome
}

// outcome is how a suite has ended.
type outcome struct {
	passed      bool
	began, took time.Duration
	output      string
}

// run reports whether every suite has passed. A failure does not stop the others, unless it is in the first stage.
func (r *runner) run(ctx context.Context, p plan) bool {
	r.began = r.now()
	r.outcomes = map[string]outcome{}
	for i, stage := range p.stages {
		var lanes sync.WaitGroup
		for _, lane := range stage {
			lanes.Go(func() { r.runLane(ctx, lane) })
		}
		lanes.Wait()
		if i == 0 && !r.passed(p.stages[:1]) {
			break
		}
	}
	r.report(p)
	return r.passed(p.stages)
}

func (r *runner) runLane(ctx context.Context, suites lane) {
	for _, s := range suites {
		if ctx.Err() != nil {
			return
		}
		began := r.elapsed()
		r.print("==== %s: %s begins\n", clock(began), s.target)
		output, err := r.execute(ctx, s)
		ended := outcome{passed: err == nil, began: began, took: r.elapsed() - began, output: output}
		if err != nil {
			ended.output += err.Error() + "\n"
			r.print("%s", withoutProgress(ended.output))
		}
		r.print("==== %s: %s %s\n", clock(r.elapsed()), s.target, verdict(ended.passed))
		r.mu.Lock()
		r.outcomes[s.target] = ended
		r.mu.Unlock()
	}
}

func (r *runner) elapsed() time.Duration { return r.now().Sub(r.began) }

func (r *runner) print(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	fmt.Fprintf(r.out, format, args...)
}

func (r *runner) passed(stages []stage) bool {
	return !slices.ContainsFunc(suitesOf(stages), func(s suite) bool { return !r.outcomes[s.target].passed })
}
