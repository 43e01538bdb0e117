package main

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
)

// play runs twoStages, in which each suite takes a minute and prints its entry of outputs. The named one fails.
func play(t *testing.T, failing string, outputs map[string]string) (string, bool) {
	var out strings.Builder
	now := time.Unix(0, 0)
	r := &runner{out: &out, now: func() time.Time { return now }}
	r.execute = func(_ context.Context, s suite) (string, error) {
		now = now.Add(time.Minute)
		if s.target == failing {
			return outputs[s.target], errors.New("exit status 2")
		}
		return outputs[s.target], nil
	}
	passed := r.run(t.Context(), twoStages)
	return out.String(), passed
}

var twoStages = plan{budget: 3 * time.Minute, stages: []stage{
	{{{target: "first", budget: time.Minute}}},
	{{{target: "a", budget: 2 * time.Minute}, {target: "b", budget: 45 * time.Second}}},
}}

func TestRun_ASuiteFails_TheOthersRun_AndTheEndSaysWhy(t *testing.T) {
	out, passed := play(t, "a", map[string]string{
		"a": "noise\n    Error Trace: a_test.go:7\n=== RUN   TestOther\n    Error: not equal\n",
		"b": "fine\n--- SKIP: TestRare (0.00s)\n",
	})
	assert.False(t, passed)
	start, end, _ := strings.Cut(out, "Why a failed:\n")
	assert.Contains(t, start, "noise")
	assert.NotContains(t, start, "fine")
	assert.Equal(t, `  Error Trace: a_test.go:7
  Error: not equal
  exit status 2

SUITE   RESULT   SKIPPED   BEGAN   TOOK   BUDGET
first   passed   0         0:00    1:00   1:00
a       FAILED   0         1:00    1:00   2:00
b       passed   1         2:00    1:00   0:45
all     FAILED   1         0:00    3:00   3:00

Each suite's output is in test-results/.
Skipped in b: TestRare
Warning: b is 0:15 over its budget, which assumes warm caches.
`, end)
}

func TestRun_ASuiteIsOverItsBudget_TheRunPasses(t *testing.T) {
	out, passed := play(t, "", nil)
	assert.True(t, passed)
	assert.Contains(t, out, "Warning: b")
}

func TestRun_TheFirstStageFails_NothingElseRuns(t *testing.T) {
	out, passed := play(t, "first", nil)
	assert.False(t, passed)
	assert.Regexp(t, `\na +not run`, out)
}

func TestRun_LanesRunSideBySide(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // it fails on a deadlock
		var both sync.WaitGroup
		both.Add(2)
		r := &runner{out: &strings.Builder{}, now: time.Now, execute: func(context.Context, suite) (string, error) {
			both.Done()
			both.Wait()
			return "", nil
		}}
		assert.True(t, r.run(t.Context(), plan{stages: []stage{{{{target: "a"}}, {{target: "b"}}}}}))
	})
}

func TestSkippedTests_OfEachTestRunner(t *testing.T) {
	const output = `--- PASS: TestGo (0.00s)
    --- SKIP: TestGo/a_case (0.00s)
    ha_test.go:40: a test of the whole system: not with -short
--- SKIP: TestOfAnotherSuite (0.00s)
test_one (test_a.Tests.test_one) ... ok
test_two (test_a.Tests.test_two) ... skipped 'no IPython'
ok 1 - a test that ran
ok 2 - as TAP # SKIP
# skipped 1
        ✔ another test that ran (1.5ms)
        ﹣ as spec (0.12ms) # needs the newest SDK
`
	want := []string{"TestGo/a_case", "test_two (test_a.Tests.test_two)", "as TAP", "as spec"}
	assert.Equal(t, want, skippedTests(output))
}
