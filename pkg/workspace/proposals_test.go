package workspace

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
)

// copiedForMerges is copied, with the base of merges.
func (f *fixture) copiedForMerges(script string) *fixture {
	f.Helper()
	f.sh(f.project, script)
	prepare := copyTask()
	prepare.KeepBase = true
	require.Zero(f, f.run(prepare).Answer)
	return f
}

// succeed runs the next promotion, which must succeed.
func (f *fixture) succeed(t task.Promote) result {
	f.Helper()
	r := f.run(f.next(t))
	require.Empty(f, r.Answer.Reason, r.Answer.Message)
	return r
}

func (f *fixture) propose(t task.Promote) result {
	f.Helper()
	before := f.tree(f.project)
	t.Propose, t.Merge = testWork, true
	r := f.succeed(t)
	require.Equal(f, before, f.tree(f.project), "a proposal leaves the project untouched")
	return r
}

func approval(of result, paths ...string) task.Promote {
	return task.Promote{Proposal: of.Answer.ProposedIn, Expect: of.Answer.Digest, Paths: paths, Merge: true}
}

func TestProposal_OutlivesItsDirectory_AndIsApprovedAndUndoneExactly(t *testing.T) {
	f := newFixture(t).copied("put same=1 changed=old removed=x d/gone=x file=x dir/in=x kept/gone=x")
	original := f.tree(f.project)
	f.sh(f.work, `put changed=new new/deep/file=n; rm -r removed d file dir kept/gone; put file/in=y dir=y; ln -s same link; chmod +x same`)
	wanted := f.tree(f.work)
	proposal := f.propose(task.Promote{})
	assert.Equal(t, "1", proposal.Answer.ProposedIn)
	f.sh(f.work, "put changed=later")
	require.Zero(t, f.run(task.Remove{Content: testContent, Paths: []string{testWork}}).Answer)

	assert.Equal(t, proposal.Answer.Digest, f.diff(task.Promote{Proposal: "1"}).Digest)
	approved := approval(proposal)
	approved.ID = "approval"
	assert.Equal(t, listed(proposal), f.promote(approved))
	assert.Equal(t, wanted, f.tree(f.project))
	f.promote(task.Promote{Undo: "approval"})
	assert.Equal(t, original, f.tree(f.project))
}

func TestProposal_KeepsOnlyWhatChanged(t *testing.T) {
	f := newFixture(t).copiedForMerges("put a=old big/b=untouched")
	f.sh(f.work, "put a=new")
	f.propose(task.Promote{})
	assert.Equal(t, "a=new", f.tree(f.home("1")+"/"+filesDir))
	assert.NotContains(t, f.tree(f.home("1")), "untouched")
}

func TestProposal_ALaterOne_RepeatsSupersedesOrWithdrawsIt(t *testing.T) {
	f := newFixture(t).copied("put a=old")
	f.sh(f.work, "put a=new")
	first := f.propose(task.Promote{ID: "first"})

	same := f.propose(task.Promote{ID: "same", Earlier: "first"})
	assert.Equal(t, first.Answer, same.Answer)
	assert.False(t, exists(f.home("same")+"/"+filesDir))

	f.sh(f.work, "put b=more")
	more := f.propose(task.Promote{ID: "more", Earlier: "first", Exclude: []string{"a"}})
	assert.Equal(t, "Changed a, Added b", listed(more), "an exclusion cannot drop an undecided change")
	assert.Equal(t, [2]string{"more", "first"}, [2]string{more.Answer.ProposedIn, more.Answer.Supersedes})

	f.sh(f.work, "put a=old; rm b; mkdir empty")
	none := f.propose(task.Promote{Earlier: "more"})
	assert.Equal(t, [2]string{"", "more"}, [2]string{none.Answer.ProposedIn, none.Answer.Supersedes})
}

func TestProposal_OnlyTheProjectHasChanged_IsNotSuperseded(t *testing.T) {
	f := newFixture(t).copied("put d/a=old e/b=old")
	f.sh(f.work, "rm -r d; put e/new=1 f/new=1")
	f.propose(task.Promote{ID: "first"})
	f.sh(f.project, "put d/other=1 f/other=1; rm -r e")
	assert.Equal(t, "first", f.propose(task.Promote{Earlier: "first"}).Answer.ProposedIn)
}

func TestProposal_OfANewCopyInTheSameDirectory_SupersedesNothing(t *testing.T) {
	f := newFixture(t).copied("put a=old")
	f.sh(f.work, "put a=new")
	first := f.propose(task.Promote{ID: "first"})
	require.Zero(t, f.run(task.Remove{Content: testContent, Paths: []string{testWork}}).Answer)
	f.copied("").sh(f.work, "put b=other")
	assert.Empty(t, f.propose(task.Promote{Earlier: "first"}).Answer.Supersedes)

	f.promote(approval(first))
	assert.Equal(t, "Added b", listed(f.propose(task.Promote{})), "the approval leaves the new copy's base alone")
}

func TestDecision_WhatIsDeclined_ComesBackOnlyIfItChangesOrIsAskedFor(t *testing.T) {
	for name, decide := range map[string]func(result) task.Promote{
		"left out by paths": func(r result) task.Promote { return approval(r, "good") },
		"left out by a prefix": func(r result) task.Promote {
			t := approval(r)
			t.Exclude = []string{"/bad", "d", "gone"}
			return t
		},
		"rejected": func(r result) task.Promote { return task.Promote{Proposal: r.Answer.ProposedIn, Reject: true} },
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t).copied("put good=0 bad=0 gone/x=0")
			f.sh(f.work, "put good=1 bad=1 d/new=1; rm -r gone")
			f.promote(decide(f.propose(task.Promote{})))
			decided := f.tree(f.project)
			assert.Regexp(t, "^bad=0 gone/ gone/x=0 good=.$", decided)
			assert.Equal(t, name != "rejected", strings.HasSuffix(decided, "good=1"))

			assert.Empty(t, f.propose(task.Promote{}).Answer.ProposedIn)
			f.promote(task.Promote{KeepBoth: true, IncludeDeclined: true}) // as if the rule had been lifted
			assert.Equal(t, decided, f.tree(f.project))

			f.sh(f.work, "put bad=2")
			assert.Regexp(t, "^Skipped d/new, Skipped gone/x, (Skipped good, )?Changed bad$",
				listed(f.propose(task.Promote{})))
			again := f.propose(task.Promote{IncludeDeclined: true})
			assert.Regexp(t, "^Changed bad, Added d/new, Removed gone/x", listed(again))
			atTheEnd := f.propose(task.Promote{Earlier: again.Answer.ProposedIn})
			assert.Equal(t, again.Answer.ProposedIn, atTheEnd.Answer.ProposedIn, "they are undecided again")
			f.promote(approval(again))
			assert.Equal(t, f.tree(f.work), f.tree(f.project))
		})
	}
}

func TestApproval_TheAgentHasGoneOn_TheNextProposalHasOnlyThat(t *testing.T) {
	f := newFixture(t).copied("put a=0 b=0")
	f.sh(f.work, "put a=1 b=1 c=1")
	proposal := f.propose(task.Promote{})
	f.sh(f.work, "put a=2; rm c")
	f.promote(approval(proposal))
	assert.Equal(t, "a=1 b=1 c=1", f.tree(f.project))
	assert.Equal(t, "Changed a, Removed c", listed(f.propose(task.Promote{})))
}

func TestApproval_TheProjectChangedSinceTheReview_IsRefusedOnlyForAnApprovedPath(t *testing.T) {
	f := newFixture(t).copiedForMerges("seq 9 >a; put b=0")
	f.sh(f.work, "sed -i s/1/agent/ a; put b=1")
	proposal := f.propose(task.Promote{})
	f.sh(f.project, "sed -i s/9/person/ a")
	before := f.tree(f.project)

	for _, paths := range [][]string{nil, {"a"}} {
		refused := f.run(f.next(approval(proposal, paths...)))
		assertRefused(t, refused, task.ReasonPlanChanged, "review the proposal again")
		assert.EqualValues(t, 1, refused.Answer.Merged, "it shows the new result")
	}
	unknown := approval(proposal, "b")
	unknown.Expect = strings.Repeat("0", 64)
	assertRefused(t, f.run(f.next(unknown)), task.ReasonPlanChanged, "")
	partial := f.succeed(task.Promote{Proposal: "1", Preview: true, Paths: []string{"b"}, Merge: true})
	partial.Answer.ProposedIn = "1"
	assertRefused(t, f.run(f.next(approval(partial))), task.ReasonPlanChanged, "")
	require.Equal(t, before, f.tree(f.project))

	approved := f.succeed(approval(proposal, "b"))
	assert.Equal(t, "Skipped a, Changed b", listed(approved))
	assert.EqualValues(t, 1, approved.Answer.LeftOut)
}

func TestApproval_PathsThatDoNotFit_AreRefusedAndDeclineNothing(t *testing.T) {
	f := newFixture(t).copied("put a=0 file=0 dir/in=0")
	f.sh(f.work, "rm -r file dir; put a=1 file/in=1 dir=1")
	proposal := f.propose(task.Promote{})
	for message, change := range map[string]func(*task.Promote){
		`does not change "typo": name`:      func(t *task.Promote) { t.Paths = []string{"a", "typo"} },
		`does not change "/in": exclude`:    func(t *task.Promote) { t.Exclude = []string{"/in"} },
		`below "file" depend`:               func(t *task.Promote) { t.Paths = []string{"file/in"} },
		"reject it instead":                 func(t *task.Promote) { t.Exclude = []string{"a", "file", "dir"} },
		`not the one that was reviewed|dir`: func(t *task.Promote) { t.Paths = []string{"dir"} },
	} {
		approve := approval(proposal)
		change(&approve)
		r := f.run(f.next(approve))
		assert.NotEmpty(t, r.Answer.Reason)
		assert.Regexp(t, message, r.Answer.Message)
	}
	f.promote(approval(proposal))
	assert.Equal(t, f.tree(f.work), f.tree(f.project))
}

func TestApproval_ALinkThatNowLeadsOutside_IsNotPlaced(t *testing.T) {
	f := newFixture(t).copied("put a=0")
	f.sh(f.work, "ln -s later/secret link; put a=1")
	proposal := f.propose(task.Promote{})
	f.sh(f.project, "ln -s $OUT later")
	refused := f.run(f.next(approval(proposal)))
	assertRefused(t, refused, task.ReasonPlanChanged, "")
	proposal.Answer.Digest = refused.Answer.Digest
	assert.Equal(t, "Skipped link, Changed a", f.promote(approval(proposal)))
}

func TestProposal_AnUndecidedFileCannotBeRead_ItsEarlierVersionIsCarriedOn(t *testing.T) {
	if ranUnprivileged(t) {
		return
	}
	f := newFixture(t).copied("put a=0")
	f.sh(f.work, "put a=1 d/b=1")
	f.propose(task.Promote{ID: "first"})
	f.sh(f.work, "put a=2 c=2; chmod 0 a d")
	second := f.propose(task.Promote{Earlier: "first"})
	assert.Equal(t, "first", second.Answer.Supersedes)
	assert.EqualValues(t, 2, second.Answer.Retriable)
	f.promote(approval(second))
	assert.Equal(t, "a=1 c=2 d/ d/b=1", f.tree(f.project))
}

func TestRejection_NeedsNeitherTheProjectNorTheProposalsFiles(t *testing.T) {
	f := newFixture(t).copied("put a=0")
	f.sh(f.work, "put a=1")
	proposal := f.propose(task.Promote{})
	f.sh(f.content, "mv "+testProject+" elsewhere")
	assertRefused(t, f.run(f.next(approval(proposal))), task.ReasonProjectNotFound, "")
	f.promote(task.Promote{Proposal: "1", Reject: true})
	f.sh(f.content, "rm -r "+f.home("1"))
	assertRefused(t, f.run(f.next(approval(proposal))), task.ReasonFilesGone, "reject it")
	f.promote(task.Promote{Proposal: "1", Reject: true})
	assert.False(t, exists(f.project))
}

func TestMerge_DifferentLinesAreMerged_AndTheRestConflicts(t *testing.T) {
	const all = "lines overlap binary mode contained"
	f := newFixture(t).copiedForMerges("for f in " + all + "; do seq 9 >$f; done; printf '\\0' >>binary")
	f.sh(f.project, "sed -i s/1/person/ "+all+"; sed -i s/9/agent/ contained; chmod +x lines")
	f.sh(f.work, "sed -i s/9/agent/ lines binary contained; sed -i s/1/agent/ overlap; chmod +x mode")
	assert.Contains(t, f.promote(task.Promote{Preview: true}), "Conflict lines", "merging is optional")

	shown := f.diff(task.Promote{Merge: true})
	require.Len(t, shown.Files, 4)
	assert.Equal(t, noteMerged, shown.Files[2].Note)
	assert.Equal(t, "@@ -6,4 +6,4 @@\n 6\n 7\n 8\n-9\n+agent\n", shown.Files[2].Patch)
	assert.Equal(t, "Conflict binary, Conflict overlap, Changed lines, Changed mode",
		f.promote(task.Promote{ID: "merge", Merge: true, KeepBoth: true, Expect: shown.Digest}))
	assert.Equal(t, item{"=person\n2\n3\n4\n5\n6\n7\n8\nagent\n", 0o755}, f.snapshot(f.project)["lines"])
	assert.Equal(t, item{"=person\n2\n3\n4\n5\n6\n7\n8\n9\n", 0o755}, f.snapshot(f.project)["mode"])

	f.sh(f.work, "sed -i s/agent/again/ lines")
	assert.Equal(t, "Changed lines", f.promote(task.Promote{Merge: true}), "the base is now the agent's first version")
	assert.Equal(t, "=person\n2\n3\n4\n5\n6\n7\n8\nagain\n", f.snapshot(f.project)["lines"].content)
}

func TestMerge_OfAProposal_IsMadeAtEachReview_AlsoAfterAnEarlierApproval(t *testing.T) {
	f := newFixture(t).copiedForMerges("seq 9 >a")
	for _, round := range [][2]string{{"s/1/agent/", "s/9/person/"}, {"s/agent/AGENT/", "s/7/other/"}} {
		f.sh(f.work, "sed -i "+round[0]+" a")
		proposal := f.propose(task.Promote{})
		f.sh(f.project, "sed -i "+round[1]+" a")
		proposal.Answer.Digest = f.diff(task.Promote{Proposal: proposal.Answer.ProposedIn, Merge: true}).Digest
		assert.EqualValues(t, 1, f.succeed(approval(proposal)).Answer.Merged)
	}
	assert.Equal(t, "a=AGENT\n2\n3\n4\n5\n6\nother\n8\nperson\n", f.tree(f.project))
}

func TestMerge_TheBaseIsMissingOrDamaged_IsAConflict(t *testing.T) {
	for name, damage := range map[string]string{"missing": "rm texts*",
		"damaged": "seq 8 >$(ls texts*); echo x >>$(ls texts*)"} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t).copiedForMerges("seq 9 >a")
			f.sh(f.content+"/sessions/.base/.s", damage)
			f.sh(f.project, "sed -i s/1/person/ a")
			f.sh(f.work, "sed -i s/5/agent/ a")
			assertRefused(t, f.run(f.next(task.Promote{Merge: true})), task.ReasonConflicts, "")
		})
	}
}

func TestIgnore_TheProjectsRulesDecide_AndItsOwnFilesAreNeverIgnored(t *testing.T) {
	f := newFixture(t).copied(`printf 'node_modules/\n*.pyc\nbuild/\n' >.gitignore; echo '!keep.pyc' >nested; put build/tracked=0 sub/a=0
		mv nested sub/.gitignore`)
	f.sh(f.work, `echo hidden >>.gitignore; put hidden=1 node_modules/a/b=1 cache/x.pyc=1
		put sub/keep.pyc=1 build/tracked=1 build/new=1 late.pyc=1
		for i in $(seq 1100); do : >node_modules/$i; done`)
	f.sh(f.project, "put late.pyc=person")
	const changes = "Conflict late.pyc, Changed .gitignore, Changed build/tracked, Added hidden, Added sub/keep.pyc"
	proposal := f.propose(task.Promote{IgnoreFrom: testProject})
	assert.Equal(t, changes, listed(proposal))
	assert.EqualValues(t, 3, f.succeed(task.Promote{Proposal: "1", Preview: true}).Answer.Ignored)

	promoted := f.succeed(task.Promote{IgnoreFrom: testProject, KeepBoth: true})
	assert.EqualValues(t, 3, promoted.Answer.Ignored)
	assert.NotRegexp(t, " (node_modules|cache|build/new)", f.tree(f.project))
}

func TestIgnore_TheRulesOfAProjectAboveApply(t *testing.T) {
	f := newFixture(t).copied("put a=0 ../.gitignore=/p/out")
	f.sh(f.work, "put out=1 in/out=1")
	assert.Equal(t, "Added in/out", f.promote(task.Promote{IgnoreFrom: "projects"}))
}

func TestPatch_GitAppliesIt_AndGetsWhatTheApprovalGives(t *testing.T) {
	f := newFixture(t).copiedForMerges(`seq 9 >merged; put removed=x 'a b=x' file=x dir/in=x run=x; printf 'a\0' >binary`)
	f.sh(f.work, `sed -i s/1/agent/ merged; rm -r removed file dir; put 'a b=y' file/in=y dir=y; printf 'b\0' >binary; chmod +x run
		ln -s run link; : >empty; seq 200000 >large`)
	f.sh(f.project, "sed -i s/9/person/ merged")
	proposal := f.propose(task.Promote{})
	f.sh(f.outside, "cp -a "+f.project+"/. .")
	git := exec.Command("git", "apply")
	git.Dir, git.Stdin = f.outside, strings.NewReader(string(f.diff(task.Promote{Proposal: "1", Merge: true,
		Patch: true}).Patch))
	out, err := git.CombinedOutput()
	require.NoError(t, err, "%s", out)
	f.promote(approval(proposal))
	assert.True(t, f.tree(f.project) == f.tree(f.outside), "the trees differ")
}
