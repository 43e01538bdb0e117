package workspace

import (
	"context"
	"io"
	"net"
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/transfer"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/folder"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/dirfd"
)

// exchange runs a push or a pull against a client.
func (f *fixture) exchange(t task.Promote, send func(io.Writer) error, receive func(io.Reader) error) result {
	pod, client := net.Pipe()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		defer func() { _ = client.Close() }()
		if send(client) == nil && receive != nil {
			_ = receive(client)
		}
	}()
	f.peer = func(context.Context, string) (io.ReadWriteCloser, error) { return pod, nil }
	r := f.run(f.next(t))
	_ = pod.Close()
	<-ended
	return r
}

func (f *fixture) openFolder(directory string) *folder.Folder {
	local, err := folder.Open(directory, "project")
	require.NoError(f, err)
	f.Cleanup(local.Close)
	return local
}

func (f *fixture) push(directory string, t task.Promote) result {
	push, err := f.openFolder(directory).NewPush(f.Context())
	require.NoError(f, err)
	t.Push = true
	r := f.exchange(t, push.Send, push.Receive)
	if r.Answer.Reason == "" {
		require.NoError(f, push.Record())
	}
	return r
}

func (f *fixture) pull(directory string, policy v1alpha1.ConflictPolicy) (string, error) {
	pull, err := f.openFolder(directory).NewPull(f.Context())
	require.NoError(f, err)
	defer pull.Discard()
	require.Zero(f, f.exchange(task.Promote{Pull: true, Preview: true}, pull.Send, pull.Receive).Answer)
	changes, err := pull.Apply(policy)
	return listed(result{Details: task.Details{Changes: changes}}), err
}

func (f *fixture) pulled(directory string, policy v1alpha1.ConflictPolicy) string {
	changes, err := f.pull(directory, policy)
	require.NoError(f, err, changes)
	return changes
}

// localTree leaves out the folder's own state.
func (f *fixture) localTree(directory string) string {
	visible := f.TempDir()
	f.sh(directory, "cp -a * "+visible)
	return f.tree(visible)
}

func TestExchange_AGitCheckout_GoesInWithoutWhatGitIgnores_AndStatusShowsOnlyWhatComesBack(t *testing.T) {
	f := newFixture(t)
	require.NoError(t, os.Remove(f.project))
	local := f.outside
	f.sh(local, `git init -q; put .gitignore='*.log' src/a=0 src/b=0 forced.log=0 run=0; chmod +x run; ln -s run link; ln -s /etc outside
		git add -f .; git -c user.name=a -c user.email=a@example.com commit -qm first
		put debug.log=0 secret=0; mkdir -p .git/info; echo secret >.git/info/exclude`)
	assert.Equal(t, "Skipped outside, Added .gitignore, Added forced.log, Added link, Added run, Added src/a, "+
		"Added src/b",
		listed(f.push(local, task.Promote{})))
	assert.Equal(t, ".gitignore=*.log forced.log=0 link->run run=0(755) src/ src/a=0 src/b=0", f.tree(f.project))
	assert.Regexp(t, "^done=", f.tree(f.home("1")), "the upload is not kept twice")
	assert.NotContains(t, f.tree(f.home("1")), filesDir+"/")

	f.sh(f.project, "put src/a=1 new/c=1 .git/config=bad; rm src/b; chmod -x run")
	assert.Equal(t, "Added new/c, Changed run, Changed src/a, Removed src/b", f.pulled(local, v1alpha1.ConflictsRefuse))
	assert.Equal(t, " M run\n M src/a\n D src/b\n?? new/\n", f.sh(local, "git status --short"))
	assert.Empty(t, f.pulled(local, v1alpha1.ConflictsRefuse))
}

func TestExchange_EachSideKeepsTheOthersChanges(t *testing.T) {
	f := newFixture(t)
	local := f.outside
	f.sh(local, "put mine=0 theirs=0 file=0 dir/in=0 d/gone=0 their-file=0 their-dir/in=0")
	f.push(local, task.Promote{})
	f.sh(local, "rm -r file dir d; put mine=1 file/in=1 dir=1")
	f.sh(f.project, "rm -r their-*; put theirs=1 their-file/in=1 their-dir=1")
	require.Empty(t, f.push(local, task.Promote{}).Answer.Reason)
	f.pulled(local, v1alpha1.ConflictsRefuse)
	const both = "dir=1 file/ file/in=1 mine=1 their-dir=1 their-file/ their-file/in=1 theirs=1"
	assert.Equal(t, both, f.tree(f.project))
	assert.Equal(t, both, f.localTree(local))
}

func TestExchange_BothSidesChangedAFile_NothingIsOverwrittenUnasked(t *testing.T) {
	diverged := func(t *testing.T) *fixture {
		f := newFixture(t)
		f.sh(f.outside, "put both=0 other=0 removed=0")
		f.push(f.outside, task.Promote{})
		f.sh(f.outside, "put both=mine removed=mine new=mine")
		f.sh(f.project, "put both=theirs other=theirs; rm removed")
		return f
	}
	const mine, theirs = "both=mine new=mine other=0 removed=mine", "both=theirs other=theirs"
	f := diverged(t)
	assertRefused(t, f.push(f.outside, task.Promote{}), task.ReasonConflicts, `"both", "removed"`)
	conflicts, err := f.pull(f.outside, v1alpha1.ConflictsRefuse)
	require.ErrorIs(t, err, folder.ErrConflicts)
	assert.Equal(t, "Conflict both, Conflict removed", conflicts)
	assert.Equal(t, [2]string{mine, theirs}, [2]string{f.localTree(f.outside), f.tree(f.project)})

	f.pulled(f.outside, v1alpha1.ConflictsKeepBoth)
	assert.Equal(t, "both=mine both.conflict-1=theirs new=mine other=theirs removed=mine", f.localTree(f.outside))
	assert.Empty(t, f.push(f.outside, task.Promote{}).Answer.Reason, "having seen the project's version, one may push")

	f = diverged(t)
	f.pulled(f.outside, v1alpha1.ConflictsOverwrite)
	assert.Equal(t, "both=theirs new=mine other=theirs", f.localTree(f.outside))

	f = diverged(t)
	f.push(f.outside, task.Promote{ID: "forced", Overwrite: true})
	assert.Equal(t, "both=mine new=mine other=theirs removed=mine", f.tree(f.project))
	f.promote(task.Promote{Undo: "forced"})
	assert.Equal(t, theirs, f.tree(f.project))
}

func TestPull_ALocalLinkOrDirectoryIsInTheWay_IsRefusedEvenWithForce(t *testing.T) {
	f := newFixture(t)
	f.sh(f.project, "put link/hook=theirs dir=theirs")
	f.sh(f.outside, "put private/hook=mine dir/mine=mine; ln -s private link")
	before := f.localTree(f.outside)
	conflicts, err := f.pull(f.outside, v1alpha1.ConflictsOverwrite)
	require.ErrorIs(t, err, folder.ErrConflicts)
	assert.Equal(t, "Conflict dir, Conflict link/hook", conflicts)
	assert.Equal(t, before, f.localTree(f.outside))
}

func TestPull_TheProjectHasLostMostFiles_RemovesThemOnlyWithForce(t *testing.T) {
	f := newFixture(t)
	f.sh(f.outside, `put a=0 b=0 c=0 "$(printf 'Icon\r')=0"`)
	assert.Contains(t, listed(f.push(f.outside, task.Promote{})), `Skipped Icon\r`)
	f.sh(f.project, "rm a b")
	_, err := f.pull(f.outside, v1alpha1.ConflictsKeepBoth)
	require.ErrorContains(t, err, "would remove 2 of 3 files")
	assert.Equal(t, "Removed a, Removed b", f.pulled(f.outside, v1alpha1.ConflictsOverwrite))
}

func TestPull_OfAMissingProject_IsRefused(t *testing.T) {
	f := newFixture(t)
	require.NoError(t, os.Remove(f.project))
	assertRefused(t, f.run(f.next(task.Promote{Pull: true, Preview: true})), task.ReasonProjectNotFound,
		"push it first")
}

func TestPush_ABadStream_ChangesNothing(t *testing.T) {
	file := transfer.File{Sum: dirfd.Checksum("new"), Size: 3}
	for name, c := range map[string]struct {
		entry           transfer.Entry
		content, reason string
	}{
		"cut off":       {transfer.Entry{Path: "a", File: file, HasContent: true}, "n", task.ReasonAbandoned},
		"without end":   {transfer.Entry{Path: "a", File: file, HasContent: true}, "new", task.ReasonAbandoned},
		"other content": {transfer.Entry{Path: "a", File: file, HasContent: true}, "bad{}\n", task.ReasonAbandoned},
		"outside":       {transfer.Entry{Path: "../a", File: file, HasContent: true}, "new{}\n", task.ReasonInvalidPaths},
		"too large":     {transfer.Entry{Path: "a", File: transfer.File{Sum: "0", Size: 1 << 40}}, "{}\n", task.ReasonTooLarge},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			r := f.exchange(task.Promote{Push: true}, func(to io.Writer) error {
				stream := transfer.NewWriter(to)
				_ = stream.Begin(c.entry)
				_, _ = stream.WriteString(c.content)
				return stream.Flush()
			}, nil)
			assertRefused(t, r, c.reason, "")
			assert.Empty(t, f.tree(f.project))
			assert.NotContains(t, f.tree(f.home("1")), filesDir+"/")
		})
	}
}
