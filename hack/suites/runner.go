package main

import (
	"context"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"sync"
	"text/tabwriter"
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

// run reports whether every suite has passed. A failure does not stop the others, unless it is in the first stage, which they all need.
func (r *runner) run(ctx context.Context, plan []stage) bool {
	r.began, r.outcomes = r.now(), map[string]outcome{}
	for i, stage := range plan {
		var lanes sync.WaitGroup
		for _, lane := range stage {
			lanes.Go(func() { r.runLane(ctx, lane) })
		}
		lanes.Wait()
		if i == 0 && !r.passed(plan[:1]) {
			break
		}
	}
	r.report(plan)
	return r.passed(plan)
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
		}
		r.print("%s==== %s: %s %s\n", ended.output, clock(r.elapsed()), s.target, verdict(ended.passed))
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

func (r *runner) passed(plan []stage) bool {
	return !slices.ContainsFunc(suitesOf(plan), func(s suite) bool { return !r.outcomes[s.target].passed })
}

// report repeats why suites have failed, since their output may be far above, and prints the table.
func (r *runner) report(plan []stage) {
	for _, s := range suitesOf(plan) {
		if ended, ran := r.outcomes[s.target]; ran && !ended.passed {
			fmt.Fprintf(r.out, "\nWhy %s failed:\n%s", s.target, firstFailure(ended.output))
		}
	}
	table := tabwriter.NewWriter(r.out, 0, 0, 3, ' ', 0)
	fmt.Fprintln(table, "\nSUITE\tRESULT\tBEGAN\tTOOK")
	for _, s := range suitesOf(plan) {
		if ended, ran := r.outcomes[s.target]; ran {
			fmt.Fprintf(table, "%s\t%s\t%s\t%s\n", s.target, verdict(ended.passed), clock(ended.began), clock(ended.took))
		} else {
			fmt.Fprintf(table, "%s\tnot run\t-\t-\n", s.target)
		}
	}
	fmt.Fprintf(table, "all\t%s\t0:00\t%s\n", verdict(r.passed(plan)), clock(r.elapsed()))
	_ = table.Flush()
}

// failureStart matches the first line of a failed assertion, of a panic, and of a failed test.
var failureStart = regexp.MustCompile(`^\s*(Error Trace:|panic:|--- FAIL)`)

// firstFailure returns the lines at the first failure in a suite's output, or its last lines if it shows none.
func firstFailure(output string) string {
	const most, widest = 15, 300
	lines := strings.Split(strings.TrimRight(output, "\n"), "\n")
	start := slices.IndexFunc(lines, failureStart.MatchString)
	if start < 0 {
		start = max(len(lines)-most, 0)
	}
	var out strings.Builder
	for _, line := range lines[start:min(start+most, len(lines))] {
		fmt.Fprintf(&out, "  %.*s\n", widest, strings.TrimSpace(line))
	}
	return out.String()
}

func suitesOf(plan []stage) []suite {
	var all []suite
	for _, stage := range plan {
		all = append(all, slices.Concat(stage...)...)
	}
	return all
}

func verdict(passed bool) string {
	if passed {
		return "passed"
	}
	return "FAILED"
}

// clock formats a duration as minutes and seconds.
func clock(d time.Duration) string {
	seconds := int(d.Round(time.Second).Seconds())
	return fmt.Sprintf("%d:%02d", seconds/60, seconds%60)
}
