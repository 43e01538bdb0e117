package workspace

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/dirfd"
)

func TestRun_LinksSwappedInBeforeEachCall_NoneIsFollowed(t *testing.T) {
	for name, makeTask := range map[string]func(*fixture) any{
		"prepare": func(*fixture) any {
			return task.Prepare{Content: testContent, Path: "sessions/t", CopyFrom: testProject}
		},
		"promote": func(f *fixture) any { return f.next(task.Promote{KeepBoth: true}) },
		"remove":  func(*fixture) any { return task.Remove{Content: testContent, Paths: []string{testWork}} },
	} {
		t.Run(name, func(t *testing.T) {
			for n, swapped := 0, true; swapped; n++ {
				f := newFixture(t).copied("put f=before d/a=before; echo > d/b")
				f.sh(f.work, "put f=agents; cd d; put a=agents c=agents; rm b; cd $OUT; put f=secret d/a=secret; echo > d/b")
				outside := f.tree(f.outside)
				var r result
				r, swapped = f.interfere(makeTask(f), nth(n, (*call).resolvesName), func() {
					for _, p := range []string{f.work + "/d", f.work + "/f", f.project + "/d", f.project + "/f"} {
						if os.Rename(p, p+"-moved") == nil {
							require.NoError(t, os.Symlink(f.outside+p[len(p)-2:], p))
						}
					}
				})
				require.True(t, swapped || n > 20, "only %d calls were seen", n)
				require.True(t, name == "remove" || r.Answer.Reason == "", "call %d: %v", n, r)
				require.Equal(t, outside, f.tree(f.outside), "call %d", n)
				require.NotRegexp(t, "secret|"+dirfd.Checksum("secret"), f.tree(f.volume), "call %d", n)
			}
		})
	}
}

func TestPromote_EditsAfterTheCommitPoint_AreConflicts(t *testing.T) {
	f := newFixture(t).copied("put a=1 b=1 d/a=1 e=1; touch -d @9 a")
	f.sh(f.work, "put a=2 c=2 d/a=2 e=2; rm b")
	promotion := f.killAtCommit()
	f.sh(f.project, "rm -r d; put a=3 b=3 c=3 d=3; touch -d @9 a e")
	promotion.FinishOnly = true
	assert.Equal(t, "Conflict a, Conflict b, Conflict c, Conflict d/a, Changed e", listed(f.run(promotion)))
	assert.Equal(t, "a=3 a.conflict-1=2 b=3 c=3 c.conflict-1=2 d=3 d.conflict-1/ d.conflict-1/a=2 e=2", f.tree(f.project))
	assert.Equal(t, "Changed e", f.promote(task.Promote{Undo: "1"}))
}

func TestPromote_EditWhileTheOldFileIsSaved_IsAConflict(t *testing.T) {
	f := newFixture(t).copied("put a=1")
	f.sh(f.work, "put a=2")
	f.interfere(f.next(task.Promote{}), func(c *call) bool { return c.number == unix.SYS_LINKAT }, func() { f.sh(f.project, "put b=3; mv b a") })
	assert.Equal(t, "a=3 a.conflict-1=2", f.tree(f.project))
}

func TestPromote_FileWrittenWhileItIsRead_ThreeTries(t *testing.T) {
	for writes, want := range map[int]string{2: "Changed a: a=2++", 3: "Skipped a: a=1"} {
		f := newFixture(t).copied("put a=1")
		f.sh(f.work, "put a=2")
		r, _ := f.trace(f.next(task.Promote{}), "local", func(c *call) bool {
			if c.number == unix.SYS_PREAD64 && c.args[2] < 5 && writes > 0 {
				f.sh(f.work, "printf + >> a")
				writes--
			}
			return false
		})
		assert.Equal(t, want, listed(r)+": "+f.tree(f.project))
	}
}

func TestPromote_DirectoryRemovedWhileItIsRead_RemovesNothing(t *testing.T) {
	f := newFixture(t).copied("put a=1 b=1")
	r, _ := f.interfere(f.next(task.Promote{}), func(c *call) bool { return c.number == unix.SYS_GETDENTS64 },
		func() { f.sh(f.work, "rm ../.base/s a") })
	assertRefused(t, r, task.ReasonFilesGone, "no longer")
	assert.Equal(t, "a=1 b=1", f.tree(f.project))
}

func TestPromote_RunAgainAfterALaterOne_KeepsItsAnswerAndTheNewerManifest(t *testing.T) {
	f := newFixture(t).copied("")
	f.sh(f.work, "put a=1")
	first := f.killAtCommit()
	f.sh(f.work, "rm a; put b=1")
	f.promote(task.Promote{})
	manifests, r := f.tree(f.content+"/sessions/.base"), f.run(first)
	assert.Equal(t, "Added a", listed(r))
	f.sh(f.project, "rm a")
	assert.Equal(t, r, f.run(first))
	assert.Equal(t, "b=1", f.tree(f.project))
	assert.Equal(t, manifests, f.tree(f.content+"/sessions/.base"))
}

func TestPromote_AnotherRunHoldsTheLock_Again(t *testing.T) {
	f := newFixture(t).copied("")
	ended, running := f.next(task.Promote{}), f.next(task.Promote{})
	final := f.run(ended)
	r, happened := f.interfere(running, func(c *call) bool { return c.number == unix.SYS_SYNCFS }, func() {
		for _, other := range []task.Promote{running, f.next(task.Promote{FinishOnly: true})} {
			assert.Equal(t, task.Answer{Reason: task.ReasonFileError, Message: errLocked.Error(), Again: true}, f.run(other).Answer)
		}
		assert.Equal(t, final, f.run(ended))
	})
	assert.True(t, happened)
	assert.Empty(t, r.Answer.Reason)
}

func TestPromote_ContextEnds_OnlyADeadlineBeforeTheCommitPointIsFinal(t *testing.T) {
	f := newFixture(t).copied("")
	f.sh(f.work, "put a=1")
	late, cancel := context.WithTimeout(t.Context(), 0)
	defer cancel()
	assertRefused(t, f.runWith(late, f.next(task.Promote{})), task.ReasonTooLarge, "too long.*exclude")
	assert.Equal(t, "Added a", listed(f.runWith(late, f.killAtCommit())))

	f.sh(f.work, "put b=1")
	cancelled, cancel := context.WithCancel(t.Context())
	cancel()
	promotion := f.next(task.Promote{})
	assert.True(t, f.runWith(cancelled, promotion).Answer.Again)
	assert.Equal(t, "Added b", listed(f.run(promotion)))
}

// A kill cannot show a missing flush, so this test looks at the order of the calls.
func TestPromote_PlanAndResult_FlushedBeforeAndAfterTheyGetTheirNames(t *testing.T) {
	f := newFixture(t).copied("")
	f.sh(f.work, "put a=1 b=1")
	names := map[uint64]string{unix.SYS_PWRITE64: "stage ", unix.SYS_SYNCFS: "syncfs ", unix.SYS_FSYNC: "fsync ",
		unix.SYS_RENAMEAT: "rename ", unix.SYS_RENAMEAT2: "place "}
	var calls strings.Builder
	f.trace(f.next(task.Promote{}), "local", func(c *call) bool {
		calls.WriteString(names[c.number])
		return false
	})
	assert.Equal(t, "stage stage syncfs rename fsync place place rename syncfs rename fsync ", calls.String())
}

func TestRun_SmallVolume(t *testing.T) {
	if exec.Command("unshare", "--map-root-user", "--mount", "true").Run() != nil {
		t.Skip("this user may not make namespaces")
	}
	if ranInChild(t, &syscall.SysProcAttr{Cloneflags: unix.CLONE_NEWUSER | unix.CLONE_NEWNS,
		UidMappings: []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}}, GidMappings: []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}}}) {
		return
	}
	const fillBytes, fillInodes = "cat /dev/zero > filler || true", "i=0; while true > filler$i; do i=$((i+1)); done"
	for name, fill := range map[string]string{"no bytes": fillBytes, "few bytes": fillBytes + "; truncate -s -64K filler",
		"no inodes": fillInodes} {
		t.Run(name+" before the commit point: nothing changes", func(t *testing.T) {
			f := smallFixture(t)
			f.sh(f.volume, fill)
			assertRefused(t, f.run(f.next(task.Promote{})), task.ReasonVolumeFull, "no space left.*enlarge")
			assert.Equal(t, "a=1", f.tree(f.project))
			assert.NoDirExists(t, f.home("1")+"/"+newDir)
			assertRefused(t, f.run(task.Prepare{Content: testContent, Path: "sessions/t", CopyFrom: testWork}), task.ReasonVolumeFull, "no space")
			assert.NoDirExists(t, f.content+"/sessions/.base/.t/"+draftFiles)
			assert.Zero(t, f.run(task.Remove{Content: testContent, Paths: []string{testWork}}).Answer)
		})
	}
	for name, fill := range map[string]string{"no bytes": fillBytes + "; ln */*/sessions/.base/s filler-manifest", "no inodes": fillInodes} {
		t.Run(name+" after the commit point: it ends once there is room", func(t *testing.T) {
			f := smallFixture(t)
			promotion := f.killAtCommit()
			f.sh(f.volume, fill)
			a := f.run(promotion).Answer
			assert.True(t, a.Again && a.Reason == task.ReasonVolumeFull, "%v", a)
			f.sh(f.volume, "rm filler*")
			assert.Equal(t, "Changed a, Added d/large", listed(f.run(promotion)))
			f.sh(f.project, "diff -r . "+f.work)
		})
	}
	t.Run("another file system in the project: refused", func(t *testing.T) {
		f := smallFixture(t)
		require.NoError(t, cmp.Or(os.Mkdir(f.project+"/d", 0o755), unix.Mount("tmpfs", f.project+"/d", "tmpfs", 0, "")))
		assertRefused(t, f.run(f.next(task.Promote{})), task.ReasonProjectNotWritable, "another file system: move it")
	})
	t.Run("read-only: only a preview works", func(t *testing.T) {
		f := smallFixture(t)
		require.NoError(t, unix.Mount("", f.volume, "", unix.MS_REMOUNT|unix.MS_RDONLY, ""))
		assert.Equal(t, "Changed a, Added d/large", f.promote(task.Promote{Preview: true}))
		assertRefused(t, f.run(f.next(task.Promote{})), task.ReasonVolumeNotWritable, "mount it writable")
	})
}

func smallFixture(t *testing.T) *fixture {
	f := newFixture(t)
	require.NoError(t, cmp.Or(unix.Mount("tmpfs", f.volume, "tmpfs", 0, "size=2m,nr_inodes=100"), os.MkdirAll(f.project, 0o755)))
	t.Cleanup(func() { assert.NoError(t, unix.Unmount(f.volume, unix.MNT_DETACH)) })
	f.copied("put a=1").sh(f.work, "put a=2; mkdir d; seq 50000 > d/large")
	return f
}

func TestPromote_Unreadable_NeverTakenAsRemoved(t *testing.T) {
	if ranUnprivileged(t) {
		return
	}
	for name, e := range map[string]edits{
		"in the work directory": {"put a=1 d/a=1 e/a=1 f/a=1", "chmod 0 a d; chmod 400 e; chmod 100 f", "",
			"Skipped a, Skipped d, Skipped e, Skipped f", ""},
		"when it was copied": {"put a=1 d/a=1; chmod 0 a d", "rm -rf ./*", "chmod 700 a d", "", ""},
		"in the project":     {"put a=1", "rm a", "chmod 0 a", "Conflict a", ""},
	} {
		t.Run(name, e.check)
	}
}

func TestRun_PermissionMissing_SaysWhatToChange(t *testing.T) {
	if ranUnprivileged(t) {
		return
	}
	f := newFixture(t).copied("put a=1 d/a=1")
	f.sh(f.work, "put a=2 d/a=2")
	for _, mode := range []string{"555", "0"} {
		f.sh(f.project, "chmod "+mode+" d")
		assertRefused(t, f.run(f.next(task.Promote{})), task.ReasonProjectNotWritable, "projects/p/d.*chown or chmod")
		assertRefused(t, f.run(f.next(task.Promote{Project: testProject + "/d/new"})), task.ReasonProjectNotWritable, "projects/p/d")
	}
	assert.Equal(t, []task.Change{{Path: "d", Action: task.ActionSkipped, Note: "user 65532 may not read it: change its mode"}},
		f.run(task.Prepare{Content: testContent, Path: "sessions/t", CopyFrom: testProject}).Details.Changes)
	assertRefused(t, f.run(task.Check{Content: testContent, Paths: []string{testProject + "/d/e"}}), task.ReasonFileError, "permission denied")
	f.sh(f.work, "chmod 755 ../../projects/p/d; chmod 0 .")
	assertRefused(t, f.run(f.next(task.Promote{})), task.ReasonFileError, "sessions/s: permission denied")
	assert.Equal(t, "a=1 d/ d/a=1", f.tree(f.project))

	f.sh(f.content, "chmod 755 "+testWork)
	promotion := f.killAtCommit()
	f.sh(f.project, "chmod 555 d")
	assert.True(t, f.run(promotion).Answer.Again)
	f.sh(f.project, "chmod 755 d")
	assert.Equal(t, "Changed a, Changed d/a", listed(f.run(promotion)))

	f.sh(f.volume, "chmod 555 .")
	assertRefused(t, f.run(task.Prepare{Path: testWork}), task.ReasonVolumeNotWritable, "`chown 65532:65532 \\.` in its root")
}

func TestPromote_FilesOfAnotherUser_KeepTheirGroupAndLoseSetuid(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can give files to another user")
	}
	f := newFixture(t).copied("put a=1 b=1; chmod +x b")
	f.sh(f.work, "put a=2; rm b; chown -R 65532 "+f.volume)
	f.sh(f.project, "chown -R 1000:1000 .; chmod 640 a; chmod 4755 b; chmod 1777 .")
	run := func(promotion task.Promote) string {
		command, data := f.encode(f.next(promotion))
		cmd := exec.Command(self, "run-task", "local", command, f.volume, string(data))
		cmd.SysProcAttr = unprivileged
		out, err := cmd.CombinedOutput()
		return fmt.Sprint(string(out), err)
	}
	assert.Regexp(t, "ProjectNotWritable.*sticky directory", run(task.Promote{}))
	f.sh(f.project, "chmod -t .")
	assert.Contains(t, run(task.Promote{}), `"changed":1,"removed":1`)
	assert.Equal(t, "65532:1000 640\n", f.sh(f.project, "stat -c '%u:%g %a' a"))
	assert.Contains(t, run(task.Promote{Undo: "2"}), `"added":1,"changed":1`)
	assert.Equal(t, "a=1(640) b=1(755)", f.tree(f.project))
}
