package main

import (
	"fmt"
	"text/tabwriter"
	"time"
)

// report repeats why suites have failed, since their output may be far above. Then it prints the table, names the
// skipped tests, and warns of what was over its budget.
func (r *runner) report(p plan) {
	suites := suitesOf(p.stages)
	for _, s := range suites {
		if ended, ran := r.outcomes[s.target]; ran && !ended.passed {
			fmt.Fprintf(r.out, "\nWhy %s failed:\n%s", s.target, firstFailure(ended.output))
		}
	}

	table := tabwriter.NewWriter(r.out, 0, 0, 3, ' ', 0)
	fmt.Fprintln(table, "\nSUITE\tRESULT\tSKIPPED\tBEGAN\tTOOK\tBUDGET")
	var notes []string
	row := func(name string, ended outcome, skipped int, budget time.Duration) {
		fmt.Fprintf(table, "%s\t%s\t%d\t%s\t%s\t%s\n",
			name, verdict(ended.passed), skipped, clock(ended.began), clock(ended.took), clock(budget))
		if ended.took > budget {
			notes = append(notes, fmt.Sprintf("Warning: %s is %s over its budget, which assumes warm caches.",
				name, clock(ended.took-budget)))
		}
	}
	allSkipped := 0
	for _, s := range suites {
		ended, ran := r.outcomes[s.target]
		if !ran {
			fmt.Fprintf(table, "%s\tnot run\t-\t-\t-\t%s\n", s.target, clock(s.budget))
			continue
		}
		skipped := skippedTests(ended.output)
		for _, test := range skipped {
			notes = append(notes, fmt.Sprintf("Skipped in %s: %s", s.target, test))
		}
		row(s.target, ended, len(skipped), s.budget)
		allSkipped += len(skipped)
	}
	row("all", outcome{passed: r.passed(p.stages), took: r.elapsed()}, allSkipped, p.budget)
	_ = table.Flush()

	fmt.Fprintf(r.out, "\nEach suite's output is in %s/.\n", results)
	for _, note := range notes {
		fmt.Fprintln(r.out, note)
	}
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
