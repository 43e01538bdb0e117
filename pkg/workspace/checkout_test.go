package workspace

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
)

// pushAfter runs a script in the person's folder, and pushes that. In the script, `commit` commits every file. It
// returns the project's changes, and the ignored files that the push names.
func (f *fixture) pushAfter(script string) (changes string, ignored []string) {
	f.Helper()
	f.sh(f.outside, `commit() { git init -q; git add -f -- *; git -c user.name=a -c user.email=a@b commit -qm x; }
		`+script)
	push, err := f.openFolder(f.outside).NewPush(f.Context())
	require.NoError(f, err)
	r := f.push(f.outside, task.Promote{})
	require.Empty(f, r.Answer.Reason, r.Answer.Message)
	return listed(r), push.Ignored
}

func TestPush_AFileIsIgnoredAfterItWasPushed_ItLeavesTheProject(t *testing.T) {
	for name, rule := range map[string]string{
		".gitignore":        "git init -q; put .gitignore=.env",
		"its directory":     "git init -q; put .gitignore=conf/",
		"the user's list":   "git init -q; put .git/info/exclude=.env",
		"an inner list":     "git init -q; git init -q conf; put conf/.git/info/exclude=.env",
		"a broken .git":     "git init -q; put .gitignore=.env conf/.git='gitdir: gone'",
		"outside of git":    "put .gitignore=.env",
		"with some history": "put a=0; mv conf .conf; commit; mv .conf conf; put .gitignore=.env",
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.pushAfter("put conf/.env=harmless")
			changes, _ := f.pushAfter(rule + "; put conf/.env=key")
			assert.Contains(t, changes, "Removed conf/.env")
			assert.NoFileExists(t, f.project+"/conf/.env")
			assert.Empty(t, f.pulled(f.outside, v1alpha1.ConflictsOverwrite))
			assert.Equal(t, "key", f.sh(f.outside, "printf %s $(cat conf/.env)"))
		})
	}
}

func TestPush_ATrackedFileMatchesARule_ItFollowsTheIndex(t *testing.T) {
	f := newFixture(t)
	f.pushAfter("put .gitignore='*.csv' a.csv=0 b.csv=0 ':c[1].csv=0' d.csv=0 dir/e.csv=0; mkdir x; mv :* x; commit")
	changes, ignored := f.pushAfter(`git rm -rq x; commit; put a.csv=1 d.csv=key; rm -r b.csv dir; ln -s . dir
		git rm -q --cached d.csv`)
	assert.Equal(t, "Changed a.csv, Removed b.csv, Removed d.csv, Added dir, Removed dir/e.csv, Removed x/:c[1].csv", changes)
	assert.Empty(t, ignored)
}

func TestPush_ASubmodule_FollowsOnlyItsOwnRules(t *testing.T) {
	for _, at := range []string{"sub", "lib", "lib/deep"} {
		t.Run(at, func(t *testing.T) {
			f := newFixture(t)
			f.pushAfter(`at=` + at + `; origin=` + t.TempDir() + `; (cd $origin; put lib/a.c=0 forced.o=0; commit)
				git init -q; put .gitignore=lib/ lib/outer=0; [ $at != lib ] || rm -r lib
				git -c protocol.file.allow=always submodule -q add -f $origin $at; cd $at
				put .gitignore='*.o' lib/new.c=0 a.o=0 secret=0 $(git rev-parse --git-path info/exclude)=secret`)
			assert.Equal(t, ".gitignore=*.o forced.o=0 lib/ lib/a.c=0 lib/new.c=0", f.tree(f.project+"/"+at))
			assert.NoFileExists(t, f.project+"/lib/outer")
			changes, _ := f.pushAfter("rm " + at + "/lib/new.c")
			assert.Equal(t, "Removed "+at+"/lib/new.c", changes)
		})
	}
}

func TestPush_ARepositoryAboveIgnoresTheWholeFolder_OnlyTheFoldersRulesApply(t *testing.T) {
	for _, below := range []string{"/child", "/deep/inside"} {
		f := newFixture(t)
		f.sh(f.outside, "git init -q; put .gitignore='*'; mkdir -p ."+below)
		f.outside += below
		f.pushAfter("put .gitignore=secret secret=0 a=0 b=0")
		f.pushAfter("put a=1; rm b")
		assert.Equal(t, ".gitignore=secret a=1", f.tree(f.project))
	}
}

func TestPush_APartOfARepository_FollowsItsRulesAndItsHistory(t *testing.T) {
	f := newFixture(t)
	f.sh(f.outside, `git init -q; printf 'part/*\n!part/a' >.gitignore; put part/a=0 part/b=0`)
	f.outside += "/part"
	for _, step := range [][2]string{
		{"", "Added a"}, {"cd ..; commit", "Added b"}, {"git rm -q b; cd ..; commit", "Removed b"},
	} {
		changes, _ := f.pushAfter(step[0])
		assert.Equal(t, step[1], changes)
	}
}

func TestPush_GitCannotReadTheRepository_IsRefused(t *testing.T) {
	f := newFixture(t)
	f.sh(f.outside, "git init -q; put .git/info/exclude=secret secret=key .git/index=damaged")
	_, err := f.openFolder(f.outside).NewPush(t.Context())
	assert.ErrorContains(t, err, ".git/index")
}

func TestExchange_TheAgentIncludesAnIgnoredFolder_ItsFilesReachTheCheckout(t *testing.T) {
	f := newFixture(t)
	f.pushAfter("echo lib/ >.gitignore; put web/app.ts=0; git init -q; git add .gitignore; commit")
	f.copied("").sh(f.work, "echo '!web/lib/' >>.gitignore; put web/lib/api.ts=1 lib/built=1")
	f.promote(approval(f.propose(task.Promote{IgnoreFrom: testProject})))
	f.pulled(f.outside, v1alpha1.ConflictsRefuse)
	assert.Equal(t, " M .gitignore\n?? web/lib/api.ts\n", f.sh(f.outside, "git status --porcelain -uall"))

	changes, ignored := f.pushAfter("put web/lib/api.ts=2")
	assert.Equal(t, "Changed web/lib/api.ts", changes)
	assert.Empty(t, ignored)
}

func TestExchange_TheAgentMovesATrackedFileThatMatchesARule_BothSidesKeepIt(t *testing.T) {
	f := newFixture(t)
	f.pushAfter("put .gitignore='*.csv' test/prices.csv=1 test/run=0; commit")
	f.copied("").sh(f.work, "mv test tests")
	f.promote(approval(f.propose(task.Promote{IgnoreFrom: testProject})))
	f.pulled(f.outside, v1alpha1.ConflictsRefuse)
	require.Equal(t, "tests/ tests/prices.csv=1 tests/run=0", f.localTree(f.outside))

	changes, ignored := f.pushAfter("put tests/prices.csv=2")
	assert.Empty(t, changes)
	assert.Equal(t, []string{"tests/prices.csv"}, ignored)
	assert.Empty(t, f.pulled(f.outside, v1alpha1.ConflictsRefuse))

	changes, ignored = f.pushAfter("git add -f tests/prices.csv")
	assert.Equal(t, "Changed tests/prices.csv", changes)
	assert.Empty(t, ignored)
}
