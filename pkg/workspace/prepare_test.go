package workspace

import (
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
)

func TestPrepare_AnyUmask_CopiesWithPlainModes(t *testing.T) {
	f := newFixture(t)
	f.sh(f.project, "put .git/HEAD=1 d/a=1 run=1; chmod 600 d/a; chmod 4700 run d; ln -s /etc l; mkfifo pipe; touch -d @9 run")
	defer unix.Umask(unix.Umask(0o077))
	assert.Equal(t, "Skipped pipe", listed(f.run(copyTask())))
	assert.Equal(t, ".git/ .git/HEAD=1 d/ d/a=1 l->/etc run=1(755)", f.tree(f.work))
	assert.Equal(t, "9\n", f.sh(f.work, "stat -c %Y run"))
	assert.Zero(t, f.run(task.Prepare{Content: "new/content", Path: "a/b"}))
	assert.Equal(t, "content/ content/a/ content/a/b/", f.tree(f.volume+"/new"))
}

func TestPrepare_Refused_NothingIsCopied(t *testing.T) {
	const invalid = task.ReasonInvalidMount
	for name, c := range map[string]struct {
		task            task.Prepare
		reason, message string
	}{
		"missing":               {task.Prepare{Content: "new", Path: "a", MustExist: true}, task.ReasonMountNotFound, `"a".*create it`},
		"a link":                {task.Prepare{Path: "link", MustExist: true}, invalid, "opening link.*replace it with a directory"},
		"a link on the way":     {task.Prepare{Path: "link/new"}, invalid, "opening link"},
		"a link as content":     {task.Prepare{Content: "link", Path: "new"}, invalid, "opening link"},
		"a link as project":     {task.Prepare{Path: testWork, CopyFrom: "link"}, invalid, "opening link"},
		"a file":                {task.Prepare{Path: "p/a"}, invalid, "opening p/a"},
		"upwards":               {task.Prepare{Content: "p", Path: "../new"}, invalid, "use a relative one"},
		"content upwards":       {task.Prepare{Content: "..", Path: "new"}, invalid, "use a relative one"},
		"no path":               {task.Prepare{}, invalid, "not a valid path"},
		"a copy into a project": {task.Prepare{Path: "new", CopyFrom: "p"}, task.ReasonFileError, "cannot begin as a copy"},
		"a copy of all":         {task.Prepare{Path: testWork, CopyFrom: "sessions"}, task.ReasonFileError, "cannot begin as a copy"},
		"too many files":        {task.Prepare{Path: testWork, CopyFrom: "p", Limits: task.Limits{Files: 1}}, task.ReasonTooLarge, "max-files"},
		"too many bytes":        {task.Prepare{Path: testWork, CopyFrom: "p", Limits: task.Limits{Bytes: 5}}, task.ReasonTooLarge, "max-bytes"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.sh(f.volume, "put p/a=text p/b=text; ln -s p link")
			assertRefused(t, f.run(c.task), c.reason, c.message)
			assert.NotContains(t, f.tree(f.volume), "new")
			assert.NotContains(t, f.tree(f.volume+"/sessions"), "text")
		})
	}
}

func TestPrepare_DirectoryWithWork_IsLeftAndRemovesNothing(t *testing.T) {
	for _, earlier := range []string{"", "projects/other"} {
		f := newFixture(t)
		f.sh(f.project, "put a=1 ../other/a=1")
		require.Zero(t, f.run(task.Prepare{Content: testContent, Path: testWork, CopyFrom: earlier}))
		f.sh(f.work, "rm -f a; put work=2")
		assert.Equal(t, "work=2", f.copied("").tree(f.work))
		assert.Equal(t, "Added work", f.promote(task.Promote{}))
	}
}

func TestPrepare_Again_CopiesOnlyIfTheDirectoryHasGone(t *testing.T) {
	f := newFixture(t).copied("put a=1")
	f.sh(f.work, "rm a")
	assert.Empty(t, f.copied("put b=1").tree(f.work))
	require.NoError(t, os.Remove(f.work))
	require.Zero(t, f.run(task.Prepare{Content: testContent, Path: testWork}))
	assert.Empty(t, f.promote(task.Promote{Preview: true}), "the old manifest is not used")
	assert.Equal(t, "a=1 b=1", f.copied("").tree(f.work))
}

func TestPrepare_KilledAtEachCallAndThenUsedWithoutACopy_WorkSurvives(t *testing.T) {
	for n, killed := 0, true; killed; n++ {
		f := newFixture(t)
		f.sh(f.project, "put a=1 b=1")
		_, killed = f.trace(copyTask(), "local", nth(n, (*call).writes))
		require.Zero(t, f.run(task.Prepare{Content: testContent, Path: testWork}))
		f.sh(f.work, "put work=2")
		require.Equal(t, "Added work", f.copied("").promote(task.Promote{}), "call %d", n)
	}
}

func TestRun_UnusableCommandTaskOrVolume_Refused(t *testing.T) {
	for _, c := range [][3]string{{"dance", "{}", "no command"},
		{"check", "{", "--tools-image"}, {"remove", `{"paths":["sessions/s"]}`, "no such"}} {
		answer, _ := Run(t.Context(), c[0], t.TempDir()+"/unmounted", []byte(c[1]), nil)
		assertRefused(t, result{Answer: answer}, task.ReasonFileError, c[2])
	}
}

func TestPrepare_AHome_IsCreatedOnce_AndNeverThroughALink(t *testing.T) {
	f := newFixture(t)
	withHome := task.Prepare{Content: "c", Path: "sandboxes/a", Home: task.Homes + "/shop"}
	assert.Zero(t, f.run(withHome))
	homes := f.volume + "/c/" + task.Homes
	f.sh(homes, "echo 1 >shop/history; ln -s shop link")
	assert.Zero(t, f.run(withHome))
	assert.Equal(t, "1\n", f.sh(homes, "cat shop/history"))
	withHome.Home = task.Homes + "/link"
	assert.Equal(t, task.ReasonInvalidMount, f.run(withHome).Answer.Reason)
}
