package main

import (
	"context"
	"errors"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// play runs a plan in which each suite takes a minute, and the named one fails.
func play(t *testing.T, plan []stage, failing string) (string, bool) {
	var out strings.Builder
	now := time.Unix(0, 0)
	r := &runner{out: &out, now: func() time.Time { return now }, execute: func(_ context.Context, s suite) (string, error) {
		now = now.Add(time.Minute)
		if s.target == failing {
			return "noise\n    Error Trace: a_test.go:7\n    Error: not equal\n", errors.New("exit status 2")
		}
		return "fine\n", nil
	}}
	passed := r.run(t.Context(), plan)
	return out.String(), passed
}

var twoStages = []stage{{{{target: "first"}}}, {{{target: "a"}, {target: "b"}}}}

func TestRun_ASuiteFails_TheOthersRun_AndTheEndSaysWhy(t *testing.T) {
	out, passed := play(t, twoStages, "a")
	assert.False(t, passed)
	_, end, _ := strings.Cut(out, "Why a failed:\n")
	assert.Equal(t, `  Error Trace: a_test.go:7
  Error: not equal
  exit status 2

SUITE   RESULT   BEGAN   TOOK
first   passed   0:00    1:00
a       FAILED   1:00    1:00
b       passed   2:00    1:00
all     FAILED   0:00    3:00
`, end)
}

func TestRun_TheFirstStageFails_NothingElseRuns(t *testing.T) {
	out, passed := play(t, twoStages, "first")
	assert.False(t, passed)
	assert.Regexp(t, `\na +not run`, out)
}

func TestRun_LanesRunSideBySide(t *testing.T) {
	var both sync.WaitGroup
	both.Add(2)
	r := &runner{out: &strings.Builder{}, now: time.Now, execute: func(context.Context, suite) (string, error) {
		both.Done()
		both.Wait()
		return "", nil
	}}
	assert.True(t, r.run(t.Context(), []stage{{{{target: "a"}}, {{target: "b"}}}}))
}

func TestPlan_NamesTargetsOfTheMakefile(t *testing.T) {
	makefile, err := os.ReadFile("../../Makefile")
	require.NoError(t, err)
	for _, s := range suitesOf(plan) {
		assert.Contains(t, string(makefile), "\n"+s.target+":")
	}
}
