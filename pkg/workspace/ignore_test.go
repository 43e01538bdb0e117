package workspace

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
)

func TestIgnore_TheAgentChangesTheRules_AFileIsProposedIfGitShowsItBeforeOrAfter(t *testing.T) {
	const (
		project = `printf 'lib/\n*.log\n' >.gitignore; put web/.gitignore='*.gen' docs/a=0`
		written = `put new=1 new.log=1 lib/new=1 docs/new.log=1 web/new.gen=1 web/new.log=1 web/lib/new.ts=1 \
			web/lib/new.log=1 web/lib/lib/new=1; `
		untracked = `git init -q --template=; git ls-files --others --exclude-per-directory=.gitignore; rm -r .git`
	)
	for name, edit := range map[string]string{
		"no change":                        ":",
		"an exception":                     "echo '!web/lib/' >>.gitignore",
		"an exception that git disregards": "echo '!web/lib/new.ts' >>.gitignore",
		"a removed rule":                   "echo lib/ >.gitignore",
		"a deleted file":                   "rm .gitignore",
		"a deleted inner file":             "rm web/.gitignore",
		"an edited inner file":             "printf '*.gen\n!lib' >web/.gitignore",
		"a new inner file":                 "put docs/.gitignore='!*.log'",
		"a file in an ignored folder":      "put lib/.gitignore='!*'",
		"a file in an included folder":     "echo '!web/lib/' >>.gitignore; put web/lib/.gitignore='!*.log'",
		"a link in place of the file":      "mv .gitignore rules; ln -s rules .gitignore",
		"rules that hide everything":       "echo '*' >.gitignore",
		"rules that hide and include":      "printf 'new\nlib/\n' >.gitignore",
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t).copied(project)
			want := strings.Fields(f.sh(f.outside, project+";"+written+untracked))
			want = append(want, strings.Fields(f.sh(f.outside, edit+";"+untracked))...)
			want = slices.DeleteFunc(want, func(at string) bool { return !strings.Contains(at, "new") })
			slices.Sort(want)

			f.sh(f.work, written+edit)
			var got []string
			for _, change := range f.propose(task.Promote{IgnoreFrom: testProject}).Details.Changes {
				if strings.Contains(change.Path, "new") {
					got = append(got, change.Path)
				}
			}
			assert.ElementsMatch(t, slices.Compact(want), got)
		})
	}
}

func TestIgnore_TheProjectGetsRulesAfterTheCopy_TheyApply(t *testing.T) {
	f := newFixture(t).copied("put .gitignore=old sub/a=0 web/.gitignore=lib")
	f.sh(f.project, "put .gitignore=.env sub/.gitignore=cache")
	f.sh(f.work, "touch .gitignore; put .env=key sub/cache=1 web/.gitignore= web/lib=1 web/.env=key")
	assert.Equal(t, "Changed web/.gitignore, Added web/lib", f.promote(task.Promote{IgnoreFrom: testProject}))
}

func TestIgnore_TheAgentDeletesItsRules_ThoseAboveItsCopyAndExclusionsStillApply(t *testing.T) {
	f := newFixture(t).copied("put ../.gitignore=above .gitignore='*.log'")
	f.sh(f.work, "rm .gitignore; put above=1 a.log=1 excluded.log=1")
	changes := f.promote(task.Promote{IgnoreFrom: "projects", Exclude: []string{"excluded.log"}})
	assert.Equal(t, "Removed .gitignore, Added a.log", changes)
}
