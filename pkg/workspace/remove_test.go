package workspace

import (
	"cmp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
)

func TestCheck_LinksAndFiles_AreFaultyAndMissingOnesAreNot(t *testing.T) {
	f := newFixture(t).copied("put file=1 d/e/a=1; ln -s d link")
	f.promote(task.Promote{})
	before, paths := f.tree(f.volume), []string{"d/e", "link", "link/e", "missing/e", "file", ".."}
	assert.Equal(t, task.Answer{Faulty: []int{1, 2, 4}}, f.run(task.Check{Content: testContent + "/" + testProject, Paths: paths}).Answer)
	assert.Zero(t, f.run(task.Check{Content: "missing", Paths: paths[:5]}))
	assert.Equal(t, []string{"sandboxes/.promotions/1", testWork}, f.run(task.Check{Content: testContent}).Details.Directories)
	assert.Equal(t, before, f.tree(f.volume))
}

func TestRemove_PathsThatAreNotTheServers_RefusedAndTheOthersRemoved(t *testing.T) {
	f := newFixture(t).copied("put a=1")
	f.sh(f.content, "put sandboxes/x/a=1 sandboxes/.promotions/1/a=1; ln -s ../projects sandboxes/link")
	r := f.run(task.Remove{Content: testContent, Paths: []string{testProject, "sandboxes", task.Promotions, "sandboxes/x/a", "sandboxes/..",
		"sessions/../sandboxes/x", "sandboxes/", "", testWork, "sessions/missing", "sandboxes/link", task.Promotions + "/1"}})
	assertRefused(t, r, task.ReasonFileError, `"projects/p" is not the directory of a sandbox`)
	assert.Equal(t, []int{0, 1, 2, 3, 4, 5, 6, 7}, r.Answer.Faulty)
	assert.Equal(t, []string{"sandboxes/x"}, r.Details.Directories)
	assert.Equal(t, "projects/ projects/p/ projects/p/a=1 sandboxes/ sandboxes/.promotions/ sandboxes/x/ sandboxes/x/a=1 sessions/ sessions/.base/",
		f.tree(f.content))
	assert.Zero(t, f.run(task.Remove{Content: "missing", Paths: []string{testWork}}))
	assert.NoDirExists(t, f.volume+"/missing")
}

func TestRemove_ManyFaultyPathsAndDirectories_AnswerFits(t *testing.T) {
	f := newFixture(t)
	f.sh(f.volume, "mkdir sessions; cd sessions; seq -f %0250g 1100 | xargs mkdir")
	for paths, faulty := range map[int]int{500: 500, 2000: 0} {
		r := f.run(task.Remove{Paths: slices.Repeat([]string{strings.Repeat("<\n", 300)}, paths)})
		assertRefused(t, r, task.ReasonFileError, "--tools-image")
		assert.Len(t, r.Answer.Faulty, faulty)
		assert.Greater(t, len(r.Details.Directories), 900)
	}
}

func TestRemove_HostileTree_RemovedWithFewDescriptors(t *testing.T) {
	if ranUnprivileged(t) {
		return
	}
	f := newFixture(t).copied("")
	f.sh(f.work, "put $OUT/d/a=1 x/y/a=1 r/a=1; ln -s $OUT/d x/l; mkfifo p; chmod 0 x/y x; chmod 500 r $OUT/d; seq -f %g/d 5000 | xargs mkdir -p")
	fd, err := unix.Open(f.work, unix.O_RDONLY, 0)
	for i := 0; i < 12000 && err == nil; i++ {
		parent := fd
		require.NoError(t, unix.Mkdirat(parent, "deep", 0o755))
		fd, err = unix.Openat(parent, "deep", unix.O_RDONLY, 0)
		require.NoError(t, cmp.Or(unix.Fchmod(parent, 0), unix.Close(parent)))
	}
	var limit unix.Rlimit
	require.NoError(t, cmp.Or(err, unix.Close(fd), unix.Getrlimit(unix.RLIMIT_NOFILE, &limit)))
	require.NoError(t, unix.Setrlimit(unix.RLIMIT_NOFILE, &unix.Rlimit{Cur: 32, Max: limit.Max}))
	defer func() { assert.NoError(t, unix.Setrlimit(unix.RLIMIT_NOFILE, &limit)) }()
	assert.Zero(t, f.run(task.Remove{Content: testContent, Paths: []string{testWork}}))
	assert.NoDirExists(t, f.work)
	assert.Equal(t, "d/(500) d/a=1", f.tree(f.outside))
}

func TestRemove_DirectoryMovedAwayMeanwhile_ItsNewNeighboursStay(t *testing.T) {
	f := newFixture(t).copied("put d/a=1 $OUT/b=1")
	r, _ := f.interfere(task.Remove{Content: testContent, Paths: []string{testWork}}, func(*call) bool { return !exists(f.work + "/d/a") },
		func() { f.sh(f.work, "mv d $OUT") })
	assertRefused(t, r, task.ReasonFileError, "was moved.*try again")
	assert.Equal(t, "b=1 d/", f.tree(f.outside))
}

func TestRemove_KilledAtEachCall_APromotionOfTheRestRemovesNothing(t *testing.T) {
	for n, killed := 0, true; killed; n++ {
		f := newFixture(t).copied("put a=1 b=1")
		_, killed = f.trace(task.Remove{Content: testContent, Paths: []string{testWork}}, "local", nth(n, (*call).writes))
		f.run(f.next(task.Promote{}))
		require.Equal(t, "a=1 b=1", f.tree(f.project), "call %d", n)
	}
}
