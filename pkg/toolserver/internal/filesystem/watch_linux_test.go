package filesystem

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
)

// watched is a recursive watcher of the folder in. Commands run there, and ../out is beside it.
type watched struct {
	*Files
	t       *testing.T
	watcher *Watcher
}

func newWatched(t *testing.T, setup string) *watched {
	w := &watched{t: t, Files: &Files{Workdir: t.TempDir()}}
	w.sh("mkdir in out")
	w.Workdir += "/in"
	w.sh("mkdir marks; " + setup)
	var err error
	w.watcher, err = w.Watch(".", WatchOptions{Recursive: true})
	require.NoError(t, err)
	t.Cleanup(func() {
		w.watcher.Close()
		for range w.watcher.events { // until its goroutine has ended
		}
	})
	return w
}

// sh runs a script, or swaps two paths atomically for "swap A B".
func (w *watched) sh(script string) {
	w.t.Helper()
	if words := strings.Fields(script); words[0] == "swap" {
		a := w.Resolve(words[1])
		b := w.Resolve(words[2])
		require.NoError(w.t, unix.Renameat2(unix.AT_FDCWD, a, unix.AT_FDCWD, b, unix.RENAME_EXCHANGE))
		return
	}
	cmd := exec.Command("sh", "-ec", script)
	cmd.Dir = w.Workdir
	output, err := cmd.CombinedOutput()
	require.NoError(w.t, err, string(output))
}

// events returns the events up to now.
func (w *watched) events() (events []string) {
	w.t.Helper()
	mark, err := os.CreateTemp(w.Resolve("marks"), "")
	require.NoError(w.t, err)
	require.NoError(w.t, mark.Close())
	for {
		event, err := w.watcher.Next(waittest.Context(w.t))
		require.NoError(w.t, err)
		if w.Resolve(event.Name) == mark.Name() {
			return events
		}
		events = append(events, fmt.Sprint(event.Op, " ", event.Name))
	}
}

// whilePaused keeps watchers from handling events.
func whilePaused(change func()) {
	for range maxTurns {
		turns <- struct{}{}
		defer func() { <-turns }()
	}
	change()
}

func TestWatch_AFolderIsRenamed_ItsFilesHaveTheNewName(t *testing.T) {
	w := newWatched(t, "mkdir -p old/deep older; touch old/deep/kept")
	whilePaused(func() { w.sh("mv old new; : > new/a; : > new/deep/b; : > older/c; mv new last; rm last/a") })
	assert.Equal(t, []string{
		"RENAME old", "CREATE new", "CREATE new/a", "CREATE new/deep/b", "CREATE older/c",
		"RENAME new", "CREATE last", "REMOVE last/a",
	}, w.events())
}

func TestWatch_AFolderMovesInOrOut(t *testing.T) {
	w := newWatched(t, "mkdir -p a/deep ../out/b/deep; touch ../out/b/deep/file")
	w.sh("mv a ../out; : > ../out/a/x; : > ../out/a/deep/x; mv ../out/b .")
	assert.Equal(t, []string{"RENAME a", "CREATE b", "CREATE b/deep", "CREATE b/deep/file"}, w.events())
}

func TestWatch_AfterAnyMoves_FollowsExactlyTheTree(t *testing.T) {
	for _, steps := range []string{
		"mv a c",
		"mv a b/deep/a",
		"mv a t; mv b a; mv t b",
		"swap a b",
		"swap a/deep b",
		"swap a ../out/o",
		"swap ../out/o a",
		"swap a file",
		"swap file a",
		"swap a b; swap a b",
		"mv a ../out; mv ../out/o a",
		"mv a ../out; mv ../out/a c",
		"mkdir x; mv a x/y",
		"mkdir x; mv x y; mv a x",
		"mkdir a/new; mv a c",
		"mv a c; mkdir -p a/deep",
		"mv a c; mv c d; mkdir c",
		"mkdir x; mv -T a x",
		"rm -r a; mkdir -p a/deep",
		"mkdir x; rmdir x; ln -s ../out x",
		"mkdir x; rmdir x; touch x",
	} {
		for _, late := range []bool{false, true} {
			t.Run(fmt.Sprint(steps, " late=", late), func(t *testing.T) {
				w := newWatched(t, "mkdir -p a/deep b/deep ../out/o/deep; touch file")
				run := func(after func()) {
					for step := range strings.SplitSeq(steps, "; ") {
						w.sh(step)
						after()
					}
				}
				if late {
					whilePaused(func() { run(func() {}) })
				} else {
					run(func() { w.events() })
				}
				w.events()
				w.sh(`for d in $(find . ../out -name marks -prune -o -type d -print); do : > $d/probe; done`)
				got := w.events()
				entries, err := w.List(".", 8)
				require.NoError(t, err)
				entries = slices.DeleteFunc(entries, func(e Entry) bool { return e.Name() != "probe" })
				var want []string
				for _, entry := range entries {
					want = append(want, "CREATE "+strings.TrimPrefix(entry.Path, w.Workdir+"/"))
				}
				assert.ElementsMatch(t, want, got)
			})
		}
	}
}

func TestWatch_AWriteOfOurs_CreatesOnlyANewFile(t *testing.T) {
	w := newWatched(t, "true")
	require.NoError(t, w.Write("file", strings.NewReader("new"), WriteOptions{}))
	assert.Equal(t, []string{"CREATE file", "WRITE file"}, w.events())
	require.NoError(t, w.Write("file", strings.NewReader("again"), WriteOptions{}))
	require.NoError(t, w.Edit("file", func([]byte) ([]byte, error) { return nil, nil }))
	require.NoError(t, Replace(w.Resolve("file"), strings.NewReader("from an archive"), 0o644))
	assert.Equal(t, []string{"WRITE file", "WRITE file", "WRITE file"}, w.events())
}

func TestWatch_TheFolderItselfGoes(t *testing.T) {
	for script, want := range map[string]Op{"mv ../in ../out": OpRename, "rmdir marks ../in": OpRemove} {
		w := newWatched(t, "true")
		w.sh(script)
		var event Event
		for event.Name != "." {
			var err error
			event, err = w.watcher.Next(waittest.Context(t))
			require.NoError(t, err)
		}
		assert.Equal(t, want, event.Op)
	}
}
