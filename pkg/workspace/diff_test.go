package workspace

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/pkg/diff"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/dirfd"
)

func (f *fixture) diff(t task.Promote) *diff.Diff {
	f.Helper()
	t.Preview, t.DiffFor = true, "the server"
	r := f.run(f.next(t))
	require.Empty(f, r.Answer.Reason, r.Answer.Message)
	require.Equal(f, r.Answer.Digest, r.Details.Offer.Diff.Digest)
	published, err := json.Marshal(r)
	require.NoError(f, err)
	require.NotContains(f, string(published), "@@", "no line of a file reaches the log or the answer")
	return r.Details.Offer.Diff
}

func TestDiff_ShowsEachKindOfChange(t *testing.T) {
	f := newFixture(t).copied("echo old >changed; echo gone >removed; echo base >z; echo run >script; echo secret >$OUT/secret")
	f.sh(f.project, "echo the project >z")
	f.sh(f.work, `echo new >changed; rm removed; echo mine >z; chmod +x script; mkdir d; echo hi >d/added; printf '\0' >binary
		head -c 600000 /dev/zero >large; ln -s changed link; ln -s $OUT/secret outside; echo no >excluded`)
	got := f.diff(task.Promote{Exclude: []string{"excluded"}})
	assert.Equal(t, []diff.File{
		{Path: "z", Action: "Conflict", Note: conflictChanged, Patch: "@@ -1 +1 @@\n-the project\n+mine\n"},
		{Path: "binary", Action: "Added", Omitted: diff.OmittedBinary},
		{Path: "changed", Action: "Changed", Patch: "@@ -1 +1 @@\n-old\n+new\n"},
		{Path: "d/added", Action: "Added", Patch: "@@ -0,0 +1 @@\n+hi\n"},
		{Path: "large", Action: "Added", Omitted: diff.OmittedLarge},
		{Path: "link", Action: "Added", Note: "it is a symbolic link", Patch: "@@ -0,0 +1 @@\n+changed\n"},
		{Path: "removed", Action: "Removed", Patch: "@@ -1 +0,0 @@\n-gone\n"},
		{Path: "script", Action: "Changed", Note: "it becomes executable"},
		{Path: "outside", Action: "Skipped", Note: errLink.Error()},
	}, got.Files)
	assert.Equal(t, 2, got.Hidden())
}

func TestDiff_OfAnUndo_IsThePromotionReversed(t *testing.T) {
	f := newFixture(t).copied("echo old >a")
	f.sh(f.work, "echo new >a; echo hi >b")
	f.promote(task.Promote{ID: "first"})
	assert.Equal(t, []diff.File{
		{Path: "a", Action: "Changed", Patch: "@@ -1 +1 @@\n-new\n+old\n"},
		{Path: "b", Action: "Removed", Patch: "@@ -1 +0,0 @@\n-hi\n"},
	}, f.diff(task.Promote{Undo: "first"}).Files)
}

func TestDiff_AFileChangesAfterThePlan_ItsContentIsNotShown(t *testing.T) {
	for name, script := range map[string]string{"other bytes": "echo bad >a", "a link": "ln -sf $OUT/a a", "a pipe": "rm a; mkfifo a"} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t).copied("echo old >a; echo out >$OUT/a")
			f.sh(f.work, "echo new >a")
			p := &promotion{Promote: f.next(task.Promote{Preview: true}), volume: dirfd.Volume(f.volume), home: dirfd.NoDir}
			planned, _, err := p.makePlan(t.Context(), dirfd.NoDir, 0)
			require.NoError(t, err)
			f.sh(f.work, script)
			got, err := p.diff(t.Context(), planned)
			require.NoError(t, err)
			assert.Equal(t, []diff.File{{Path: "a", Action: "Changed", Omitted: diff.OmittedUnreadable}}, got.Files)
		})
	}
}

func TestDiff_TooManyFiles_CountsTheRest(t *testing.T) {
	f := newFixture(t).copied("")
	f.sh(f.work, "touch $(seq 1005); mkfifo pipe")
	got := f.diff(task.Promote{Limits: task.Limits{Files: 2000, Bytes: 1 << 20, Changes: 2000}})
	assert.Len(t, got.Files, diff.MaxFiles)
	assert.Equal(t, 5, got.Unlisted, "the pipe changes nothing")
}

func TestDiff_WhatCouldEscapeNotice_IsShown(t *testing.T) {
	f := newFixture(t).copied("mkdir gone")
	f.sh(f.work, `seq 19999 >.filler; printf '# a\rb\n' >payload; mkdir -p new/empty; rmdir gone`)
	assert.Equal(t, []diff.File{
		{Path: ".filler", Action: "Added", Omitted: diff.OmittedOverLimit},
		{Path: "payload", Action: "Added", Patch: "@@ -0,0 +1 @@\n+# a\rb\n", Note: "it has control characters or invisible ones, which are shown as escapes"},
		{Path: "gone", Action: "Removed", Note: "it is an empty directory"},
		{Path: "new/empty", Action: "Added", Note: "it is an empty directory"},
	}, f.diff(task.Promote{}).Files)
}
