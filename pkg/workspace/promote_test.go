package workspace

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
)

// edits is a case of a promotion: scripts for the project before its copy, and for the agent and a person after it; then what is listed,
// and what the project holds, if that changes.
type edits struct{ project, agent, person, changes, want string }

// check promotes with a preview's digest. Without a conflict it also undoes that, and undoes the undo.
func (e edits) check(t *testing.T) {
	f := newFixture(t).copied(e.project)
	f.sh(f.work, e.agent)
	f.sh(f.project, e.person)
	const listTimes = `find . -printf '%p %C@\n' 2>&1 || true`
	before, times := f.tree(f.project), f.sh(f.volume, listTimes)
	preview := f.run(f.next(task.Promote{Preview: true}))
	require.Empty(t, preview.Answer.Reason, preview.Answer.Message)
	assert.Equal(t, times, f.sh(f.volume, listTimes), "a preview writes nothing")
	assert.Equal(t, e.changes, listed(preview))
	a := preview.Answer
	for action, n := range map[string]int32{"Added": a.Added, "Changed": a.Changed, "Removed": a.Removed, "Skipped": a.Skipped,
		"Conflict": a.Conflicts} {
		assert.EqualValues(t, strings.Count(e.changes, action), n, action)
	}

	r := f.run(f.next(task.Promote{KeepBoth: true, Expect: a.Digest}))
	assert.Equal(t, a, r.Answer)
	assert.Equal(t, e.changes, listed(r))
	assert.Equal(t, cmp.Or(e.want, before), f.tree(f.project))
	assert.NotRegexp(t, "Added|Changed|Removed|Conflict", f.promote(task.Promote{}), "nothing is promoted twice")
	assert.Empty(t, f.tree(f.outside))
	if a.Conflicts == 0 {
		f.promote(task.Promote{Undo: "2"})
		assert.Equal(t, before, f.tree(f.project), "undone")
		f.promote(task.Promote{Undo: "4"})
		assert.Equal(t, cmp.Or(e.want, before), f.tree(f.project), "the undo undone")
	}
}

func TestPromote_NoConflict_PlacedAndUndoneExactly(t *testing.T) {
	for name, e := range map[string]edits{
		"nothing":                 {"put a=1", "touch a", "put a=2", "", ""},
		"added, changed, removed": {"put a=1 b=1", "put a=2 d/c=; rm b", "put e=3", "Changed a, Removed b, Added d/c", "a=2 d/ d/c= e=3"},
		"the same on both sides":  {"put a=1 b=1", "put a=2 c=2; rm b", "put a=2 c=2; rm b", "", ""},
		"a missing project":       {"rmdir ../p ../../projects", "put a=1", "", "Added a", "a=1"},
		"the same size and mtime": {"put a=1; touch -d @9 a", "put a=2; touch -d @9 a", "", "Changed a", "a=2"},
		"executable or not":       {"put a=1 b=1; chmod 750 b", "chmod +x a; chmod -x b", "", "Changed a, Changed b", "a=1(755) b=1(640)"},
		"setuid":                  {"put a=1; chmod 4755 a", "put a=2 b=2; chmod 6777 a b", "", "Changed a, Added b", "a=2(755) b=2(755)"},
		"private modes": {"put a=1 d/b=1; mkdir -m 555 e; chmod 600 a d/b; chmod 1700 d", "put a=2; rm -r d e", "",
			"Changed a, Removed d/b", "a=2(600)"},
		"file to directory":           {"put a=1", "rm a; put a/b/c=2", "", "Removed a, Added a/b/c", "a/ a/b/ a/b/c=2"},
		"directory to file":           {"put a/b/c=1 a.x=1", "rm -r a; put a=2", "", "Added a, Removed a/b/c", "a=2 a.x=1"},
		"link outside to directory":   {"ln -s $OUT a", "rm a; mkdir a; ln -s c a/b", "", "Removed a, Added a/b", "a/ a/b->c"},
		"links inside":                {"put a=1 d/b=1", "ln -sf ../a d/b; ln -s d/b l", "", "Changed d/b, Added l", "a=1 d/ d/b->../a l->d/b"},
		"a directory still in use":    {"put d/a=1", "rm -r d", "put d/b=3", "Removed d/a", "d/ d/b=3"},
		"into a removed directory":    {"put d/e/a=1", "put d/e/b=2", "rm -r d", "Added d/e/b", "d/ d/e/ d/e/b=2"},
		"a repository is not removed": {"put d/.git/HEAD=1 d/a=1", "rm -r d", "", "Removed d/a", "d/ d/.git/ d/.git/HEAD=1"},
	} {
		t.Run(name, e.check)
	}
}

func TestPromote_KeepBoth_ThePersonsVersionStays(t *testing.T) {
	long := strings.Repeat("€", 85)
	for name, e := range map[string]edits{
		"both changed":        {"put z=1; chmod 600 z", "put z=2 a=2", "put z=3", "Conflict z, Added a", "a=2 z=3(600) z.conflict-2=2(600)"},
		"both added":          {"", "put a=2", "put a=3", "Conflict a", "a=3 a.conflict-2=2"},
		"same size and mtime": {"put a=1; touch -d @9 a", "put a=2", "put a=3; touch -d @9 a", "Conflict a", "a=3 a.conflict-2=2"},
		"the agent removed":   {"put d/a=1", "rm -r d", "put d/a=3", "Conflict d/a", ""},
		"the person removed":  {"put a=1", "put a=2", "rm a", "Conflict a", "a.conflict-2=2"},
		"a pipe":              {"put a=1", "put a=2", "rm a; mkfifo a", "Conflict a", "a? a.conflict-2=2"},
		"the names are taken": {"", "put a=2 a.conflict-2-2=5", "put a=3 a.conflict-2=4", "Conflict a, Added a.conflict-2-2",
			"a=3 a.conflict-2=4 a.conflict-2-2=5 a.conflict-2-3=2"},
		"the name is too long": {"", "put " + long + "=2", "put " + long + "=3", "Conflict " + long, long[:243] + ".conflict-2=2 " + long + "=3"},
		"a directory in use":   {"put d/a=1", "rm -r d; put d=2", "put d/b=3", "Conflict d, Removed d/a", "d/ d/b=3 d.conflict-2=2"},
		"a file is in the way": {"put d=1", "rm d; put d/a=2", "put d=3", "Conflict d, Conflict d/a", "d=3 d.conflict-2/ d.conflict-2/a=2"},
		"a link is in the way": {"mkdir d e", "put d/a=2", "rmdir d; ln -s e d", "Conflict d/a", "d->e d.conflict-2/ d.conflict-2/a=2 e/"},
	} {
		t.Run(name, e.check)
	}
}

func TestPromote_HostileFiles_SkippedWithTheirReason(t *testing.T) {
	for name, c := range map[string]struct{ project, agent, paths, note string }{
		"an absolute link":            {"", "ln -s $OUT a", "a", "may lead outside"},
		"a link upwards":              {"mkdir d", "ln -s .. a; ln -s ../../p d/a", "a d/a", "may lead outside"},
		"a link with .. in it":        {"ln -s . here", "ln -s here/.. a", "a", ".. only at the start"},
		"a chain of links":            {"", "ln -s $OUT c; ln -s c b; ln -s b/x a", "a b c", "may lead outside"},
		"through the project's link":  {"mkdir d; ln -s $OUT d/out; ln -s d e", "ln -s e/out/x a", "a", "may lead outside"},
		"a link that it has not seen": {"", "ln -s $OUT ../../projects/p/out; ln -s out/x a", "a", "may lead outside"},
		"a loop of links":             {"", "ln -s a b; ln -s b a", "a b", "may lead outside"},
		"a link into .git":            {"", "ln -s .git/hooks a", "a", "into .git"},
		"a link for a directory":      {"put d/a=1", "rm -r d; ln -s $OUT d", "d", "may lead outside"},
		"a pipe":                      {"put a=1", "rm a; mkfifo a b", "a b", "pipes"},
		"names":                       {"", `put "$(printf 'a\377/x')=1" "$(printf 'b\033\nc')=1"`, `a\xff b\x1b\nc`, "rename it"},
		"a hook":                      {"put .git/HEAD=1", "put .git/hooks/pre-commit=2", ".git", "push commits"},
		"other spellings of .git":     {"mkdir d", "put .GiT/a=1 d/.git=1 .git./a=1 GIT~1/a=1", ".GiT .git. GIT~1 d/.git", "hooks"},
		"only a changed .git":         {"put .git/index=1 d/.git/HEAD=1", "put .git/index=22 d/.git/HEAD=22", "d/.git", "hooks"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t).copied(c.project)
			f.sh(f.work, c.agent)
			before, r := f.tree(f.project), f.run(f.next(task.Promote{}))
			require.Empty(t, r.Answer.Reason)
			require.Equal(t, "Skipped "+strings.ReplaceAll(c.paths, " ", ", Skipped "), listed(r))
			assert.Contains(t, r.Details.Changes[0].Note, c.note)
			assert.Equal(t, before, f.tree(f.project))
		})
	}
}

func TestPromote_Refused_ProjectUntouchedAndAnswerStable(t *testing.T) {
	const tooLarge, invalid = task.ReasonTooLarge, "not valid.*--tools-image"
	limited := func(l task.Limits) task.Promote { return task.Promote{Limits: l} }
	for name, c := range map[string]struct {
		agent           string
		task            task.Promote
		reason, message string
	}{
		"a conflict":     {"put ../../projects/p/a=3", task.Promote{}, task.ReasonConflicts, `changes to "a": set conflicts to KeepBoth`},
		"another digest": {"", task.Promote{Expect: "0"}, task.ReasonPlanChanged, "preview again"},
		"only finishing": {"", task.Promote{FinishOnly: true}, task.ReasonAbandoned, "request it again"},
		"too many files": {"put x/1= x/2= x/3= y/1= y/2= z/1= z/2=", limited(task.Limits{Files: 7}), tooLarge,
			`more than 7 files.*"x" \(3\), "y" \(2\), "z" \(2\): .*--project-max-files`},
		"too many directories":  {"mkdir x y z", limited(task.Limits{Files: 2}), tooLarge, "more than 2 directories"},
		"too many changes":      {"put b= c=", limited(task.Limits{Changes: 2}), tooLarge, "2 changed files.*--promotion-max-files"},
		"sparse terabytes":      {"truncate -s 4T big", task.Promote{}, tooLarge, `"big".*--project-max-bytes`},
		"too deep":              {"mkdir -p " + strings.Repeat("d/", 65), task.Promote{}, tooLarge, "64 levels: shorten it"},
		"too long":              {"mkdir -p " + strings.Repeat(strings.Repeat("d", 250)+"/", 5), task.Promote{}, tooLarge, "1024 bytes"},
		"no directory":          {"rm -r ../s", task.Promote{}, task.ReasonFilesGone, "acquire a new sandbox"},
		"a link for directory":  {"cd ..; mv s t; ln -s t s", task.Promote{}, task.ReasonFilesGone, "no longer"},
		"a link to the project": {"ln -s projects ../../l", task.Promote{Project: "l/p"}, task.ReasonProjectNotWritable, "agents/l.*replace it"},
		"a damaged manifest":    {"echo { >> ../.base/s", task.Promote{}, task.ReasonFileError, `\.base/s.*check the workspace volume`},
		"an unknown version":    {"", task.Promote{Undo: "9"}, task.ReasonFilesGone, "by hand"},
		"a project outside":     {"", task.Promote{Project: "../p"}, task.ReasonFileError, invalid},
		"a sandbox as project":  {"", task.Promote{Project: "sandboxes/x"}, task.ReasonFileError, invalid},
		"a path as ID":          {"", task.Promote{ID: "../x"}, task.ReasonFileError, invalid},
		"manifests as work":     {"", task.Promote{Directory: "sessions/.base"}, task.ReasonFileError, invalid},
		"both work and undo":    {"", task.Promote{Directory: testWork, Undo: "9"}, task.ReasonFileError, invalid},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t).copied("put a=1")
			f.sh(f.work, "put a=2; "+c.agent)
			before, promotion := f.tree(f.project), f.next(c.task)
			r := f.run(promotion)
			assertRefused(t, r, c.reason, c.message)
			assert.NoDirExists(t, f.home("1")+"/"+newDir)
			promotion.KeepBoth, promotion.Expect, promotion.Limits = true, "", testLimits
			assert.Equal(t, r, f.run(promotion))
			assert.Equal(t, before, f.tree(f.project))
		})
	}
}

func TestPromote_EditAfterPreview_PlanChanged(t *testing.T) {
	for _, edit := range []string{"put a=3", "chmod +x a", "mv a b", "mkdir d", "put ../../projects/p/a=3"} {
		f := newFixture(t).copied("put a=1")
		f.sh(f.work, "put a=2")
		digest := f.run(f.next(task.Promote{Preview: true})).Answer.Digest
		f.sh(f.work, edit)
		assert.Equal(t, task.ReasonPlanChanged, f.run(f.next(task.Promote{Expect: digest})).Answer.Reason, edit)
	}
}

func TestPromote_EditAfterKeepBoth_ConflictUntilThePersonTakesTheAgentsVersion(t *testing.T) {
	f := newFixture(t).copied("put a=1")
	f.sh(f.project, "put a=person")
	for i := 1; i <= 2; i++ {
		f.sh(f.work, fmt.Sprint("put a=agent", i))
		note := fmt.Sprint("it was changed in the project too; the promoted version is a.conflict-", i)
		assert.Equal(t, []task.Change{{Path: "a", Action: task.ActionConflict, Note: note}},
			f.run(f.next(task.Promote{KeepBoth: true})).Details.Changes)
	}
	assert.Empty(t, f.promote(task.Promote{Undo: "2"}))
	assert.Equal(t, "a=person a.conflict-1=agent1 a.conflict-2=agent2", f.tree(f.project))
	f.sh(f.project, "mv a.conflict-2 a")
	f.sh(f.work, "put a=agent3")
	assert.Equal(t, "Changed a", f.promote(task.Promote{}))
}

func TestPromote_Excluded_NotCountedAndPromotedLater(t *testing.T) {
	f := newFixture(t).copied("put a=1 d/cache/x=1 e/f=1")
	f.sh(f.work, "put a=2 e/f=2 e/cache/1=large e/cache/2=; rm -r d")
	assert.Equal(t, "Changed a", f.promote(task.Promote{Exclude: []string{"cache/", "./e/f"},
		Limits: task.Limits{Files: 1, Bytes: 1, Changes: 1}}))
	assert.Equal(t, "Removed d/cache/x, Added e/cache/1, Added e/cache/2, Changed e/f", f.promote(task.Promote{}))
	assert.Equal(t, f.tree(f.work), f.tree(f.project))
	assert.Equal(t, "Added d/cache/x", f.promote(task.Promote{Undo: "2", Exclude: []string{"e"}}))
}

func TestPromote_DirectoriesWithEqualSizesAndTimesSwapped_Noticed(t *testing.T) {
	f := newFixture(t).copied("put x/d/v=1 y/d/v=2; touch -d @9 */d/v")
	f.sh(f.work, "touch ../now; until [ ../.base/s -nt ../now ]; do touch ../.base/s; done; mv x z; mv y x; mv z y")
	assert.Equal(t, "Changed x/d/v", f.promote(task.Promote{Exclude: []string{"y/d/v"}}))
	assert.Equal(t, "Changed y/d/v", f.promote(task.Promote{}))
}

func TestPromote_ManyFilesAndLargeOnes_ArriveWhole(t *testing.T) {
	f := newFixture(t).copied("seq 200000 > large; truncate -s 8M sparse")
	f.sh(f.work, "echo >> large; echo >> sparse; truncate -s 9M sparse; for i in $(seq 300); do put f$i=$i; done")
	r := f.run(f.next(task.Promote{}))
	assert.Equal(t, task.Answer{Digest: r.Answer.Digest, Added: 300, Changed: 2, Bytes: 1288896 + 9<<20 + 792}, r.Answer)
	assert.Len(t, r.Details.Changes, task.MaxChanges)
	f.sh(f.project, "diff -r . "+f.work+"; test $(stat -c %b sparse) -lt 10000")
	f.promote(task.Promote{Undo: "1"})
	f.sh(f.project, "seq 200000 | cmp - large")
}

func TestPromote_ConflictsWithHostileNames_AnswerFits(t *testing.T) {
	f := newFixture(t).copied("")
	script := fmt.Sprintf(`n='%s'; mkdir -p $n/$n/$n; cd $n/$n/$n; for i in $(seq 300); do put $n$i=$$; done`, strings.Repeat("<", 250))
	f.sh(f.work, script)
	f.sh(f.project, script)
	r := f.run(f.next(task.Promote{}))
	assertRefused(t, r, task.ReasonConflicts, "and 290 more: set conflicts to KeepBoth")
	assert.EqualValues(t, 300, r.Answer.Conflicts)
	assert.NotEmpty(t, r.Details.Changes)
}

func TestUndo_ThenSync_UndoneChangesStayOut(t *testing.T) {
	f := newFixture(t).copied("put a=1 b=1")
	f.sh(f.work, "put a=2 c=2; rm b")
	f.promote(task.Promote{})
	assert.Equal(t, "Changed a, Added b, Removed c", f.promote(task.Promote{Undo: "1"}))
	assert.Empty(t, f.promote(task.Promote{Undo: "1"}))
	assert.Empty(t, f.promote(task.Promote{}))
	f.sh(f.work, "put a=3")
	assert.Equal(t, "Conflict a", f.promote(task.Promote{Preview: true}))
}

func TestUndo_EditedSinceOrFilesGone_Refused(t *testing.T) {
	f := newFixture(t).copied("put a=1")
	f.sh(f.work, "put a=2 b=2")
	f.promote(task.Promote{})
	f.sh(f.project, "put a=3 b=3")
	assertRefused(t, f.run(f.next(task.Promote{Undo: "1"})), task.ReasonConflicts, `"a", "b"`)
	f.promote(task.Promote{Undo: "1", KeepBoth: true})
	assertRefused(t, f.run(f.next(task.Promote{Undo: "1", Project: "other"})), task.ReasonFilesGone, "in this project")
	assertRefused(t, f.run(f.next(task.Promote{Undo: "2"})), task.ReasonFilesGone, "not completed")
	f.sh(f.home("1"), "rm was/*")
	assertRefused(t, f.run(f.next(task.Promote{Undo: "1"})), task.ReasonFilesGone, "no longer")
	assert.Equal(t, "a=3 a.conflict-3=1 b=3", f.tree(f.project))
}

func TestPromote_TheProjectWasRenamed_IsRefused_AndWorksOnceItIsBack(t *testing.T) {
	for name, tt := range map[string]struct{ project, earlier string }{
		"a project":                     {"put a=1", ""},
		"an empty one":                  {"", ""},
		"one that a promotion has made": {"rmdir ../p", "put a=1"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t).copied(tt.project)
			if tt.earlier != "" {
				f.sh(f.work, tt.earlier)
				f.promote(task.Promote{})
			}
			f.sh(f.work, "put new=2")
			f.sh(f.content, "mv projects/p projects/renamed")
			for _, how := range []task.Promote{{Preview: true}, {KeepBoth: true}} {
				assertRefused(t, f.run(f.next(how)), task.ReasonProjectNotFound, `"projects/p" was renamed or removed.*move it back.*"sessions/s"`)
			}
			assert.NoDirExists(t, f.project)
			f.sh(f.content, "mv projects/renamed projects/p")
			assert.Equal(t, "Added new", f.promote(task.Promote{}))
		})
	}
}

func TestPromote_TheProjectWasRenamed_AndAnotherSandboxComesBetween_IsStillRefused(t *testing.T) {
	const other = "sessions/other"
	f := newFixture(t).copied("put a=1")
	f.sh(f.work, "put new=2")
	f.sh(f.content, "mv projects/p projects/renamed")
	require.Zero(t, f.run(task.Prepare{Content: testContent, Path: other, CopyFrom: testProject, Limits: testLimits}))
	f.promote(task.Promote{Directory: other})
	assert.NoDirExists(t, f.project, "a promotion of nothing creates no project")

	f.sh(f.content, "put "+other+"/own=3")
	f.promote(task.Promote{Directory: other})
	assertRefused(t, f.run(f.next(task.Promote{})), task.ReasonProjectNotFound, "move it back")

	f.sh(f.content, "rm -r projects/p; cp -a projects/renamed projects/p")
	assert.Equal(t, "Added new", f.promote(task.Promote{}), "a restored copy is the same project")
}

func TestPromote_TheProjectIsRenamedAfterTheCommit_WaitsForIt(t *testing.T) {
	f := newFixture(t).copied("put a=1")
	f.sh(f.work, "put new=2")
	committed := f.killAtCommit()
	f.sh(f.content, "mv projects/p projects/renamed")
	answer := f.run(committed).Answer
	assert.Equal(t, task.ReasonProjectNotFound, answer.Reason)
	assert.True(t, answer.Again)
	assert.NoDirExists(t, f.project)
	f.sh(f.content, "mv projects/renamed projects/p")
	assert.Equal(t, "Added new", listed(f.run(committed)))
}

func TestPromote_MoreChangesAndConflictsThanAreListed_SkippedPathsAreAmongThem(t *testing.T) {
	for _, person := range []string{"", "for i in $(seq 300); do put $i=3; done"} {
		f := newFixture(t).copied("")
		f.sh(f.work, "for i in $(seq 300); do put $i=2; done; mkfifo pipe")
		f.sh(f.project, person)
		assert.Contains(t, f.promote(task.Promote{KeepBoth: true}), "Skipped pipe")
	}
}
