package workspace

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
)

func TestIgnore_AMovedFileIsKept_AndOtherIgnoredFilesAreNot(t *testing.T) {
	const project = `printf '*.csv\n*.log\nbuild/\n' >.gitignore
		put test/prices.csv=prices web/build/app=app src/a=a src/b=b src/empty= twins/1.csv=twin twins/2.csv=twin
		find . -type f | xargs touch -t 202001010000; ln -s .gitignore link.csv`
	for script, added := range map[string]string{
		"mv test tests; put tests/new.csv=new prices.csv=other":  "tests/prices.csv",
		"mv test tests; put tests/prices.csv=edited":             "tests/prices.csv",
		"cp -r test tests; rm -r test":                           "tests/prices.csv",
		"mv test/prices.csv .; ln -s ../prices.csv test":         "prices.csv",
		"cp test/prices.csv copy; mv test tests":                 "copy tests/prices.csv",
		"cp test/prices.csv costs.csv; rm -r test":               "costs.csv",
		"mv twins/1.csv a.csv; mv twins/2.csv b.txt":             "a.csv b.txt",
		"mv link.csv other.csv":                                  "other.csv",
		"mv src/empty empty.log":                                 "empty.log",
		"mv web site; put site/build/app=edited site/build/x=x":  "site/build/app",
		"mv src build; put build/b=edited build/new=new":         "build/a build/b build/empty",
		"cp test/prices.csv copy.csv":                            "",
		"cp -r src build; rm -r src; put empty.log=":             "",
		"cp -a src build; mv src app":                            "app/a app/b app/empty",
		"mv test/prices.csv prices.txt; cp prices.txt other.csv": "prices.txt",
		"rm link.csv; ln -s $OUT src/link.csv; put new=new":      "new",
	} {
		t.Run(script, func(t *testing.T) {
			f := newFixture(t).copied(project)
			f.sh(f.work, script)
			var got []string
			for _, change := range f.succeed(task.Promote{IgnoreFrom: testProject}).Details.Changes {
				if change.Action == task.ActionAdded {
					got = append(got, change.Path)
					assert.Equal(t, f.snapshot(f.work)[change.Path], f.snapshot(f.project)[change.Path])
				}
			}
			assert.Equal(t, added, strings.Join(got, " "))
		})
	}
}

func TestIgnore_AFileIsMovedAgain_ItIsKeptBeforeAndAfterADecision(t *testing.T) {
	f := newFixture(t).copied(`printf '*.csv\nbuild/' >.gitignore; put test/prices.csv=1`)
	f.sh(f.work, "mv test tests; put notes=new")
	f.propose(task.Promote{ID: "first", IgnoreFrom: testProject})
	f.sh(f.work, "mv tests checks")
	second := f.propose(task.Promote{Earlier: "first", IgnoreFrom: testProject})
	assert.Equal(t, "Added checks/prices.csv, Added notes, Removed test/prices.csv", f.promote(approval(second)))
	f.sh(f.work, "mv checks build")
	third := f.propose(task.Promote{IgnoreFrom: testProject})
	assert.Equal(t, "Added build/prices.csv, Removed checks/prices.csv", listed(third))
	assert.Zero(t, third.Answer.Ignored)
}
