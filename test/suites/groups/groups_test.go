package groups

import (
	"testing"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/pages"
)

// TestGroups uses groups of real sandboxes. The isolation suite has what their members must not reach.
func TestGroups(t *testing.T) {
	e := actor.NewEvaluator(t)
	passes := func(flags, class string) func(actor.Evaluator) {
		return func(e actor.Evaluator) {
			e.Inits("--groups " + flags)
			e.PassesUnittest("test_groups." + class)
		}
	}
	t.Run("the largest group", func(t *testing.T) { passes("--pool 2", "LargestTest")(e.In(t)) })
	e.RunsInParallel(map[string]func(actor.Evaluator){
		"names":      passes("--transparent-network=false --reuse --allow "+framework.TrackerHost+" --ca-file "+e.CAFile, "NamesTest"),
		"lifetime":   passes("--snapshots", "LifetimeTest"),
		"a quota":    passes("", "QuotaTest"),
		"TypeScript": usesTypeScript,
		"groups.md": func(e actor.Evaluator) {
			pages.Follows(e.Person, "use/groups.md", `export PYTHONPATH="$ROOT/bin/python"`)
		},
	})
}

func usesTypeScript(e actor.Evaluator) {
	e.Inits("--groups")
	e.Passes(e.Exports() + `node --test "$TESTDATA/groups.test.mjs"`)
}
