package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

var (
	// failureStart matches the first line of a failed assertion, of a panic, and of a failed test.
	failureStart = regexp.MustCompile(`^\s*(Error Trace:|panic:|--- FAIL)`)
	// progress matches the lines in which go test -v only says that a test runs or has passed.
	progress = regexp.MustCompile(`(?m)^\s*(=== (RUN|PAUSE|CONT) |--- PASS: ).*\n`)
	// skippedByShort matches the reason that framework.Get gives, and the line that follows it.
	skippedByShort = regexp.MustCompile(`not with -short\n.*--- SKIP: .*`)
	// skips match the line of a skipped test, and capture its name.
	skips = []*regexp.Regexp{
		regexp.MustCompile(`^\s*--- SKIP: (\S+)`),              // go test -v
		regexp.MustCompile(`^\s*(.+) \.\.\. skipped ['"]`),     // python -m unittest -v
		regexp.MustCompile(`^\s*ok \d+ - (.+) # SKIP`),         // node --test, as TAP
		regexp.MustCompile(`^\s*\x{FE63} (.+) \([\d.]+ms\) #`), // node --test, with the reporter spec
	}
)

// firstFailure returns the lines at the first failure in a suite's output, or its last lines if it shows none.
func firstFailure(output string) string {
	const most, widest = 15, 300
	lines := strings.Split(strings.TrimRight(withoutProgress(output), "\n"), "\n")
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

func withoutProgress(output string) string { return progress.ReplaceAllString(output, "") }

// skippedTests returns the names of the tests that a suite's output reports as skipped. It leaves out those that
// -short skips, because another suite runs them.
func skippedTests(output string) []string {
	var names []string
	for line := range strings.Lines(skippedByShort.ReplaceAllString(output, "")) {
		for _, skip := range skips {
			if match := skip.FindStringSubmatch(line); match != nil {
				names = append(names, match[1])
			}
		}
	}
	return names
}
