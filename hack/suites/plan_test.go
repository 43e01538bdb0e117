package main

import (
	"io/fs"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"sigs.k8s.io/yaml"
)

const root = "../.."

func read(t *testing.T, file string) string {
	text, err := os.ReadFile(path.Join(root, file))
	require.NoError(t, err)
	return string(text)
}

func targetsOf(stages []stage) []string {
	var targets []string
	for _, s := range suitesOf(stages) {
		targets = append(targets, s.target)
	}
	return targets
}

func TestQuick_ItsSuitesBudgetsFitIntoItsOwn(t *testing.T) {
	var total time.Duration
	for _, stage := range quick.stages {
		var longest time.Duration
		for _, lane := range stage {
			var sum time.Duration
			for _, s := range lane {
				sum += s.budget
			}
			longest = max(longest, sum)
		}
		total += longest
	}
	assert.LessOrEqual(t, total, quick.budget)
}

func TestFull_TheContributorsPageNamesEverySuite(t *testing.T) {
	page := read(t, "docs/contributing/testing.md")
	for _, target := range targetsOf(full.stages) {
		assert.True(t, strings.Contains(page, "`"+target+"`"), "testing.md does not name %s", target)
	}
}

func TestParts_TheScheduledWorkflowRunsThemAll(t *testing.T) {
	var workflow struct {
		Jobs map[string]struct {
			Strategy struct{ Matrix struct{ Target []string } }
		}
	}
	require.NoError(t, yaml.Unmarshal([]byte(read(t, ".github/workflows/test-full.yaml")), &workflow))
	assert.ElementsMatch(t, targetsOf(parts), workflow.Jobs["part"].Strategy.Matrix.Target)
}

// The Makefile turns a new folder of test/suites into a target, but nothing runs that until it is in the plan.
func TestFull_RunsEachTestOfAnInstallationOnce(t *testing.T) {
	targets := targetsOf(full.stages)
	assert.Len(t, slices.Compact(slices.Sorted(slices.Values(targets))), len(targets), "a target is in the plan twice")

	dryRun := exec.CommandContext(t.Context(), "make", append([]string{"--dry-run"}, targets...)...)
	dryRun.Dir = root
	out, err := dryRun.CombinedOutput()
	require.NoError(t, err, "%s", out)
	assert.NotContains(t, string(out), "Nothing to be done", "a target has neither a folder nor a recipe")
	assert.NotContains(t, string(out), "overriding recipe", "a folder has the name of another target")

	err = fs.WalkDir(os.DirFS(path.Join(root, "test/suites")), ".", func(file string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(file, "_test.go") && !strings.HasPrefix(file, "internal/") {
			assert.Contains(t, targets, "test-"+path.Dir(file), "make test-full does not run test/suites/%s", file)
		}
		return err
	})
	require.NoError(t, err)
}
