package workspace

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
)

const draftPath = "/sessions/.base/.s"

// The pod that was replaced is held up before each of its calls in turn. Meanwhile its successor prepares the directory, and the agent works.
func TestPrepare_LocksDoNotReachTheEarlierPod_TheCopyAndTheWorkStayWhole(t *testing.T) {
	for n, reached := 0, true; reached; n++ {
		f := newFixture(t)
		f.sh(f.project, "put a=1 d/b=1 d/c=1")
		reached = false
		earlier := nth(n, (*call).writes)
		r, _ := f.trace(copyTask(), gVisor, func(c *call) bool {
			if earlier(c) {
				reached = true
				require.Equal(t, "a=1 d/ d/b=1 d/c=1", f.copied("").tree(f.work), "call %d", n)
				f.sh(f.work, "rm a; put work=2")
			}
			return false
		})
		assert.Zero(t, r.Answer, "call %d", n)
		if reached {
			require.Equal(t, "Removed a, Added work", f.promote(task.Promote{}), "call %d", n)
			assert.Equal(t, "lock=(600)", f.tree(f.content+draftPath), "call %d", n)
		}
	}
}

func TestPrepare_SyncfsDoesNothing_EachFileIsFlushedBeforeTheCopyIsPlaced(t *testing.T) {
	f := newFixture(t)
	f.sh(f.project, "put a=1 d/b=1 d/c=1; ln -s a link")
	flushed := 0
	r, _ := f.trace(copyTask(), gVisor, func(c *call) bool {
		if c.number == unix.SYS_FSYNC && !exists(f.work+"/a") {
			flushed++
		}
		return false
	})
	require.Zero(t, r.Answer)
	assert.GreaterOrEqual(t, flushed, len(strings.Fields("a d d/b d/c . manifest")))
}

func TestPrepare_TheDraftOfAnEarlierVersion_IsSettled(t *testing.T) {
	f := newFixture(t).copied("put a=1")
	require.NoError(t, os.Rename(f.content+"/sessions/.base/s", f.content+draftPath+"/manifest"))
	f.sh(f.work, "put a=2")
	assert.Equal(t, "Changed a", f.copied("").promote(task.Promote{}), "its files were in place")

	f = newFixture(t)
	f.sh(f.content, "put ."+draftPath+"/files/half=1 ."+draftPath+"/manifest=")
	assert.Equal(t, "a=1", f.copied("put a=1").tree(f.work), "they were not")
}
